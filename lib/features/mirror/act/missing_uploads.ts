/**
 * Uploads the missing files of which the folder has exactly the missing version.
 *
 * Only the content is sent, to the staging area. The server then stores the record that it knows, with its old stamp. A
 * new record would look like an edit to other mirrors, and replace the later changes that only the absent server has.
 *
 * The absent server has these files, so they are spare copies: they leave the reserve for the site free.
 */
import type { RingClient } from "../../../client/client.ts";
import { NoSpaceError } from "../../../client/ring_error.ts";
import type { Stamp } from "../../../ring/stamp.ts";
import { sizeText } from "../../../runtime/counts.ts";
import { sendWhereSpace } from "../../../sync/other_server.ts";
import { noProgress } from "../../../sync/report.ts";
import { FileChangedError, putFile } from "../../../sync/send/put_file.ts";
import type { Result } from "../../../sync/send/send.ts";
import { isUpload, type Step, type Upload } from "../../../sync/send/step.ts";
import type { Bookkeeping, MirrorParts } from "../note/bookkeeping.ts";
import type { SyncedFile } from "../note/state.ts";
import { uploadOf } from "./ring_steps.ts";
import { batchBytesMax, batchFilesMax, type Transfers } from "./transfers.ts";

/** The pause after a failed upload, in milliseconds: the first, and the longest. */
const retryMsMin = 15_000;
const retryMsMax = 300_000;

/** How long a server may take to store a file whose content has arrived, in milliseconds. */
const storingMs = 5000;

/** A missing file that the folder has. */
interface HeldFile {
  readonly name: string;
  readonly content: SyncedFile;
}

/** The last upload of a missing version. */
interface Attempt {
  readonly stamp: Stamp;
  readonly at: number;
  readonly pauseMs: number;
  readonly hasArrived: boolean;
}

/** The uploads of missing files of one mirror. */
export class MissingUploads {
  readonly #parts: MirrorParts;
  readonly #books: Bookkeeping;
  readonly #transfers: Transfers;
  readonly #attempts = new Map<string, Attempt>();
  #isSending = false;

  constructor(parts: MirrorParts, { books, transfers }: { books: Bookkeeping; transfers: Transfers }) {
    this.#parts = parts;
    this.#books = books;
    this.#transfers = transfers;
  }

  /** Whether missing files are being uploaded, or the server is about to store them. */
  get isBusy(): boolean {
    const now = this.#parts.clock.now();
    return this.#isSending || this.#attempts.values().some(({ at, hasArrived }) => hasArrived && now - at < storingMs);
  }

  /** The file in the folder, if it is exactly the missing version of this name. */
  findHeld(name: string): SyncedFile | undefined {
    const { ring, state, folder, selection } = this.#parts;
    if (ring.isPartial || folder.changed.has(name) || selection.findLeftOut(name) !== undefined) return undefined;
    const synced = state.findFile(name);
    return synced?.stamp === ring.missing.get(name) ? synced : undefined;
  }

  /** Begins to upload the next batch, the smallest files first. Other transfers have priority. */
  begin(): void {
    const { ring, clock } = this.#parts;
    for (const [name, { stamp }] of this.#attempts) if (ring.missing.get(name) !== stamp) this.#attempts.delete(name);
    if (this.#transfers.fileCount > 0) return;
    const now = clock.now();
    const waiting = ring.missing.keys().flatMap((name): HeldFile[] => {
      const last = this.#attempts.get(name);
      const content = last === undefined || now >= last.at + last.pauseMs ? this.findHeld(name) : undefined;
      return content === undefined ? [] : [{ name, content }];
    }).toArray().sort((a, b) => a.content.facts.size - b.content.facts.size);
    let [count, bytes] = [0, 0];
    for (const { content: { facts: { size } } } of waiting) {
      if (count > 0 && (count === batchFilesMax || bytes + size > batchBytesMax)) break;
      [count, bytes] = [count + 1, bytes + size];
    }
    if (count === 0) return;
    const run = async () => {
      this.#isSending = true;
      const hasSpace = await this.#send(waiting.slice(0, count)).finally(() => this.#isSending = false);
      // The other files are larger.
      for (const file of hasSpace ? [] : waiting.slice(count)) this.#noteAttempt(file, { hasArrived: false });
    };
    this.#transfers.add([{ to: "ring", steps: [], bytes, run }]);
  }

  /** Uploads files. Returns whether the ring had space for all of them. */
  async #send(files: readonly HeldFile[]): Promise<boolean> {
    const { path, report, notes } = this.#parts;
    const remote = this.#parts.remote.another(`mirror ${path}`, { type: "mirror" });
    using _ = remote.keepConnection();
    const unsent = new Map<Step, HeldFile>(
      files.map((file) => [uploadOf(file.name, { ...this.#parts, content: file.content }), file]),
    );
    const act = (client: RingClient, step: Upload): Promise<Result> =>
      putFile(client, step, { remote, progress: noProgress, stages: true, spare: true }).then(
        (answer) => ({ type: "done", step, answer }),
        (error) => ({ type: "failed", step, error }),
      );
    const send = (steps: readonly Step[]) => remote.each(steps.filter(isUpload), { act, sizeOf: ({ size }) => size });
    const errors: unknown[] = [];
    try {
      for await (const result of sendWhereSpace(remote, { steps: [...unsent.keys()], send })) {
        const file = unsent.get(result.step);
        if (file === undefined) continue;
        if (result.type === "done") {
          unsent.delete(result.step);
          this.#noteAttempt(file, { hasArrived: true });
          report.printFile(`put ${file.name} ${sizeText(file.content.facts.size)}, which was missing in the ring`);
        } else if (result.type === "failed" && result.error instanceof FileChangedError) {
          this.#books.planAgain(file.name);
        } else if (result.type === "failed") errors.push(result.error);
      }
    } catch (error) {
      errors.push(error);
    }
    for (const file of unsent.values()) this.#noteAttempt(file, { hasArrived: false });
    if (errors.length > 0) {
      notes.warn(`Some missing files are not uploaded yet. ${notes.explain(path, errors[0]).reason}`);
    }
    return !errors.some((error) => error instanceof NoSpaceError);
  }

  #noteAttempt({ name, content: { stamp } }: HeldFile, { hasArrived }: Pick<Attempt, "hasArrived">): void {
    const { pauseMs: lastMs = 0 } = this.#attempts.get(name) ?? {};
    const pauseMs = Math.min(Math.max(2 * lastMs, retryMsMin), retryMsMax);
    this.#attempts.set(name, { stamp, at: this.#parts.clock.now(), pauseMs, hasArrived });
  }
}
