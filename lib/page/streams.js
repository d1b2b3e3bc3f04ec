/**
 * Streams of events (Server-Sent Events) from all servers. The page needs all of them because each server reports only
 * its own messages. So the page also continues to work when the server that it came from stops.
 */
import { home, ringUrl } from "./addresses.js";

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

/**
 * How long a hidden page keeps its streams open, in milliseconds. Then it closes them for other tabs, because browsers
 * allow only six connections to a server.
 */
const hiddenMs = 30_000;

/** The most streams that are open at the same time. */
const streamsMax = 64;

const types = /** @type {const} */ (["list", "hop", "file", "lock", "check", "numbers"]);

/** @typedef {typeof types[number]} EventType */

/**
 * @typedef {object} StreamHandlers
 * @property {(web: string, type: EventType, data: any) => void} onEvent a server has sent an event
 * @property {(web: string, isOpen: boolean) => void} onState a stream was opened, or has ended
 * @property {() => void} onSleep the streams were closed, until the page is visible again
 * @property {() => void} onWake the streams are being opened again
 */

/** The streams of all servers, by their addresses, for example `http://127.0.1.1:8043/`. */
export class Streams {
  #handlers;
  /** @type {Map<string, Stream>} */
  #streams = new Map();
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #hiding;
  #isAsleep = false;
  /** When silent streams were looked for last, and whether that was late. */
  #looked = { at: Date.now(), isLate: false };
  /** Whether the streams stay open while the page is hidden. */
  staysAwake = false;
  #ticket;

  /**
   * @param {StreamHandlers} handlers
   * @param {() => string} ticket lets the page connect to the other servers; empty in a ring without a secret
   */
  constructor(handlers, ticket) {
    this.#handlers = handlers;
    this.#ticket = ticket;
    document.addEventListener("visibilitychange", () => this.#handleVisibility());
    setInterval(() => this.#endSilent(), lookMs);
  }

  /** Whether the streams are closed while the page is hidden. */
  get isAsleep() {
    return this.#isAsleep;
  }

  /**
   * Opens streams to these servers, and closes all others.
   *
   * @param {readonly string[]} webs
   */
  follow(webs) {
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

  /** @param {string} web the server whose stream is replaced by a new one */
  reopen(web) {
    if (this.#isAsleep) return;
    this.#streams.get(web)?.close();
    this.#streams.get(web)?.open();
  }

  /**
   * Ends the streams that have been silent for too long. Uses the time of day, because other clocks stand still while
   * this device sleeps.
   */
  #endSilent() {
    const now = Date.now();
    const { at, isLate: wasLate } = this.#looked;
    // The page or the device was suspended: the browser first has to deliver what has arrived.
    const isLate = !wasLate && Math.abs(now - at) > silentMs;
    this.#looked = { at: now, isLate };
    if (isLate) return;
    for (const stream of [...this.#streams.values()]) stream.endIfSilent(now);
  }

  #handleVisibility() {
    clearTimeout(this.#hiding);
    if (document.hidden) this.#hiding = setTimeout(() => this.#sleep(), hiddenMs);
    else if (this.#isAsleep) this.#wake();
  }

  #sleep() {
    if (this.staysAwake) return;
    this.#isAsleep = true;
    for (const stream of this.#streams.values()) stream.close();
    this.#handlers.onSleep();
  }

  #wake() {
    this.#isAsleep = false;
    for (const stream of this.#streams.values()) stream.open();
    this.#handlers.onWake();
  }
}

/** The stream of one server. It reconnects until it is closed. */
class Stream {
  #web;
  #handlers;
  /** @type {EventSource | undefined} */
  #source;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #retry;
  #waitMs = retryMs;
  /** When the server has sent its last event, or else when the stream was opened, in milliseconds since 1970. */
  #heardAt = 0;
  #ticket;

  /**
   * @param {string} web
   * @param {StreamHandlers} handlers
   * @param {() => string} ticket
   */
  constructor(web, handlers, ticket) {
    this.#web = web;
    this.#handlers = handlers;
    this.#ticket = ticket;
  }

  open() {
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
        this.#handlers.onEvent(this.#web, type, JSON.parse(event.data));
      });
    }
  }

  /** @param {number} now milliseconds since 1970 */
  endIfSilent(now) {
    const isSilent = Math.abs(now - this.#heardAt) > silentMs;
    if (this.#source !== undefined && isSilent) this.#handleCut();
  }

  close() {
    clearTimeout(this.#retry);
    this.#source?.close();
    this.#source = undefined;
  }

  /**
   * Reconnects after a stream has ended. The browser's own reconnection is slow, and stops after some kinds of
   * responses.
   */
  #handleCut() {
    this.close();
    this.#handlers.onState(this.#web, false);
    this.#retry = setTimeout(() => this.open(), this.#waitMs);
    this.#waitMs = Math.min(this.#waitMs * 2, retryMsMax);
  }
}
