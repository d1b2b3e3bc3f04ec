/**
 * Reads and changes the small files that the ring stores for itself. `lib/protocol/internal_files/names.ts` lists them.
 */
import { internalNames } from "../protocol/internal_files/names.ts";
import { exists, pageRecordsMax } from "../ring/file_record.ts";
import type { Stamp } from "../ring/stamp.ts";
import { closing } from "../runtime/closing.ts";
import type { BodyReader } from "../storage/store.ts";
import type { ClientFile } from "./client_file.ts";
import { notWritten, writeIfUnchanged } from "./conditional_write.ts";
import { receiveBytes } from "./file_request.ts";
import type { Files } from "./backend.ts";
import { findFile } from "./find_file.ts";
import { ResourceError } from "./problem.ts";
import { walk } from "./walk.ts";

/**
 * The internal files of one ring. All methods throw a {@linkcode ResourceError} if the ring cannot read or store a
 * file.
 */
export class InternalFiles {
  readonly #backend: Files;

  constructor(backend: Files) {
    this.#backend = backend;
  }

  /** The record of a file. Most files have no locks or properties, so a list from one server costs least. */
  async find(name: string): Promise<ClientFile | undefined> {
    const backend = this.#backend;
    const listed = backend.server.isCurrent ? undefined : await backend.list({ prefix: name, limit: 1 });
    if (listed === undefined) return await findFile(backend, name, { isGuess: true });
    return listed.find((file) => file.name === name);
  }

  /** The text of a file, if there is one. */
  async text(name: string): Promise<string | undefined> {
    return (await this.read(name))?.text;
  }

  /** The text of a file that a list has shown, unless it was deleted since. */
  async textOf({ name, sha256 }: { name: string; sha256: string | undefined }): Promise<string | undefined> {
    const reader = this.#backend.openBody(sha256);
    return reader === undefined ? await this.fetch(name) : await textOf(reader);
  }

  /** The files in a folder, by the rest of their names. */
  async list(prefix: string): Promise<ReadonlyMap<string, ClientFile>> {
    const files = await Array.fromAsync(walk(this.#backend, { prefix, limit: pageRecordsMax }));
    return new Map(files.map((file) => [file.name.slice(prefix.length), file]));
  }

  /** The text of a file that this server lacks, from any other one. */
  async fetch(name: string): Promise<string | undefined> {
    return (await this.#fetch(name))?.text;
  }

  /** Stores a file. With `replaces`, only in place of the file with that stamp, or of none if that is empty. */
  async put(name: string, { text = "", ...condition }: { text?: string; replaces?: Stamp } = {}): Promise<void> {
    const ask = await receiveBytes(this.#backend, name, new TextEncoder().encode(text));
    const { answer } = await this.#backend.request({ ...ask, ...condition });
    if (answer.status >= 300) throw new ResourceError(answer.status, answer.error ?? notWritten, answer);
  }

  /**
   * Changes a file. No change is lost if other servers change it at the same time. `change` gets the current text, if
   * there is a file, and returns the new one, or `undefined` to remove the file. It may be called several times.
   */
  async change(name: string, change: (text: string | undefined) => string | undefined): Promise<void> {
    const written = await writeIfUnchanged(this.#backend, {
      plan: async () => {
        const { text: before, stamp: replaces = "" } = await this.read(name) ?? {};
        const after = change(before);
        if (after === before) return { result: "unchanged" };
        if (after === undefined) return { ask: { type: "DELETE", item: name, replaces } };
        return { ask: { ...await receiveBytes(this.#backend, name, new TextEncoder().encode(after)), replaces } };
      },
    });
    if (written === undefined) {
      throw new ResourceError(503, "Other programs keep changing the locks or properties of this file; try again");
    }
    if ("result" in written || written.answer.status < 300) return;
    throw new ResourceError(written.answer.status, written.answer.error ?? notWritten, written.answer);
  }

  /** The text of a file with its stamp, if there is one. */
  async read(name: string): Promise<{ text: string; stamp: Stamp } | undefined> {
    const record = await this.find(name);
    if (record === undefined) return undefined;
    const reader = this.#backend.openBody(record.sha256);
    if (reader !== undefined) return { text: await textOf(reader), stamp: record.stamp };
    // The file was replaced a moment ago, or this server lacks it.
    return await this.#fetch(name);
  }

  async #fetch(name: string): Promise<{ text: string; stamp: Stamp } | undefined> {
    const { answer, body } = await this.#backend.request({ type: "GET", item: name });
    if (answer.status === 404) return undefined;
    if (body !== undefined && answer.stamp !== undefined) return { text: await textOf(body), stamp: answer.stamp };
    throw new ResourceError(503, answer.error ?? "The locks or properties of this file cannot be read now; try again");
  }
}

/** Whether the owner has dismissed the problem with this ID, as far as this server knows. */
export function isDismissedAt(backend: Pick<Files, "look">, id: string): boolean {
  return exists(backend.look(internalNames.dismissed + id));
}

/** Reads a small body as text, and closes it. */
async function textOf(body: BodyReader): Promise<string> {
  using _ = closing(body);
  if (body.bytes !== undefined) return new TextDecoder().decode(body.bytes);
  return await new Response(ReadableStream.from(body.chunks())).text();
}
