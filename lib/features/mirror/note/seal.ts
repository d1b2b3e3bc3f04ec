/**
 * Notices that the folder `.ring` was restored from a backup, or deleted, while the mirror runs. The database cannot
 * tell: a program may write into its open files, and replace some of them.
 *
 * The seal is an empty file that gets another date whenever the state changes. A backup has an earlier seal, so even
 * programs that skip unchanged files restore it.
 *
 * A mirror that ends in order leaves no log of its database, and gives the seal a fixed date. If the seal has that date
 * and there is a log, a backup was copied over the folder of a mirror that was killed. SQLite would apply the newer log
 * to the restored state, and the restored files would count as saves.
 */
import { randomInt } from "node:crypto";
import { ifFound } from "../../../storage/system/data_directory.ts";
import { exists } from "../../../sync/folder/write_file.ts";
import { mirrorFolder } from "../../../sync/folder/mirror_folder.ts";

/** The dates of seals are between 2000 and 2020, in seconds since 1970. They are random: no clock can repeat one. */
const secondsMin = 946_684_800;
const secondsMax = 1_577_836_800;

/** The date of the seal while the state is closed. */
const closedSeconds = secondsMin - 86_400;

function pathIn(root: string): string {
  return `${root}/${mirrorFolder}/seal`;
}

/** Whether a folder has been a mirror, even if its state is gone. */
export function hasSeal(root: string): boolean {
  return exists(pathIn(root));
}

/** Notes that the state at `statePath` was closed, unless its log is left, as on a full disk. */
export function noteClosed(root: string, statePath: string): void {
  if (exists(`${statePath}-wal`)) return;
  ifFound(() => Deno.utimeSync(pathIn(root), closedSeconds, closedSeconds));
}

/** Prepares the opening of the state at `statePath`: removes a log that does not belong to it. */
export function dropForeignLog(root: string, statePath: string): void {
  const { mtime } = ifFound(() => Deno.statSync(pathIn(root))) ?? {};
  if (mtime?.getTime() !== closedSeconds * 1000) return;
  ifFound(() => Deno.removeSync(`${statePath}-wal`));
  Deno.utimeSync(pathIn(root), secondsMin, secondsMin);
}

/** The seal of one folder. */
export class Seal {
  readonly #path: string;
  readonly #statePath: string;
  #facts: string | undefined;

  /** The state at `statePath` is open. */
  constructor(root: string, statePath: string) {
    this.#path = pathIn(root);
    this.#statePath = statePath;
    Deno.writeTextFileSync(this.#path, "");
    this.#facts = this.#read();
    this.renew();
  }

  /** Whether nobody else has changed the seal, or replaced the file of the state. */
  get isIntact(): boolean {
    if (this.#facts === undefined) return false;
    return this.#read() === this.#facts;
  }

  /** Gives the seal another date, unless it is broken. This needs no space on the disk. */
  renew(): void {
    if (!this.isIntact) return;
    const date = randomInt(secondsMin, secondsMax);
    Deno.utimeSync(this.#path, date, date);
    this.#facts = this.#read();
  }

  #read(): string | undefined {
    try {
      const { ino, mtime } = Deno.statSync(this.#path);
      return `${ino} ${mtime?.getTime()} ${Deno.statSync(this.#statePath).ino}`;
    } catch {
      return undefined; // the disk may be gone
    }
  }
}
