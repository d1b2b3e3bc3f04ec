/** The folder of one backup, and its list. The list calls a file complete only when the file is on the disk. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { placeOf } from "../../protocol/internal_files/names.ts";
import { quotePath } from "../../protocol/records/name.ts";
import { type DiskRules, pathOn } from "../folder/disk_paths.ts";
import { exists } from "../folder/write_file.ts";
import { attempt, ifThere, localFailure, succeeds } from "../local_error.ts";
import type { Report } from "../report.ts";
import { type BackedFile, type Heading, writeBackupList } from "./backup_list.ts";
import { syncPaths } from "./disk_syncs.ts";

/** A file is saved under this name in the folder of the backup until it is complete. */
const partName = ".ring-0.part";

/** Collects the files that were fetched, and those that have failed. */
export interface BackupTally {
  readonly files: Record<string, unknown>[];
  fail(file: { readonly name: string }, error: unknown): void;
}

/** Changes the files of a backup, and remembers which of them are not durable yet. */
export class BackupFolder {
  /** The files as they will be in the list, by their names. */
  readonly files = new Map<string, BackedFile>();
  /** The path of the file that is being written. */
  readonly part: string;
  /** The paths that have changed since the list was written. */
  readonly #unsynced = new Set<string>();

  constructor(readonly path: string) {
    this.part = this.pathOf(partName);
  }

  /** The whole path for a path in the folder. */
  pathOf(path: string): string {
    return join(this.path, path);
  }

  /** Notes a path that has to be synced before the next list. */
  noteChanged(path: string): void {
    this.#unsynced.add(path);
  }

  /** Gives the complete part its date, and renames it to its path. */
  place({ path, modified }: BackedFile): void {
    const place = this.pathOf(path);
    Deno.utimeSync(this.part, new Date(), new Date(modified));
    if (!existsSync(dirname(place))) Deno.mkdirSync(dirname(place), { recursive: true });
    Deno.renameSync(this.part, place);
    this.noteChanged(path);
  }

  /** Removes a file, and the folders that are empty then. */
  remove(path: string): void {
    this.noteChanged(dirname(path));
    attempt(`delete ${quotePath(this.pathOf(path))}`, () => ifThere(() => Deno.removeSync(this.pathOf(path))));
    // Stops at the first folder that has other files.
    let parent = dirname(path);
    while (parent !== "." && succeeds(() => Deno.removeSync(this.pathOf(parent)))) parent = dirname(parent);
  }

  /** Creates the folders that are empty in the ring. */
  makeFolders(disk: DiskRules, tally: BackupTally): void {
    for (const name of this.files.keys()) {
      const place = placeOf(name);
      if (!place?.endsWith("/")) continue;
      const folder = pathOn(disk, place.slice(0, -1));
      const path = this.pathOf(folder);
      try {
        if (exists(path)) continue;
        Deno.mkdirSync(path, { recursive: true });
        this.noteChanged(folder);
      } catch (error) {
        // A file of the same name is in the way: the list still has the folder.
        if (!(error instanceof Deno.errors.AlreadyExists)) {
          tally.fail({ name }, localFailure(error, `create the folder ${quotePath(path)}`));
        }
      }
    }
  }

  /**
   * Syncs the files, and then writes the list. One sync of each file when it arrives would take several times as long.
   */
  async writeList(heading: Heading, report: Report): Promise<void> {
    using progress = report.progress("save", { totalBytes: 0, totalFiles: this.#unsynced.size });
    await syncPaths(this.path, { paths: this.#unsynced, progress });
    this.#unsynced.clear();
    await writeBackupList(this.path, this.files.values(), heading);
  }
}

/** The facts of the thing at a path; `undefined` if there is none. */
export function statOf(path: string): Deno.FileInfo | undefined {
  return attempt(`read ${quotePath(path)}`, () => ifThere(() => Deno.lstatSync(path)));
}
