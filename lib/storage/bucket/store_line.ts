/**
 * The line to a store: tells a slow store from a dead one.
 *
 * Large bodies fill a slow line, so any connection on it can be silent for long. An upload even seems silent while it
 * moves: the system accepts megabytes at once, and then nothing until the line has carried them. A store sends no
 * progress reports. So while large bodies are on the line, a connection times out only when the whole store has been
 * silent, as on the route between a client and a server (`lib/protocol/wire/stall.ts`). While an upload seems silent,
 * a HEAD request checks whether the store is alive.
 */
import { crowdedMsMax, Route, slowRateMin } from "../../protocol/wire/stall.ts";
import type { Patience } from "./bucket_types.ts";

/** How many written bytes of a connection the system may not have sent yet: the default of Linux. */
const unsentBytesMax = 4 * 1024 ** 2;

/** A large body on the line. */
export interface Transfer {
  /** The size of an upload, in bytes; 0 for a download. */
  readonly uploadBytes: number;
}

/** The transfers to and from one store. */
export class StoreLine {
  readonly #patience: Patience;
  readonly #check: () => Promise<unknown>;
  readonly #route = new Route();
  readonly #transfers = new Set<Transfer>();
  /** The most bytes that the system may have held for all uploads together, since the line was without one. */
  #unsentBytes = 0;
  /** Present while there is an upload. */
  #checks: ReturnType<typeof setInterval> | undefined;

  /** `check` sends a request, and resolves if the store gives any answer. */
  constructor(patience: Patience, check: () => Promise<unknown>) {
    this.#patience = patience;
    this.#check = check;
  }

  begin(transfer: Transfer): void {
    this.#transfers.add(transfer);
    if (transfer.uploadBytes === 0) return;
    const bytes = this.#transfers.values().reduce((sum, one) => sum + Math.min(one.uploadBytes, unsentBytesMax), 0);
    this.#unsentBytes = Math.max(this.#unsentBytes, bytes);
    this.#checks ??= setInterval(() => this.#checkIfSilent(), this.#patience.idleMs);
  }

  end(transfer: Transfer): void {
    this.#transfers.delete(transfer);
    if (this.#transfers.values().some(({ uploadBytes }) => uploadBytes > 0)) return;
    clearInterval(this.#checks);
    this.#checks = undefined;
    this.#unsentBytes = 0;
  }

  /** Notes that bytes of a large body were written or read. */
  noteProgress(): void {
    this.#route.noteBusy();
  }

  /**
   * How many more milliseconds a connection gets whose timeout has ended `overdueMs` ago. This has a limit, because a
   * live store can hang on one request. `own` is the transfer of that connection.
   */
  graceMs(overdueMs: number, own?: Transfer): number {
    // The silence of a lone download is real, and a new connection can get the rest.
    if (this.#transfers.values().every((one) => one === own && one.uploadBytes === 0)) return 0;
    const overdueMsMax = crowdedMsMax + (own?.uploadBytes ? this.#unsentBytes / slowRateMin : 0);
    return this.#route.graceMs({ overdueMs, overdueMsMax, quietMs: this.#patience.crowdedIdleMs });
  }

  #checkIfSilent(): void {
    if (this.#route.graceMs({ overdueMs: 0, quietMs: this.#patience.idleMs }) > 0) return;
    // Ignores a failure: without an answer, the uploads time out and report that.
    this.#check().then(() => this.#route.noteBusy(), () => {});
  }
}
