/**
 * Remembers over a restart how far this server has fetched the versions of the others (`missed_versions.ts`). The stamps
 * of its files cannot tell that: it gets the files first, and writes its own during a partition.
 *
 * The file is `versions.json` in the server's folder. If it is outdated, the server only asks for more.
 */
import { listOf, objectOf, readCount, readId } from "../../protocol/field.ts";
import type { MemberId } from "../../ring/membership/member.ts";
import { ignoring } from "../../runtime/errors.ts";
import { logger } from "../../runtime/log.ts";
import { replaceFile } from "../../storage/system/data_directory.ts";

const log = logger("fetch");

/** The progress of one server. Times are in milliseconds since 1970. */
export interface VersionProgress {
  /** It has the versions of each member that ended before this time. */
  readonly sources: readonly { readonly id: MemberId; readonly until: number }[];
  /** See `Retention.absentUntil`. */
  readonly absentUntil: number;
}

const readProgress = objectOf({
  sources: listOf(objectOf({ id: readId, until: readCount }), Infinity),
  absentUntil: readCount,
});

/** The file of one server. */
export class VersionNotes {
  readonly #path: string | undefined;

  /** Without a `folder`, nothing is kept. */
  constructor(folder: string | undefined) {
    this.#path = folder && `${folder}/versions.json`;
  }

  /** The progress of the last run. A file that is missing or damaged has none. */
  load(): VersionProgress {
    const path = this.#path;
    const read = () => path ? readProgress(JSON.parse(Deno.readTextFileSync(path)), path) : undefined;
    return ignoring([Error], read) ?? { sources: [], absentUntil: 0 };
  }

  /** Returns `false` if that has to be tried again, as on a full disk. */
  save(progress: VersionProgress): boolean {
    try {
      if (this.#path) replaceFile(this.#path, `${JSON.stringify(progress)}\n`);
      return true;
    } catch (error) {
      log.debug(() => `cannot write ${this.#path}: ${String(error)}`);
      return false;
    }
  }
}
