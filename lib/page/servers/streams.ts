/**
 * Streams of events (Server-Sent Events) from all servers. The page needs all of them because each server reports only
 * its own messages. So the page also continues to work when the server that it came from stops.
 *
 * Over HTTP/1.1, a browser has only six connections to a server for all its tabs, and each stream occupies one. So a
 * hidden tab closes its streams as soon as another tab opens them. One tab may keep them, for notifications.
 */
import { type Topic, topics } from "../../protocol/page_topics.ts";
import type { Move } from "../../protocol/records/facts.ts";
import type { Member } from "../../status/members.ts";
import { home, ringUrl } from "../addresses.ts";
import type { Hop } from "./hops.ts";
import type { FileChange, Numbers } from "./ring.ts";

/** The first and the longest pause before a stream is opened again, in milliseconds. */
const retryMs = 500;
const retryMsMax = 4000;

/**
 * A stream ends if its server has sent nothing for this time, in milliseconds. Servers send their numbers every second,
 * but a machine that is switched off does not close its connections.
 */
const silentMs = 5000;

/** How often silent streams are looked for, in milliseconds. */
const lookMs = 1000;

/** How long a hidden page keeps its streams open if no other tab needs them, in milliseconds. */
const hiddenMs = 30_000;

/** The most streams that are open at the same time. */
const streamsMax = 64;

const types = ["list", "hop", "file", "lock", "move", "check", "numbers", ...topics] as const;

export type ServerEvent =
  | { type: "list"; data: { members: readonly Member[] } }
  | { type: "hop"; data: Hop }
  | { type: "file"; data: FileChange }
  | { type: "lock" | Topic; data: unknown }
  | { type: "move"; data: Move }
  | { type: "check"; data: { to: string; milliseconds: number } }
  | { type: "numbers"; data: Numbers };

interface StreamHandlers {
  /** A server has sent an event. */
  onEvent: (web: string, event: ServerEvent) => void;
  /** A stream was opened, or has ended. */
  onState: (web: string, isOpen: boolean) => void;
  /** The streams were closed, until the page is visible again. */
  onSleep: () => void;
  /** The streams are being opened again. */
  onWake: () => void;
}

/** The streams of all servers, by their addresses, for example `http://127.0.1.1:8043/`. */
export class Streams {
  #handlers;
  #streams = new Map<string, Stream>();
  #hiding: ReturnType<typeof setTimeout> | undefined;
  #isAsleep = document.hidden;
  /** A tab sends a message when it becomes visible. */
  #tabs = new BroadcastChannel("ring-tabs");
  /** Whether another tab has become visible after this one. */
  #isReplaced = false;
  /** When silent streams were looked for last, and whether that was late. */
  #looked = { at: Date.now(), isLate: false };
  /** Present while this tab has the lock for staying awake, or waits for it. */
  #lockRequest: AbortController | undefined;
  #hasLock = false;
  #ticket;

  /** @param ticket lets the page connect to the other servers; empty in a ring without a secret */
  constructor(handlers: StreamHandlers, ticket: () => string) {
    this.#handlers = handlers;
    this.#ticket = ticket;
    document.addEventListener("visibilitychange", () => this.#handleVisibility());
    this.#tabs.onmessage = () => {
      this.#isReplaced = true;
      if (document.hidden) this.#sleep();
    };
    this.#handleVisibility();
    setInterval(() => this.#endSilent(), lookMs);
  }

  /**
   * @param value whether the streams should stay open while the page is hidden. Of all tabs that want this, only one
   *   does. It needs a secure context, as notifications do
   */
  set staysAwake(value: boolean) {
    if (value === (this.#lockRequest !== undefined)) return;
    this.#lockRequest?.abort();
    this.#lockRequest = value ? new AbortController() : undefined;
    if (this.#lockRequest !== undefined) this.#stayAwake(this.#lockRequest.signal);
  }

  /** Whether the streams are closed while the page is hidden. */
  get isAsleep(): boolean {
    return this.#isAsleep;
  }

  /** Opens streams to these servers, and closes all others. */
  follow(webs: readonly string[]): void {
    const wanted = new Set(webs.slice(0, streamsMax));
    for (const [web, stream] of this.#streams) {
      if (wanted.has(web)) continue;
      this.#streams.delete(web);
      stream.close();
    }
    for (const web of wanted) {
      if (this.#streams.has(web)) continue;
      const stream = new Stream(web, this.#handlers, this.#ticket);
      this.#streams.set(web, stream);
      if (!this.#isAsleep) stream.open();
    }
  }

  /** @param web the server whose stream is replaced by a new one */
  reopen(web: string): void {
    if (this.#isAsleep) return;
    this.#streams.get(web)?.close();
    this.#streams.get(web)?.open();
  }

  /**
   * Ends the streams that have been silent for too long. Uses the time of day, because other clocks stand still while
   * this device sleeps.
   */
  #endSilent(): void {
    const now = Date.now();
    const { at, isLate: wasLate } = this.#looked;
    // The page or the device was suspended: the browser first has to deliver what has arrived.
    const isLate = !wasLate && Math.abs(now - at) > silentMs;
    this.#looked = { at: now, isLate };
    if (isLate) return;
    for (const stream of [...this.#streams.values()]) stream.endIfSilent(now);
  }

  #handleVisibility(): void {
    clearTimeout(this.#hiding);
    if (document.hidden) {
      this.#hiding = setTimeout(() => this.#sleep(), this.#isReplaced ? 0 : hiddenMs);
      return;
    }
    this.#isReplaced = false;
    this.#tabs.postMessage("visible");
    this.#wake();
  }

  /** Waits for the lock, and keeps the streams open until the signal aborts. A tab that is closed frees its lock. */
  #stayAwake(signal: AbortSignal): void {
    navigator.locks.request("ring-awake", async () => {
      if (signal.aborted) return;
      this.#hasLock = true;
      this.#wake();
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      this.#hasLock = false;
    });
  }

  #sleep(): void {
    if (this.#hasLock || this.#isAsleep) return;
    this.#isAsleep = true;
    for (const stream of this.#streams.values()) stream.close();
    this.#handlers.onSleep();
  }

  #wake(): void {
    if (!this.#isAsleep) return;
    this.#isAsleep = false;
    for (const stream of this.#streams.values()) stream.open();
    this.#handlers.onWake();
  }
}

/** The stream of one server. It reconnects until it is closed. */
class Stream {
  #web;
  #handlers;
  #source: EventSource | undefined;
  #retry: ReturnType<typeof setTimeout> | undefined;
  #waitMs = retryMs;
  /** When the server has sent its last event, or else when the stream was opened, in milliseconds since 1970. */
  #heardAt = 0;
  #ticket;

  constructor(web: string, handlers: StreamHandlers, ticket: () => string) {
    this.#web = web;
    this.#handlers = handlers;
    this.#ticket = ticket;
  }

  open(): void {
    const isOwn = this.#web === home;
    const query = isOwn || this.#ticket() === "" ? "" : `?ticket=${this.#ticket()}`;
    const source = new EventSource(ringUrl(this.#web, `events${query}`));
    this.#source = source;
    this.#heardAt = Date.now();
    source.onopen = () => {
      this.#waitMs = retryMs;
      this.#handlers.onState(this.#web, true);
    };
    source.onerror = () => this.#handleCut();
    for (const type of types) {
      source.addEventListener(type, (event) => {
        this.#heardAt = Date.now();
        this.#handlers.onEvent(this.#web, { type, data: JSON.parse(event.data) });
      });
    }
  }

  /** @param now milliseconds since 1970 */
  endIfSilent(now: number): void {
    const isSilent = Math.abs(now - this.#heardAt) > silentMs;
    if (this.#source !== undefined && isSilent) this.#handleCut();
  }

  close(): void {
    clearTimeout(this.#retry);
    this.#source?.close();
    this.#source = undefined;
  }

  /**
   * Reconnects after a stream has ended. The browser's own reconnection is slow, and stops after some kinds of
   * responses.
   */
  #handleCut(): void {
    this.close();
    this.#handlers.onState(this.#web, false);
    this.#retry = setTimeout(() => this.open(), this.#waitMs);
    this.#waitMs = Math.min(this.#waitMs * 2, retryMsMax);
  }
}
