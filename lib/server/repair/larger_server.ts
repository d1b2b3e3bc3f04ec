/**
 * Lets a small server evict the last copies that a larger one protects (`lib/storage/versions/last_copies.ts`).
 * Otherwise a rented server with a small disk would skip new files, for copies that the server at home has, too.
 *
 * 1. When its versions have changed, a server asks the others for their status.
 * 2. Another server takes them over if it has all versions, protects them, and has more free space than this one would
 *    have without them. It also has to be larger, or as large with a greater ID: so no two rely on each other.
 * 3. After it has evicted a last copy, this server sends undos and restores to the larger one
 *    (`lib/protocol/wire/proxies.ts`).
 */
import type { StatusAnswer } from "../../protocol/requests.ts";
import type { Address } from "../../ring/address.ts";
import type { Member, MemberId } from "../../ring/membership/member.ts";
import type { Activity } from "../../status/traffic/activity.ts";
import type { Store } from "../../storage/store.ts";
import { lastCopyMs } from "../../storage/versions/last_copies.ts";
import type { Driver } from "../driver/driver.ts";
import type { Job, Jobs } from "../jobs.ts";
import { askMember, type Dialler } from "../peers/dialler.ts";

/** The pause before a server that is not larger is asked again, in milliseconds. */
const againMs = 10 * 60_000;

/** Two servers on equal disks differ by less than this, in bytes. */
const marginBytes = 16 * 1024 * 1024;

/** The shortest pause between two questions after deletions, in milliseconds. */
const wakeMs = 100;

/** The shortest pause between two saves of the notes, in milliseconds. */
const saveMs = 10_000;

interface LargerServerOptions {
  readonly store: Store;
  readonly driver: Pick<Driver, "members" | "read" | "space">;
  readonly dialler: Pick<Dialler, "ask">;
  /** Saves the last answer of a larger server for the next start. */
  readonly notes: {
    keptElsewhere: { readonly server: MemberId; readonly until: number } | undefined;
    noteChange(): void;
  };
  readonly activity: Pick<Activity, "storeListeners">;
  readonly jobs: Pick<Jobs, "wakeEarly">;
}

/** The job that finds a larger server. */
export class LargerServer implements Job {
  readonly purpose = "ask a larger server whether it protects the last copies";
  readonly pauseMs = 1000;
  readonly #options: LargerServerOptions;
  /** The members that were no help, each with the time until which it is not asked, by `performance.now()`. */
  readonly #skipped = new Map<MemberId, number>();
  /** The state of the versions and the members at the last answer of a larger server. */
  #confirmed = "";
  #savedAt = -Infinity;
  #wokenAt = -Infinity;

  constructor(options: LargerServerOptions) {
    const { store: { protection: { lastCopies } }, notes, driver, activity, jobs } = this.#options = options;
    if (lastCopies === undefined) return;
    lastCopies.keptElsewhereUntil = notes.keptElsewhere?.until ?? 0;
    // People delete files, and upload others at once.
    activity.storeListeners.add(({ deleted }) => {
      if (!deleted || performance.now() - this.#wokenAt < wakeMs) return;
      this.#wokenAt = performance.now();
      void jobs.wakeEarly(this);
    });
    driver.members.subscribe({
      handleList: () => {
        lastCopies.hasLargerServer &&= this.#known !== undefined;
        if (!lastCopies.hasLargerServer) this.#confirmed = "";
      },
    });
  }

  /** The address of the larger server, if it is alive, and has last copies that this one has evicted. */
  get proxy(): Address | undefined {
    const { lastAt = 0 } = this.#options.store.removals.lastCopies ?? {};
    return lastAt > Date.now() - lastCopyMs ? this.#known?.address : undefined;
  }

  get #known(): Member | undefined {
    return this.#alive.find(({ id }) => id === this.#options.notes.keptElsewhere?.server);
  }

  get #alive(): readonly Member[] {
    return this.#options.driver.members.others.filter(({ status }) => status === "alive");
  }

  get #candidates(): readonly Member[] {
    const members = new Set([this.#known ?? [], this.#alive].flat());
    return [...members].filter(({ id }) => performance.now() >= (this.#skipped.get(id) ?? 0));
  }

  get #state(): string {
    return `${this.#options.store.versionBytes} ${this.#alive.map(({ id }) => id)}`;
  }

  isDue(): boolean {
    const { lastCopies, lastsMs } = this.#options.store.protection;
    return lastCopies !== undefined && lastsMs > 0 && this.#state !== this.#confirmed && this.#candidates.length > 0;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { store: { protection: { lastCopies } }, dialler, notes } = this.#options;
    if (lastCopies === undefined) return;
    const [state, until] = [this.#state, Date.now()];
    for (const member of this.#candidates) {
      const status = await askMember(dialler, member, { signal });
      if (signal.aborted) return;
      if (status === undefined || status.lacksVersions) continue;
      if (!this.#takesOver(status)) {
        this.#skipped.set(member.id, performance.now() + againMs);
        continue;
      }
      const { driver, store } = this.#options;
      const hasGained = driver.space.isFull && driver.read(() => store.protection.bytes) > 0;
      [this.#confirmed, lastCopies.keptElsewhereUntil, lastCopies.hasLargerServer] = [state, until, true];
      notes.keptElsewhere = { server: member.id, until };
      if (hasGained) driver.space.tryAgain();
      if (performance.now() - this.#savedAt < saveMs) return;
      this.#savedAt = performance.now();
      return notes.noteChange();
    }
    lastCopies.hasLargerServer = false;
  }

  #takesOver({ id, protects }: StatusAnswer): boolean {
    if (protects === undefined) return false;
    return this.#options.driver.read(({ id: self, bytesInAll, bytesLeft = Infinity, protection }) => {
      const isLarger = protects.bytesInAll > bytesInAll || (protects.bytesInAll === bytesInAll && id > self);
      return isLarger && protects.freeBytes > Math.min(bytesInAll, bytesLeft + protection.bytes) + marginBytes;
    });
  }
}

/** The field `protects` in the status of a server that is alive, and has all versions. */
export function protectedSpaceOf(store: Store): StatusAnswer["protects"] {
  const { protection: { lastsMs, lastCopies }, bytesInAll, bytesLeft = Infinity } = store;
  if (lastsMs < lastCopyMs || (lastCopies?.rotatingFolders.length ?? 0) > 0) return undefined;
  const room = { bytesInAll: Math.round(bytesInAll), freeBytes: Math.max(0, Math.round(bytesLeft)) };
  return Object.values(room).every(Number.isSafeInteger) ? room : undefined;
}
