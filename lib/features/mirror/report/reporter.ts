/**
 * Tells the ring how a mirror is doing, for `ring status` and the page (`lib/protocol/internal_files/mirror_list.ts`).
 * Each report is a write on all servers, so ordinary saves cause none.
 */
import { randomUUID } from "node:crypto";
import { addAbortListener } from "node:events";
import type { RingClient } from "../../../client/client.ts";
import { unlessFailed } from "../../../client/ring_error.ts";
import { optional } from "../../../protocol/field.ts";
import {
  fitText,
  folderGoneFields,
  mirrorEventsMax,
  stuckNamedMax,
} from "../../../protocol/internal_files/mirror_list.ts";
import type { MirrorEvent, MirrorReport } from "../../../protocol/requests.ts";
import { hostName } from "../../../sync/host_name.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import type { StuckReason } from "./notes.ts";
import type { UnsentFiles } from "./unsent_files.ts";

/** A mirror is behind when it has had work for so long, in milliseconds. */
const behindMs = 5000;

/** The shortest pause between two reports with the same state and no events, in milliseconds. */
const pauseMs = 10_000;

/** The last report, and the connection that has it. */
interface Sent {
  readonly client: RingClient;
  readonly at: number;
  readonly report: MirrorReport;
}

/** The reports of one mirror. */
export class Reporter {
  readonly #parts: MirrorParts;
  readonly #unsent: UnsentFiles;
  #stuck: ReadonlyMap<string, StuckReason> = new Map();
  #busyCount = 0;
  /** The time at which the present work began; `undefined` while there is none. */
  #busySince: number | undefined;
  /** The events that no server has confirmed. */
  #events: readonly MirrorEvent[] = [];
  #sent: Sent | undefined;

  constructor(parts: MirrorParts, unsent: UnsentFiles) {
    this.#unsent = unsent;
    this.#parts = parts;
    this.#busySince = parts.clock.now();
  }

  /** Notes the result of a turn. `stuck` has the reasons by the names. */
  noteTurn(
    { isIdle, stuck, busyCount = 0 }: {
      readonly isIdle: boolean;
      readonly stuck: ReadonlyMap<string, StuckReason>;
      readonly busyCount?: number;
    },
  ): void {
    [this.#stuck, this.#busyCount] = [stuck, busyCount];
    this.#busySince = isIdle ? undefined : this.#busySince ?? this.#parts.clock.now();
    this.report();
  }

  /** Sends a report if one is due. Call this regularly: a turn may take hours. */
  report(): void {
    const { folder, ring, place, notes, clock } = this.#parts;
    const [client, now] = [ring.connection, clock.now()];
    if (client === undefined) return;
    if (folder.changed.size + ring.changed.size > 0) this.#busySince ??= now;
    const sent = this.#sent?.client === client ? this.#sent : undefined;
    const fresh = notes.takeEvents().map((event) => ({
      ...event,
      id: randomUUID(),
      name: fitText(ring.nameInRing(event.name)),
    }));
    this.#events = [...this.#events, ...fresh].slice(-mirrorEventsMax);
    const state = this.#stateAt(now, { before: sent?.report.state, isUrgent: this.#events.length > 0 });
    if (state === undefined) return;
    const isNews = state !== sent?.report.state || fresh.length > 0 ||
      this.#unsent.report?.count !== sent.report.unsent?.count;
    if (!isNews && now - (sent?.at ?? 0) < pauseMs) return;
    const report = this.#describe(state);
    if (!isNews && isSame(report, sent?.report)) return;
    this.#sent = { client, at: now, report };
    // The answer comes after that of the WATCH which waits on this connection.
    client.watch(place.prefix, "", { mirror: report }).then(
      () => this.#events = this.#events.filter((event) => !report.events.includes(event)),
      // That WATCH fails, too, and its error is printed. The next connection gets a new report.
      () => {},
    );
  }

  /** `undefined` if a new connection has no state yet: most comparisons end soon. */
  #stateAt(
    now: number,
    { before, isUrgent }: { before: MirrorReport["state"] | undefined; isUrgent: boolean },
  ): MirrorReport["state"] | undefined {
    if (this.#stuck.size > 0) return "stuck";
    if (this.#busySince === undefined) return "current";
    if (now - this.#busySince >= behindMs) return "behind";
    if (before === undefined) return isUrgent ? "behind" : undefined;
    return before === "current" ? before : "behind";
  }

  #describe(state: MirrorReport["state"]): MirrorReport {
    const { tree, folder, ring } = this.#parts;
    let waiting = 0;
    for (const name of folder.changed.keys()) if (!this.#stuck.has(name)) waiting++;
    for (const name of ring.changed.keys()) if (!this.#stuck.has(name) && !folder.changed.has(name)) waiting++;
    const stuck = this.#stuck.entries().take(stuckNamedMax).map(([name, { reason, code }]) => ({
      name: fitText(name),
      reason: fitText(reason),
      ...optional("code", code),
    }));
    return {
      ...optional("machine", hostName()),
      path: fitText(tree.root),
      state,
      waiting: state === "current" ? 0 : waiting,
      stuck: [...stuck],
      stuckCount: this.#stuck.size,
      ...(this.#busyCount > 0 && { busyCount: this.#busyCount }),
      ...optional("unsent", this.#unsent.report),
      events: this.#events,
    };
  }
}

/** Reports since when the folder `root` is gone. Returns whether a server has answered before `signal` aborted. */
export async function reportFolderGone(
  { remote }: Pick<MirrorParts, "remote">,
  { root, prefix, since, signal }: { root: string; prefix: string; since: number; signal: AbortSignal },
): Promise<boolean> {
  const mirror: MirrorReport = {
    ...optional("machine", hostName()),
    path: fitText(root),
    ...folderGoneFields(since),
    events: [],
  };
  const aborted = Promise.withResolvers<boolean>();
  using _ = addAbortListener(signal, () => aborted.resolve(false));
  const sent = remote.ask((client) => client.watch(prefix, "", { mirror }));
  return await unlessFailed(Promise.race([sent.then(() => true), aborted.promise])) ?? false;
}

function isSame(a: MirrorReport, b: MirrorReport | undefined): boolean {
  return JSON.stringify({ ...a, events: [] }) === JSON.stringify({ ...b, events: [] });
}
