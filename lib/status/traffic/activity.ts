/**
 * Counters and events of one server, for `/_ring/metrics`, `/_ring/events` and the page.
 *
 * A server sees only the messages that it sends and receives. To follow a message round the ring, listen to all
 * servers.
 */
import type { ListedMember } from "../../protocol/requests.ts";
import { BoundedMap } from "../../runtime/bounded_map.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { MemberId } from "../../ring/membership/member.ts";
import type { MemberMessage } from "../../ring/message.ts";
import type { CoreBound } from "../../ring/step.ts";
import { internalErrors } from "../../runtime/internal_errors.ts";
import { MemberLog } from "./member_log.ts";

/** A file that was stored or deleted, in the ring or in a bucket. */
type Stored = Omit<FileRecord, "sha256">;

/** How many CHECKs without an answer are remembered. */
const checksMax = 1024;

/** Something that happened. */
export type RingEvent =
  /** The list of members has changed. `members` is in the order of the circle, and begins with this server. */
  | { readonly type: "list"; readonly members: readonly ListedMember[] }
  /** A message between two servers. */
  | {
    readonly type: "hop";
    readonly direction: "sent" | "received";
    /** CHECK, CHECKED, FORWARD, UPDATE, … */
    readonly message: MemberMessage["type"];
    /** The command in a FORWARD: WRITE, FIND, SURVEY or COLLECT. */
    readonly errand?: string;
    /** The name of the file; of several in one message, the first. */
    readonly item?: string;
    readonly from: MemberId;
    readonly to: MemberId;
    /** Identifies the circular message in the whole ring. */
    readonly circle?: string;
    readonly creator?: MemberId;
  }
  /** A file was stored, replaced or deleted on this server's disk. */
  | { readonly type: "file"; readonly record: Stored; readonly isNew: boolean }
  /** A CHECK was answered after this many milliseconds. */
  | { readonly type: "check"; readonly to: MemberId; readonly milliseconds: number }
  /** A message in plain English, as in the log. */
  | { readonly type: "note"; readonly level: "info" | "warning"; readonly text: string };

/** Receives events. Must not throw. */
export type Listener = (event: RingEvent) => void;

/** Counts and reports the events of one server. */
export class Activity {
  /** How often the ring's secret was changed since the start. */
  secretChanges = 0;
  /** Called for each record that this server stores. Unlike other listeners, they cause no events about messages. */
  readonly storeListeners = new Set<(record: Stored) => void>();
  readonly #listeners = new Set<Listener>();
  readonly #checks = new BoundedMap<string, number>(checksMax);
  /** How many messages were sent, and received, by type. */
  readonly sent = new Map<string, number>();
  readonly received = new Map<string, number>();
  /** How many circular messages this server has started: by the command of a FORWARD, or UPDATE. */
  readonly circles = new Map<string, number>();
  /** How many records other servers have sent because their files differed from those here (PAGE). */
  repaired = 0;
  /** How many chunks of large bodies other servers have fetched from this one. */
  sentChunks = 0;
  /** The version of the internal files: grows with each change, so that caches notice it. */
  internalFiles = 0;
  /** How many records and bodies were found damaged. */
  damaged = 0;
  /** How long CHECKs take, in seconds. */
  readonly checkSeconds = new Histogram();
  /** When other servers joined, stopped or returned. */
  readonly memberLog = new MemberLog();
  /** How often a limit was the reason to refuse something. */
  readonly refusals = new Refusals();
  /** Requests and bytes of the web front. */
  readonly traffic = new Traffic(this.refusals);
  /** When counting began, in milliseconds of `performance.now()`. */
  readonly begunAt = performance.now();

  /** Sends all events to `listener` until the returned function is called. */
  subscribe(listener: Listener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  noteSent(message: MemberMessage, now: number): void {
    increment(this.sent, message.type);
    const isCircle = message.type === "FORWARD" || message.type === "UPDATE";
    const isFirst = isCircle && message.circle.creator === message.from && message.circle.attempt === 0;
    if (isFirst) increment(this.circles, subjectOf(message));
    if (message.type === "CHECK") this.#checks.set(`${message.to} ${message.sequence}`, now);
    this.#emitHop("sent", message);
  }

  noteReceived(message: MemberMessage, now: number): void {
    increment(this.received, message.type);
    if (message.type === "PAGE") this.repaired += message.records.length;
    if (message.type === "CHECKED") this.#noteChecked(message.from, message.sequence, now);
    this.#emitHop("received", message);
  }

  noteStored(record: Stored, previous: Pick<Stored, "deleted"> | undefined): void {
    for (const listener of this.storeListeners) internalErrors.contain("report a stored file", () => listener(record));
    const isNew = previous === undefined || previous.deleted === true;
    if (this.#listeners.size > 0) this.#emit({ type: "file", record, isNew });
  }

  /** Reports an event of another type. */
  note(event: Extract<RingEvent, { type: "list" | "note" }>): void {
    if (event.type === "list") this.memberLog.handleList(event.members, Date.now());
    this.#emit(event);
  }

  #noteChecked(to: MemberId, sequence: number, now: number): void {
    const key = `${to} ${sequence}`;
    const sentAt = this.#checks.get(key);
    if (sentAt === undefined) return;
    this.#checks.delete(key);
    const milliseconds = now - sentAt;
    this.checkSeconds.add(milliseconds / 1000);
    this.#emit({ type: "check", to, milliseconds });
  }

  #emitHop(direction: "sent" | "received", message: MemberMessage): void {
    if (this.#listeners.size === 0 || !("to" in message)) return;
    const { type, from, to } = message;
    const circle = "circle" in message ? message.circle : undefined;
    const errand = message.type === "FORWARD" ? message.errand : undefined;
    const item = errand?.type === "WRITE" ? errand.records[0]?.name : undefined;
    this.#emit({
      type: "hop",
      direction,
      message: type,
      from,
      to,
      ...(errand === undefined ? {} : { errand: errand.type }),
      ...(item === undefined ? {} : { item }),
      ...(circle === undefined
        ? {}
        : { circle: `${circle.creator}-${circle.boot}-${circle.sequence}`, creator: circle.creator }),
    });
  }

  #emit(event: RingEvent): void {
    // Events arise within the steps of the core, where the error of a listener would stop the server.
    for (const listener of this.#listeners) internalErrors.contain("report an event", () => listener(event));
  }
}

function subjectOf(message: MemberMessage): string {
  return message.type === "FORWARD" ? message.errand.type : message.type;
}

function increment(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}

/** Methods with their own counter. All others share one. */
const methods: ReadonlySet<string> = new Set(["GET", "HEAD", "PUT", "DELETE", "OPTIONS", "POST"]);

/** A request that was answered. */
export interface AnsweredRequest {
  readonly method: string;
  readonly status: number;
  /** The duration; absent for endless answers such as event streams. */
  readonly seconds?: number;
}

/** Counts the requests, bytes and connections of one web front. */
export class Traffic {
  /** How many requests were answered, by `METHOD status`. */
  readonly answered = new Map<string, number>();
  readonly seconds = new Histogram();
  readonly recent = new RecentSeconds();
  requests = 0;
  puts = 0;
  gets = 0;
  /** Bytes read from, and written to, all connections. */
  bytesReceived = 0;
  bytesSent = 0;
  /** How many connections are open. */
  connections = 0;

  /** `refusals` is shared by the whole server. */
  constructor(readonly refusals = new Refusals()) {}

  /** Counts a request; `now` is milliseconds of a clock that never goes back. */
  count({ method, status, seconds }: AnsweredRequest, now: number): void {
    const known = methods.has(method) ? method : "OTHER";
    increment(this.answered, `${known} ${status}`);
    this.requests++;
    if (method === "PUT") this.puts++;
    if (method === "GET") this.gets++;
    if (seconds === undefined) return;
    this.seconds.add(seconds);
    this.recent.add(seconds, now);
  }
}

/** The upper bounds of a histogram's buckets, in seconds. One more bucket has no bound. */
export const bucketSeconds = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10] as const;

/** A histogram of durations, as Prometheus expects it. */
export class Histogram {
  /** The number of measurements in each bucket. */
  readonly #counts = new Array<number>(bucketSeconds.length + 1).fill(0);
  #sum = 0;

  add(seconds: number): void {
    const found = bucketSeconds.findIndex((bound) => seconds <= bound);
    const index = found === -1 ? bucketSeconds.length : found;
    this.#counts[index] = (this.#counts[index] ?? 0) + 1;
    this.#sum += seconds;
  }

  /** The sum of all measurements. */
  get sum(): number {
    return this.#sum;
  }

  /** For each bound, the number of measurements up to it. The last number is the total. */
  cumulative(): readonly number[] {
    let total = 0;
    return this.#counts.map((count) => total += count);
  }
}

/** How many measurements of a second are kept. If there are more, a random sample is kept. */
const keptMax = 1024;

/** The measurements of the current and the last second, for live figures. */
export class RecentSeconds {
  #second = 0;
  #current: number[] = [];
  #count = 0;
  #last: readonly number[] = [];
  readonly #random: () => number;

  /** `random` returns a number from 0 to below 1. */
  constructor(random: () => number = Math.random) {
    this.#random = random;
  }

  /** Adds a measurement; `now` is milliseconds of a clock that never goes back. */
  add(measured: number, now: number): void {
    this.#turn(now);
    this.#count++;
    // Reservoir sampling (Vitter 1985, algorithm R).
    const place = this.#current.length < keptMax ? this.#current.length : Math.floor(this.#random() * this.#count);
    if (place < keptMax) this.#current[place] = measured;
  }

  /** Quantiles of the measurements in the last whole second; 0 if there are none. */
  quantiles(shares: readonly number[], now: number): readonly number[] {
    this.#turn(now);
    const sorted = this.#last.toSorted((a, b) => a - b);
    return shares.map((share) => sorted[Math.ceil(share * sorted.length) - 1] ?? 0);
  }

  /** Starts a new second if it is time. */
  #turn(now: number): void {
    const second = Math.floor(now / 1000);
    if (second === this.#second) return;
    this.#last = second === this.#second + 1 ? this.#current : [];
    this.#second = second;
    this.#current = [];
    this.#count = 0;
  }
}

/** The limits whose refusals are counted; `lib/server/BOUNDS.md` explains them. */
export const bounds = [
  "connections",
  "connections_per_address",
  "requests",
  "look_ups",
  "room",
  "frame",
  "stranger",
  "silence",
  "send_queue",
  "circle_time",
] as const satisfies readonly (string | CoreBound)[];

/** One of {@linkcode bounds}. */
export type Bound = typeof bounds[number];

/** Counts the refusals of one server. */
export class Refusals {
  readonly #counts = new Map<Bound, number>(bounds.map((bound) => [bound, 0]));

  /** The number of refusals for each limit. */
  get counts(): ReadonlyMap<Bound, number> {
    return this.#counts;
  }

  note(bound: Bound): void {
    increment(this.#counts, bound);
  }
}
