/**
 * Flawed headers: finds the stored files `_headers` whose mistakes lock visitors out (`lib/files/site/site_headers.ts`).
 *
 * All servers have the same files, so each one searches its own disk. It does so only when somebody asks for the
 * health, and again after a `_headers` or the ring's privacy has changed.
 */
import { SiteRules } from "../../files/access/site_rules.ts";
import type { Files } from "../../files/backend.ts";
import { optional } from "../../protocol/field.ts";
import { lostNamesMax } from "../../protocol/health.ts";
import { foldersAbove, headersName, isHeadersFile } from "../../protocol/records/name.ts";
import { pageRecordsMax } from "../../ring/file_record.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { nextTurn } from "../../runtime/turn.ts";
import type { FlawedFile } from "../../status/site_problems.ts";
import type { SearchPage } from "../../storage/store.ts";
import type { Driver } from "../driver/driver.ts";

/** The flawed `_headers` on one server. */
export class FlawedHeaders {
  /** Grows whenever a `_headers` is stored or deleted. */
  version = 0;
  readonly #backend: Files;
  readonly #driver: Pick<Driver, "read">;
  /** The result of the last search. `key` has the version and the privacy that it is valid for. */
  #last: { readonly key: string; readonly names: readonly string[] } | undefined;

  constructor(backend: Files, driver: Pick<Driver, "read">) {
    this.#backend = backend;
    this.#driver = driver;
    backend.server.activity.storeListeners.add(({ name }) => {
      if (isHeadersFile(name)) this.version++;
    });
  }

  /** The first of the files; those that close a whole folder come before the others. */
  async find(): Promise<readonly FlawedFile[]> {
    const key = JSON.stringify([this.version, this.#backend.privacy.now]);
    // A full server applies a corrected file without storing it, so the known names are checked each time.
    if (this.#last?.key === key) return await this.#check(this.#last.names);
    const files = await this.#check(this.#search());
    this.#last = { key, names: files.map(({ name }) => name) };
    return files;
  }

  async #check(names: AsyncIterable<string> | Iterable<string>): Promise<readonly FlawedFile[]> {
    const rules = new SiteRules(this.#backend);
    const files: FlawedFile[] = [];
    for await (const name of names) {
      if (files.some((file) => file.name === name)) continue;
      const record = this.#backend.look(name);
      const flaw = record && await rules.findFlaw(record);
      if (record === undefined || flaw === undefined) continue;
      files.push({ name, since: stampMillis(record.stamp), ...flaw });
      files.sort((a, b) => Number(b.closesAll) - Number(a.closesAll)).splice(lostNamesMax);
    }
    return files;
  }

  /** The names of all `_headers` in and above the public paths. Some are repeated, or do not exist. */
  async *#search(): AsyncGenerator<string, void, void> {
    const { isPrivate, published = [] } = this.#backend.privacy.now;
    yield* published.flatMap((place) => ["", ...foldersAbove(place)]).map((folder) => folder + headersName);
    for (const prefix of isPrivate ? published : [""]) {
      for (let after: string | undefined = ""; after !== undefined; await nextTurn()) {
        const page = this.#readPage(prefix, after);
        yield* page.files.map(({ name }) => name).filter(isHeadersFile);
        after = page.next;
      }
    }
  }

  #readPage(prefix: string, after: string): SearchPage {
    const found = this.#driver.read((store) => store.search({ text: headersName, prefix, after }));
    if (found !== undefined) return found;
    const files = this.#driver.read((store) => store.scan({ prefix, after, limit: pageRecordsMax, tombstones: true }));
    return { files, ...optional("next", files[pageRecordsMax - 1]?.name) };
  }
}
