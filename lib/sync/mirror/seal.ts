/**
 * Notices that the folder `.ring` was restored from a backup, or deleted, while the mirror runs. The database cannot tell:
 * a program may write into its open files, and replace some of them.
 *
 * The seal is an empty file that gets another date whenever the state changes. A backup has an earlier seal, so even
 * programs that skip unchanged files restore it.
 */
import { randomInt } from "node:crypto";
import { ownFolder } from "./local_tree.ts";

/** The dates of seals are between 2000 and 2020, in seconds since 1970. They are random: no clock can repeat one. */
const secondsMin = 946_684_800;
const secondsMax = 1_577_836_800;

/** The seal of one folder. */
export class Seal {
  readonly #path: string;
  #facts: string | undefined;

  constructor(root: string) {
    this.#path = `${root}/${ownFolder}/seal`;
    Deno.writeTextFileSync(this.#path, "");
    this.#facts = this.#read();
    this.renew();
  }

  /** Whether nobody else has changed the seal. */
  get isIntact(): boolean {
    return this.#read() === this.#facts;
  }

  /** Gives the seal another date, unless it is broken. This needs no room on the disk. */
  renew(): void {
    if (!this.isIntact) return;
    const date = randomInt(secondsMin, secondsMax);
    Deno.utimeSync(this.#path, date, date);
    this.#facts = this.#read();
  }

  #read(): string | undefined {
    try {
      const { ino, mtime } = Deno.statSync(this.#path);
      return `${ino} ${mtime?.getTime()}`;
    } catch {
      return undefined; // the disk may be gone
    }
  }
}
