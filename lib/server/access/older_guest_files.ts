/**
 * Older guest files: marks the files that links have written at older servers (`lib/protocol/records/guest_files.ts`).
 *
 * The record of such a file has the name of its link as `by`. After the end of the link, nothing tells that name from
 * the name of a key for a deploy, so the mark has to be stored before. Each server does this when it starts, and so does
 * the last one that is updated. The change is conditional: it never undoes what a client has written meanwhile.
 */
import { findLink } from "../../files/access/guest_marks.ts";
import { SiteRules } from "../../files/access/site_rules.ts";
import { handleFor } from "../../load/client_changes.ts";
import { logger } from "../../log.ts";
import { lineOfRecord } from "../../protocol/change_list.ts";
import { factOf, withFacts } from "../../protocol/records/facts.ts";
import { accessFolder, folderAbove, isHeadersFile, isOwnFile, quoteText } from "../../protocol/records/name.ts";
import { originOf } from "../../protocol/records/origin.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { ListedFile } from "../../ring/request.ts";
import { every } from "../../shared_timer.ts";
import { nextTurn } from "../../turn.ts";
import type { ServerBackend } from "../backend.ts";
import type { Driver } from "../driver.ts";

/** How often it checks whether it can begin, and the pause after a failure, in milliseconds. */
const lookMs = 100;
const retryMs = 60_000;

/** How many records are read, and marked, at once. */
const pageRecords = 1000;

const log = logger("web");

/** Marks the files of older links, once. */
export class OlderGuestFiles {
  readonly #backend: ServerBackend;
  readonly #driver: Pick<Driver, "read">;
  #stop: (() => void) | undefined;
  #working: Promise<void> | undefined;
  #failedAt = -Infinity;
  #isClosed = false;

  constructor(backend: ServerBackend, driver: Pick<Driver, "read">) {
    this.#backend = backend;
    this.#driver = driver;
  }

  start(): void {
    this.#stop = every(lookMs, () => this.#look());
    this.#look();
  }

  /** Stops; resolves when the store is not used any more. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stop?.();
    await this.#working;
  }

  #look(): void {
    const { isCurrent, keepsMore, isStopping } = this.#backend;
    const isDue = this.#working === undefined && performance.now() - this.#failedAt > retryMs;
    if (!isDue || !isCurrent || !keepsMore || isStopping) return;
    this.#working = this.#markAll().then(() => this.#stop?.(), (error) => {
      log.debug(() => `Cannot mark the files of older links: ${String(error)}`);
      [this.#failedAt, this.#working] = [performance.now(), undefined];
    });
  }

  async #markAll(): Promise<void> {
    for await (const keys of this.#pagesIn(accessFolder)) {
      for (const { name } of keys) await this.#markOf(name.slice(accessFolder.length));
    }
  }

  /** Marks the files of the key with this name, if it is a link. */
  async #markOf(by: string): Promise<void> {
    const link = findLink(this.#backend, by);
    if (link === undefined) return;
    for (const folder of [...link.write, ...link.add ?? []]) {
      for await (const records of this.#pagesIn(folder.normalize())) {
        const files = records.filter((record) =>
          record.stamp > link.since && originOf(record).by === by &&
          factOf(record, "guest") === undefined &&
          !isOwnFile(record.name)
        );
        await this.#mark(files, by);
      }
    }
  }

  /** @throws {Error} If the ring does not accept the change now. */
  async #mark(files: readonly FileRecord[], by: string): Promise<void> {
    const lines: ListedFile[] = [];
    for (const record of files) {
      if (await this.#isOnlyProtection(record)) {
        log.warn(
          `The link ${by} has written ${quoteText(record.name)}, whose passwords still count: ` +
            "check that file, or make its folder private and delete it",
        );
        continue;
      }
      const line = lineOfRecord(record);
      lines.push({ ...line, replaces: record.stamp, more: withFacts(line.more, { guest: true }) });
    }
    if (lines.length === 0) return;
    const { refused } = await handleFor(
      { by, what: "marked as files of a link" },
      () => this.#backend.changeFiles(lines, { areKeys: true, isInRing: true }),
    );
    const failure = refused.values().find(({ status }) => status >= 500);
    if (failure !== undefined) throw new Error(failure.error);
  }

  /** Whether a file is a `_headers` with passwords in a public folder. Without it, everybody could read more. */
  async #isOnlyProtection({ name }: FileRecord): Promise<boolean> {
    if (!isHeadersFile(name)) return false;
    const [rules, folder] = [new SiteRules(this.#backend), folderAbove(name)];
    const { headers } = await rules.rulesOf(folder);
    return headers?.hasPasswords !== false && await rules.guardOf(folder, { outside: folder }) === undefined;
  }

  async *#pagesIn(prefix: string): AsyncGenerator<readonly FileRecord[]> {
    for (let after = ""; !this.#isClosed;) {
      const page = this.#driver.read((store) => store.scan({ prefix, after, limit: pageRecords, tombstones: false }));
      yield page;
      if (page.length < pageRecords) return;
      after = page.at(-1)?.name ?? "";
      await nextTurn();
    }
  }
}
