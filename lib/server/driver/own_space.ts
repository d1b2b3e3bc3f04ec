/** Notes the files for which this server had no disk space, and tells the core whether the server is full. */
import { isStagedByMirror } from "../../protocol/records/origin.ts";
import type { RecordWrite } from "../../ring/step.ts";
import type { Store } from "../../storage/store.ts";
import type { Driver } from "./driver.ts";

/** How many names without space are remembered. The next pull finds the others again. */
const namesWithoutSpaceMax = 1000;

/** The disk space of one server. */
export class OwnSpace {
  /** How many records this server could not store for lack of space. */
  unstoredWrites = 0;
  readonly #driver: Driver;
  readonly #store: Store;
  /** Some names for whose records there was no space, and that have not been stored since. */
  readonly #withoutSpace = new Set<string>();

  constructor(driver: Driver, store: Store) {
    this.#driver = driver;
    this.#store = store;
  }

  /** Whether there is no space here: for new files, or for a file that other servers have. */
  get isFull(): boolean {
    if (this.#withoutSpace.size > 0 && this.#driver.freshness.isAlive) this.#withoutSpace.clear();
    if (this.#withoutSpace.size === 0) this.#driver.reserve.isHoldingBack = false;
    // Asks the store first: only then does it check whether there is space again.
    return this.#store.isFull || this.#withoutSpace.size > 0;
  }

  /** Notes that there was no space for a file that others may have, so that STATUS shows why this server lacks it. */
  noteLack({ record, body }: RecordWrite): void {
    if (this.#driver.freshness.isFirstFile(record.name)) this.#driver.dueBodies.keep(record, body);
    this.unstoredWrites++;
    if (isStagedByMirror(record.name, record)) return this.report();
    if (this.#withoutSpace.size < namesWithoutSpaceMax) this.#withoutSpace.add(record.name);
    this.report(true);
  }

  /** Notes that a record has found space. The server may stay behind for another reason, such as a lost file. */
  noteSpace(name: string): void {
    this.#withoutSpace.delete(name);
  }

  /** Lets the copies of a leaving server's files use the reserve, if that makes space for all of these `bytes`. */
  takeOver(bytes: number): void {
    if (this.#driver.reserve.openFor(bytes) && this.#driver.reserve.isHoldingBack) this.tryAgain();
  }

  /** Forgets the files that had no space. A server that is not full any more pulls again at once. */
  tryAgain(): void {
    this.#withoutSpace.clear();
    this.report();
  }

  /** Tells the core when the disk is full, and when it is not any more. */
  report(isFull: boolean = this.isFull): void {
    if (isFull !== this.#driver.members.full.has(this.#store.id)) this.#driver.queue({ type: "room", isFull });
  }
}
