/** Finds the files that need the secret because a merge has taken their password (`password_notes.ts`). */
import { pageBeside } from "../../files/access/guards.ts";
import { decodeNotes } from "../../files/access/password_notes.ts";
import { SiteRules } from "../../files/access/site_rules.ts";
import type { Files } from "../../files/backend.ts";
import { unlessUnlisted, walk } from "../../files/walk.ts";
import { isPublished } from "../../protocol/internal_files/privacy.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { isHeadersFile } from "../../protocol/records/name.ts";
import { lostNamesMax } from "../../protocol/health.ts";
import { type FileRecord, pageRecordsMax } from "../../ring/file_record.ts";

/** The locked files on one server. */
export class LockedFiles {
  /** Grows whenever a file may have become locked, or unlocked. */
  version = 0;
  readonly #backend: Files;
  #last: { readonly version: number; readonly notes: unknown; readonly files: readonly FileRecord[] } | undefined;

  constructor(backend: Files) {
    this.#backend = backend;
    backend.server.activity.storeListeners.add((record) => {
      const isNamed = this.#last?.files.some(({ name }) => name === record.name);
      const mayBeLocked = (factOf(record, "guarded") ?? factOf(record, "writtenAt")) !== undefined;
      if (isNamed || isHeadersFile(record.name) || mayBeLocked) this.version++;
    });
  }

  /** The first of the files. */
  async find(): Promise<readonly FileRecord[]> {
    const [{ version }, { passwordNotes: notes, isCurrent }] = [this, this.#backend.server];
    if (isCurrent && (this.#last?.version !== version || this.#last.notes !== notes)) {
      this.#last = { version, notes, files: await unlessUnlisted(this.#search()) ?? [] };
    }
    return this.#last?.files ?? [];
  }

  /** Searches for locked files under the path of each password rule that has a note, but is no longer in force. */
  async #search(): Promise<readonly FileRecord[]> {
    const [backend, found] = [this.#backend, new Map<string, FileRecord>()];
    const rules = new SiteRules(backend);
    for (const { folder, path, headers } of decodeNotes(backend.server.passwordNotes)) {
      const prefix = folder + (headers.passwordPaths[0] ?? "");
      if ((await rules.pathsIn(folder)).closed.has(path) || !backend.folderOf(prefix).hasRecords) continue;
      // The start page of a folder may lie beside it.
      for (const start of prefix.endsWith("/") ? [prefix, pageBeside(prefix)] : [prefix]) {
        for await (const { name } of walk(backend, { prefix: start, limit: pageRecordsMax })) {
          const record = isPublished(backend.privacy.now, name) && await rules.isLocked(name) && backend.look(name);
          if (record) found.set(name, record);
          if (found.size === lostNamesMax) return [...found.values()];
        }
      }
    }
    return [...found.values()];
  }
}
