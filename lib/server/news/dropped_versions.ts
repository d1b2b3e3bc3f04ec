/**
 * Reports older versions that were dropped before their time, because files needed the room: in the log, and for `--notify`.
 * A server at its limit drops some again and again, so the reports are summed up.
 */
import { logger } from "../../log.ts";
import { describeDropped } from "../../reports/news.ts";
import type { State } from "../../reports/state.ts";
import { formatSize } from "../../reports/units.ts";
import type { Member, MemberId } from "../../ring/membership/member.ts";
import type { DroppedEarly } from "../../ring/status_answer.ts";
import type { Store } from "../../storage/store.ts";
import type { Job } from "../jobs.ts";
import type { Dialler } from "../peers/dialler.ts";

/** The shortest pause between two lines in the log, and between two messages about one server, in milliseconds. */
const logPauseMs = 60_000;
const newsPauseMs = 86_400_000;

/** How long another server may take for its status, in milliseconds. */
const answerMsMax = 5000;

const log = logger("server");

/** The versions that a store has dropped for room since it was opened; `undefined` if there are none. */
export function droppedEarlyIn({ removals }: Pick<Store, "removals">): DroppedEarly | undefined {
  const count = removals.countOf("room");
  return count.versions === 0 ? undefined : count;
}

/** Logs the versions that one store drops for room. */
export class DroppedLog implements Job {
  readonly purpose = "log the dropped versions";
  readonly pauseMs = logPauseMs;
  readonly #store: Pick<Store, "removals">;
  #logged = { versions: 0, bytes: 0 };

  constructor(store: Pick<Store, "removals">) {
    this.#store = store;
  }

  isDue(): boolean {
    return this.#store.removals.countOf("room").versions > this.#logged.versions;
  }

  /** Logs the versions that were dropped since the last call, if there are any. */
  run(): void {
    const count = this.#store.removals.countOf("room");
    const [versions, bytes] = [count.versions - this.#logged.versions, count.bytes - this.#logged.bytes];
    if (versions === 0) return;
    this.#logged = count;
    log.warn(
      `Dropped ${versionsText(versions)} of files early ` +
        `(${formatSize(bytes)}) to make room: give this server more room to keep them`,
    );
  }
}

/** A server, and the versions that it has dropped. */
export interface DroppingServer {
  readonly id: MemberId;
  readonly name: string;
  readonly dropped: DroppedEarly | undefined;
}

/** Decides when a webhook gets a message about dropped versions. */
export class DroppedNews {
  /** Earlier versions were reported before this server was started, in milliseconds since 1970. */
  readonly #begunAt = Date.now();
  /** When the last message about each server was sent, in milliseconds since 1970. */
  readonly #sentAt = new Map<MemberId, number>();

  /** The messages that are due for these servers. */
  find(servers: readonly DroppingServer[]): readonly { readonly id: MemberId; readonly state: State }[] {
    return servers.flatMap(({ id, name, dropped }) => {
      const sentAt = this.#sentAt.get(id);
      const isNew = dropped !== undefined && dropped.lastAt > (sentAt ?? this.#begunAt);
      if (!isNew || Date.now() - (sentAt ?? -Infinity) < newsPauseMs) return [];
      const versions = versionsText(dropped.versions);
      return [{ id, state: describeDropped({ name, versions, size: formatSize(dropped.bytes) }) }];
    });
  }

  noteSent(id: MemberId): void {
    this.#sentAt.set(id, Date.now());
  }
}

/** Asks a server that sends no messages itself which versions it has dropped. */
export async function askForDropped(
  { address }: Member,
  dialler: Pick<Dialler, "ask">,
): Promise<DroppedEarly | undefined> {
  try {
    const answer = await dialler.ask(address, { type: "STATUS" }, { stallMs: answerMsMax });
    return answer?.type === "STATUS" ? answer.dropped : undefined;
  } catch (error) {
    log.debug(() => `Cannot ask ${address} for its dropped versions: ${String(error)}`);
    return undefined;
  }
}

function versionsText(count: number): string {
  return count === 1 ? "1 older version" : `${count.toLocaleString("en")} older versions`;
}
