/**
 * The harness: drives one `Node`, server A, in fake time, with a fake disk and fake members.
 *
 * The effects of each step are frozen, so that a later change throws; and checked: nothing may be sent to other members
 * before it is saved. Members in `answering` acknowledge hops and answer CHECKs at once. Newcomers refuse CHECKs,
 * except those in `firewalled`. The disk answers effects at once, except those in `held`. The test does everything
 * else.
 */
import { assert } from "@std/assert";
import type { CollectAnswer, FileAnswer } from "../../lib/protocol/requests.ts";
import { listDigest, type Member, type MemberId } from "../../lib/ring/membership/member.ts";
import type { MemberMessage } from "../../lib/ring/message.ts";
import { Node, type NodeOptions } from "../../lib/ring/node.ts";
import { stampZero } from "../../lib/ring/stamp.ts";
import type { Effect, FileRequest, Input, ListCheck, Now, WriteOutcome } from "../../lib/ring/step.ts";
import { Disk } from "./disk.ts";
import { addressOf, idOf, memberOf, type Name, nameOf, sha256, visitsOf } from "./sample.ts";
import { SaveWatch } from "./save_watch.ts";

/** The wall clock when a test begins, in milliseconds since 1970. */
export const epochMs = Date.UTC(2026, 0, 1);

/** Effects that the disk, or the transfer of a body, answers. */
export type Job = Extract<Effect, { token: number }>;

/** A message of one type. */
export type MessageOf<T extends MemberMessage["type"]> = Extract<MemberMessage, { type: T }>;

/** An effect of one type. */
export type EffectOf<T extends Effect["type"]> = Extract<Effect, { type: T }>;

/** The options of a server that differ from the default. */
export type ServerOptions = Partial<NodeOptions> & { disk?: Disk };

/** How many steps one `advance` may take: more is a busy loop. */
const stepsMax = 20_000;

/** Server A. */
export class Server {
  readonly node: Node;
  readonly disk: Disk;
  /** The members that answer CHECKs and acknowledge hops, at once. */
  readonly answering = new Set<Name>();
  /** The newcomers whose firewall blocks all connections. */
  readonly firewalled = new Set<Name>();
  /** The types of effects that the disk answers only when the test calls {@linkcode release} or {@linkcode finish}. */
  readonly held = new Set<Job["type"]>(["fetch"]);
  /** How the lists of changes compare with the disk. */
  listCheck: ListCheck = { changed: [], names: new Set() };
  /** The milliseconds by which the wall clock has jumped. */
  wallJump = 0;
  #monotonic = 0;
  /** For how long the machine was suspended, in milliseconds. */
  #suspended = 0;
  #wakeAt = Infinity;
  #lastLink = 0;
  #lastRequest = 0;
  #isDraining = false;
  #effects: Effect[] = [];
  #jobs: Job[] = [];
  readonly #inbox: (() => Input)[] = [];
  readonly #saves: SaveWatch;

  constructor({ disk = new Disk(), ...changes }: ServerOptions = {}) {
    this.disk = disk;
    const options: NodeOptions = {
      id: idOf("A"),
      address: addressOf("A"),
      stored: { incarnation: 0, members: [], highestStamp: stampZero },
      files: disk.digest,
      boot: "boot-A",
      sha256,
      ...changes,
    };
    this.node = new Node(options);
    this.#saves = new SaveWatch(options.stored);
  }

  /** The time of the next step. */
  get now(): Now {
    const wall = epochMs + this.#monotonic + this.#suspended + this.wallJump;
    return { monotonic: this.#monotonic, wall };
  }

  /** The server's own record. */
  get own(): Member | undefined {
    return this.member("A");
  }

  /** The record of a member in the server's list. */
  member(name: Name): Member | undefined {
    return this.node.members.find((member) => member.id === idOf(name));
  }

  /** The digest of the server's list. */
  get list(): string {
    return listDigest(this.node.members, sha256);
  }

  /** The circle as text, from A on: `A B C`. */
  get circle(): string {
    return this.node.circle.map((member) => nameOf(member.id) ?? member.id).join(" ");
  }

  /** Passes one input, and then the answers of the disk and of the answering members. */
  step(input: Input): void {
    this.#inbox.push(() => input);
    if (this.#isDraining) return;
    this.#isDraining = true;
    try {
      for (let next = this.#inbox.shift(); next !== undefined; next = this.#inbox.shift()) {
        this.#stepOnce(next());
      }
    } finally {
      this.#isDraining = false;
    }
  }

  start(): this {
    this.step({ type: "start" });
    return this;
  }

  /** Passes a message from another member. */
  hear(message: MemberMessage): void {
    this.step({ type: "message", link: ++this.#lastLink, message });
  }

  /** Passes an UPDATE with these records; then the hosts of dead members refuse connections. */
  learn(from: Name, ...members: Member[]): void {
    this.hearUpdate(from, ...members);
    for (const { id, status } of members) {
      const name = nameOf(id);
      if (status === "dead" && name !== undefined && name !== "A") {
        this.unreachable(name, "refused");
      }
    }
  }

  /** Passes an UPDATE with these records, from the last member of a circle. */
  hearUpdate(from: Name, ...members: Member[]): void {
    const visited = visitsOf("stored", "B", "C", "D", "E", "F");
    const name = { creator: idOf(from), boot: "learn", sequence: ++this.#lastLink };
    const circle = { ...name, attempt: 0, visited };
    this.hear({ type: "UPDATE", ...envelope(from), hop: 1, circle, stamp: stampZero, members });
  }

  /** Passes a client's request; returns the number of the request. */
  ask(ask: FileRequest): number {
    this.step({ type: "request", request: ++this.#lastRequest, ask });
    return this.#lastRequest;
  }

  /** Passes a client's request to drop tombstones; returns the number of the request. */
  collect(): number {
    this.step({ type: "collect", request: ++this.#lastRequest });
    return this.#lastRequest;
  }

  /** Reports damaged files that a scrub has removed; returns the number of the request. */
  damaged(...names: string[]): number {
    const files = this.disk.digest;
    this.step({ type: "damaged", request: ++this.#lastRequest, names, files });
    return this.#lastRequest;
  }

  /** The answer to a client; `undefined` if there is none yet. Throws if there are several. */
  answerTo(request: number): FileAnswer | undefined {
    const answer = this.#answerTo(request);
    assert(answer?.type !== "GC", `request ${request} was answered as a GC`);
    return answer;
  }

  /** The answer to a request to drop tombstones; `undefined` if there is none yet. */
  collectAnswerTo(request: number): CollectAnswer | undefined {
    const answer = this.#answerTo(request);
    if (answer === undefined) return undefined;
    assert(answer.type === "GC", `request ${request} was answered as ${answer.type}`);
    return answer;
  }

  /** The files that were reported as lost to a scrub; `undefined` if there is no answer yet. */
  lostOf(request: number): readonly string[] | undefined {
    return this.effectsOf("mended").find((effect) => effect.request === request)?.lost;
  }

  /** Lets time pass, and wakes the node at the times of its `wake` effects. */
  advance(milliseconds: number): void {
    const until = this.#monotonic + milliseconds;
    for (let steps = 0; this.#wakeAt <= until; steps++) {
      assert(steps < stepsMax, `more than ${stepsMax} steps within ${milliseconds} ms`);
      this.#monotonic = Math.max(this.#monotonic, this.#wakeAt);
      this.#wakeAt = Infinity;
      this.step({ type: "wake" });
    }
    this.#monotonic = until;
  }

  /** Stops the server for a while, like SIGSTOP: the node gets no input during this time. */
  stopFor(milliseconds: number): void {
    this.#monotonic += milliseconds;
  }

  /** Stops the server for a while; the first input after that is its timer. */
  pause(milliseconds: number): void {
    this.stopFor(milliseconds);
    this.#wakeAt = Infinity;
    this.step({ type: "wake" });
  }

  /** Suspends the machine for a while: its monotonic clock, and with it every timer, stands still. */
  suspend(milliseconds: number): void {
    this.#suspended += milliseconds;
  }

  /** Reports that a member's address could not be reached. */
  unreachable(name: Name, reason: "refused" | "closed"): void {
    this.step({ type: "unreachable", address: addressOf(name), reason });
  }

  /** Forgets the effects seen so far. */
  forget(): this {
    this.#effects = [];
    return this;
  }

  /** The effects since the last `forget`. */
  get effects(): readonly Effect[] {
    return this.#effects;
  }

  /** The effects of one type since the last `forget`. */
  effectsOf<T extends Effect["type"]>(type: T): readonly EffectOf<T>[] {
    return this.#effects.filter((effect): effect is EffectOf<T> => effect.type === type);
  }

  /** The messages of one type that were sent since the last `forget`: all, or only those to one member. */
  sent<T extends MemberMessage["type"]>(type: T, to?: Name): readonly MessageOf<T>[] {
    return this.#effects.flatMap((effect) => {
      if (effect.type !== "send" && effect.type !== "reply") return [];
      const { message } = effect;
      if (!isOfType(message, type)) return [];
      const isTo = to === undefined || ("to" in message && message.to === idOf(to));
      return isTo ? [message] : [];
    });
  }

  /** The receivers of the messages of one type, in order: `B C B`. */
  receivers(type: MemberMessage["type"]): string {
    return this.sent(type).map((message) => "to" in message ? nameOf(message.to) ?? message.to : "-").join(" ");
  }

  /** The effects in `held` that are not answered yet. */
  jobs<T extends Job["type"]>(type: T): readonly Extract<Job, { type: T }>[] {
    return this.#jobs.filter((job): job is Extract<Job, { type: T }> => job.type === type);
  }

  /** Lets the disk answer all waiting effects of these types, in order. */
  release(...types: Job["type"][]): void {
    const done = this.#jobs.filter((job) => types.includes(job.type));
    for (const job of done) this.finish(job);
  }

  /** Lets the disk answer one waiting effect, with `outcome` if it is given. */
  finish(job: Job, outcome?: WriteOutcome): void {
    this.#jobs = this.#jobs.filter((other) => other !== job);
    this.step(this.#perform(job, outcome));
  }

  /** Ends a fetch: the body has arrived, or no server had it. */
  fetched(job: EffectOf<"fetch">, ok: boolean): void {
    this.#jobs = this.#jobs.filter((other) => other !== job);
    if (ok) this.disk.bodies.add(job.record.sha256);
    this.step({ type: "fetched", token: job.token, ok });
  }

  #answerTo(request: number): FileAnswer | CollectAnswer | undefined {
    const answers = this.effectsOf("answer").filter((effect) => effect.request === request);
    assert(answers.length <= 1, `request ${request} was answered ${answers.length} times`);
    return answers[0]?.answer;
  }

  #stepOnce(input: Input): void {
    const effects = frozen(this.node.step(frozen(input), this.now));
    this.#saves.watch(effects);
    this.#effects.push(...effects);
    for (const effect of effects) this.#react(effect);
  }

  #react(effect: Effect): void {
    switch (effect.type) {
      case "wake":
        this.#wakeAt = effect.at;
        return;
      case "send":
        this.#refuseAs(effect);
        return this.#answerAs(effect.message);
      case "write":
      case "look":
      case "check":
      case "digest":
      case "compare":
      case "collect":
      case "fetch":
        if (this.held.has(effect.type)) this.#jobs.push(effect);
        else this.#inbox.push(() => this.#perform(effect));
    }
  }

  /** Refuses a CHECK, like a newcomer that does not know any member yet. */
  #refuseAs({ address, message }: EffectOf<"send">): void {
    if (message.type !== "CHECK") return;
    const { to } = message;
    const name = nameOf(to);
    if (name === undefined || this.firewalled.has(name) || this.member(name) !== undefined) return;
    const refusal = { status: 403, intended: idOf("A"), error: "" } as const;
    this.#inbox.push(() => ({
      type: "message",
      link: ++this.#lastLink,
      address,
      message: { type: "REFUSE", ...envelope(name), ...refusal },
    }));
  }

  #answerAs(message: MemberMessage): void {
    if (message.type === "INSERT") return;
    const name = nameOf(message.to);
    if (name === undefined || !this.answering.has(name)) return;
    const back = envelope(name);
    const link = ++this.#lastLink;
    if (message.type === "CHECK") {
      const { sequence, list, files } = message;
      const answer = {
        type: "CHECKED" as const,
        ...back,
        sequence,
        list,
        files,
        wall: this.now.wall - this.wallJump,
      };
      this.#inbox.push(() => ({ type: "message", link, message: answer }));
    } else if (message.type === "UPDATE" || message.type === "FORWARD") {
      const answer = { type: "ACK" as const, ...back, hop: message.hop };
      this.#inbox.push(() => ({ type: "message", link, message: answer }));
    }
  }

  #perform(job: Job, outcome?: WriteOutcome): Input {
    const { disk } = this;
    const { token } = job;
    switch (job.type) {
      case "write": {
        const written = outcome ?? disk.write(job.write);
        return { type: "written", token, outcome: written, files: disk.digest };
      }
      case "look": {
        const record = disk.records.get(job.item);
        return { type: "looked", token, ...(record === undefined ? {} : { record }) };
      }
      case "check":
        return { type: "checked", token, ...this.listCheck };
      case "digest":
        return { type: "digested", token, digests: disk.digests, ...(job.range && { pages: [disk.digest] }) };
      case "compare":
        return { type: "compared", token, ...disk.compare(job) };
      case "collect": {
        const dropped = disk.collect(job);
        return { type: "collected", token, dropped, files: disk.digest };
      }
      case "fetch":
        return { type: "fetched", token, ok: false };
    }
  }
}

/** The sender and the receiver of a message to A. */
export function envelope(from: Name): { readonly from: MemberId; readonly to: MemberId } {
  return { from: idOf(from), to: idOf("A") };
}

/** Server A in a ring with these members, which are alive and answering. */
export function inRing(...others: Name[]): Server {
  return join(new Server(), others);
}

/** As {@linkcode inRing}, with another disk, or other options. */
export function inRingWith(options: ServerOptions, ...others: Name[]): Server {
  return join(new Server(options), others);
}

function join(server: Server, others: readonly Name[]): Server {
  server.start();
  for (const name of others) server.answering.add(name);
  const [first] = others;
  if (first !== undefined) server.learn(first, ...others.map((name) => memberOf(name)));
  return server.forget();
}

/** Server A after a restart, in a ring with these members; it is joining. */
export function returning(...others: Member[]): Server {
  const members = [memberOf("A"), ...others];
  const server = new Server({ stored: { incarnation: 1, members, highestStamp: stampZero } });
  for (const { id } of others) {
    const name = nameOf(id);
    if (name !== undefined) server.answering.add(name);
  }
  return server.start();
}

/** The last of a list; throws if there is none. */
export function last<T>(list: readonly T[]): T {
  const item = list.at(-1);
  if (item === undefined) throw new Error("The list is empty");
  return item;
}

/** Freezes a value with everything in it except bodies, and returns it. */
export function frozen<T>(value: T): T {
  if (typeof value !== "object" || value === null) return value;
  if (Object.isFrozen(value) || value instanceof Uint8Array) return value;
  for (const inner of Object.values(value)) frozen(inner);
  return Object.freeze(value);
}

function isOfType<T extends MemberMessage["type"]>(message: MemberMessage, type: T): message is MessageOf<T> {
  return message.type === type;
}
