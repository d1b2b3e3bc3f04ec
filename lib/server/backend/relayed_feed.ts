/**
 * Relays the change feed of another server, while this one is full or catching up. Its own feed (`change_feed.ts`) has
 * only the files that it has stored.
 *
 * The cursors are those of the other server. When that server goes, or another one takes its place, the next feed does
 * not know the client's cursor, and answers `missed`. So the client compares all files, and misses no change.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { ClientAnswer, ClientRequest, WatchAnswer } from "../../protocol/requests.ts";
import { watchMsMax } from "../../protocol/wire/list_messages.ts";
import type { Address } from "../../ring/address.ts";
import { logger } from "../../runtime/log.ts";
import { incomplete } from "../driver/readiness.ts";
import type { KeptConnections } from "./kept_connections.ts";
import type { LowerParts } from "./lower_parts.ts";

/** How long the other server may take for an answer, in milliseconds. */
const answerMsMax = watchMsMax + 5000;

/** The pause after a failure, in milliseconds. */
const retryMs = 250;

/** How long failures are hidden from clients, in milliseconds: enough to find out that a server is dead. */
const failingMsMax = 20_000;

const log = logger("fetch");

type WatchRequest = Extract<ClientRequest, { type: "WATCH" }>;

interface RelayedFeedOptions extends Pick<LowerParts, "driver" | "activity"> {
  readonly connections: KeptConnections;
}

/** The changes of the server that also answers the lists of this one. */
export class RelayedFeed {
  readonly #options: RelayedFeedOptions;
  readonly #closed = new AbortController();
  /** When the first and the last of the latest failures in a row happened, in milliseconds of `performance.now()`. */
  #failures: { readonly first: number; readonly last: number } | undefined;

  constructor(options: RelayedFeedOptions) {
    this.#options = options;
  }

  /** Answers a WATCH with the files that `mayRead` accepts. Returns `undefined` if this server's own feed has to. */
  async watch(ask: WatchRequest, mayRead: (name: string) => boolean): Promise<ClientAnswer | undefined> {
    const source = this.#source;
    // The sender of a report does not use the cursor.
    const isReport = ask.after === "" && (ask.mirror ?? ask.missingFolder ?? ask.backup ?? ask.installedBackup);
    if (source === undefined || isReport) return undefined;
    // Two servers never ask each other.
    if (ask.own) return incomplete;
    const answer = await this.#ask(source, ask);
    if (answer !== undefined) {
      this.#failures = undefined;
      return { ...answer, files: answer.files.filter(({ name }) => mayRead(name)) };
    }
    if (this.#source === source && !this.#closed.signal.aborted) {
      if (this.#noteFailure() > failingMsMax) return incomplete;
      await delay(retryMs);
    }
    // The client asks again.
    return { type: "WATCH", status: 200, files: [], next: ask.after };
  }

  /** Ends all waits, as the server stops. */
  close(): void {
    this.#closed.abort();
  }

  /** The first server that `RingFiles.listElsewhere` asks: a cursor of another one could be ahead of the list. */
  get #source(): Address | undefined {
    const [self, ...others] = this.#options.driver.members.circle;
    return self?.status === "joining" ? others.find(({ status }) => status === "alive")?.address : undefined;
  }

  /** Returns `undefined` after a failure, and as soon as another feed is the right one. */
  async #ask(source: Address, { prefix, after, markers }: WatchRequest): Promise<WatchAnswer | undefined> {
    const { activity, connections } = this.#options;
    const replaced = new AbortController();
    const unsubscribe = activity.subscribe(({ type }) => {
      if (type === "list" && this.#source !== source) replaced.abort();
    });
    try {
      const request = { type: "WATCH", prefix, after, own: true, ...(markers && { markers }) } as const;
      const signal = AbortSignal.any([replaced.signal, this.#closed.signal]);
      const { answer } = await connections.ask(source, request, { stallMs: answerMsMax, signal }) ?? {};
      return answer?.type === "WATCH" ? answer : undefined;
    } catch (error) {
      log.debug(() => `cannot follow the changes of ${source}: ${String(error)}`);
      return undefined;
    } finally {
      unsubscribe();
    }
  }

  /** Returns for how long the failures have lasted, in milliseconds. */
  #noteFailure(): number {
    const [before, last] = [this.#failures, performance.now()];
    const first = before !== undefined && last - before.last <= failingMsMax ? before.first : last;
    this.#failures = { first, last };
    return last - first;
  }
}
