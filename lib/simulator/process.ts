/**
 * One life of a simulated server: the core, and a host that performs its effects in virtual time.
 *
 * Inputs wait in a queue: the core gets the next one only when all effects of the last step are performed, as
 * `lib/ring/step.ts` demands. When the process dies, everything is lost that is not on the disk: the core, the queue,
 * and writes that wait for a sync. While it is paused, inputs pile up, and it handles all of them when it resumes. With
 * little CPU time it handles some of them at a time, and the requests of clients may overtake other inputs, as they
 * come on other connections.
 */
import { withAdvice } from "../protocol/advice.ts";
import type { FileAnswer } from "../protocol/requests.ts";
import type { Address } from "../ring/address.ts";
import { changeName, type FileRecord, hasLargeBody, stagingFolder } from "../ring/file_record.ts";
import { type EffectOf, type Host, perform, type ResultOf } from "../ring/effects.ts";
import { isLive, type Member, type MemberId } from "../ring/membership/member.ts";
import type { MemberMessage } from "../ring/message.ts";
import type { NodeOptions } from "../ring/node.ts";
import type { CompletenessReport } from "../ring/repair/completeness.ts";
import type { DueView, KnownRecords } from "../ring/repair/due_records.ts";
import type { PrivateDueView } from "../ring/repair/private_due.ts";
import type {
  Effect,
  FileRequest,
  Input,
  Link,
  Now,
  RecordWrite,
  RequestId,
  SavedRing,
  Token,
  WriteOutcome,
} from "../ring/step.ts";
import { DueOverlay } from "../storage/due_overlay.ts";
import { checkList, listedRecords, missingBodies, readRefused } from "./change_lists.ts";
import type { Knowledge } from "./checks/history.ts";
import { Bounds, sealed } from "./checks/step_checks.ts";
import { sha256 } from "./disk.ts";
import { fail, SimulationFailure } from "./failure.ts";
import type { Endpoint } from "./network/network.ts";
import type { Router } from "./network/routers.ts";
import { canPassOn, fetchBody } from "./network/transfer.ts";
import type { Random } from "./random.ts";
import type { Clock, Server } from "./server.ts";
import type { World } from "./world.ts";

/** How late a timer may be, in milliseconds. */
const timerLateMsMax = 4;
/** How often a step is followed by an additional `wake`. */
const spuriousWakeChance = 0.01;
/** How often the core is told that a body is arriving, in milliseconds. */
const movingMs = 1_000;
/** How often a slow process waits longer than usual, and how many times as long. */
const longWaitChance = 0.1;
const longWaitTimes = 4;
/** How long it takes at most until it has read a message, in milliseconds. */
const readingMsMax = 12_000;
/** How often it runs until it passes a late `wake` to the core. */
const wakeTurns = 4;
/** How many inputs may wait. */
const inboxMax = 50_000;

/** The core that a process drives: the `Node` of real servers, or one with a planted bug. */
export interface Core {
  step(input: Input, now: Now): readonly Effect[];
  readonly members: readonly Member[];
  /** Absent if the core makes no such claim. */
  completenessAt?(now: Now): CompletenessReport;
  readonly due?: DueView;
  readonly privateDue?: PrivateDueView;
  readonly known?: KnownRecords;
  knowsNamesAt?(id: MemberId): boolean;
  knowsNewestAt?(name: string, now: Now): boolean;
}

/** Why a core stops itself. */
export type StopReason = EffectOf<"stop">["reason"];

/** How little CPU time a process gets. */
export interface Slowness {
  /** How long it waits on average until it runs again, in milliseconds. */
  readonly waitMs: number;
  /** How many inputs it handles at most before it has to wait again. */
  readonly inputsMax: number;
  /** How often it has to run at most until it has read a message: often if there is a new connection first. */
  readonly readingTurns: number;
  readonly random: Random;
}

/** How a process is started. */
export interface ProcessOptions {
  readonly world: World;
  readonly server: Server;
  readonly clock: Clock;
  readonly random: Random;
  readonly previous?: Address;
}

/** One life of a server, from its start to its end. */
export class Process implements Endpoint {
  readonly address: Address;
  readonly router: Router | undefined;
  readonly previous: Address | undefined;
  readonly id: MemberId;
  readonly boot: string;
  readonly startedAt: number;
  /** The members that it remembered when it started. */
  readonly remembered: readonly Member[];
  readonly #options: ProcessOptions;
  readonly #core: Core;
  readonly #overlay: DueOverlay | undefined;
  readonly #host: Host;
  readonly #writer: DiskWriter;
  readonly #inbox: Input[] = [];
  readonly #requests: Requests;
  readonly #bounds: Bounds;
  /** Cancels each fetch that is under way. */
  readonly #fetches = new Map<Token, () => void>();
  #isBusy = false;
  /** Whether the core claimed after its last step that it has everything. */
  #wasComplete = false;
  #timer = 0;
  /** After this many more effects the process dies, in the middle of a step. */
  #effectsLeft = Infinity;
  state: "running" | "paused" | "ended" = "running";
  isLeaving = false;
  /** Why the core stopped itself, if it did. */
  endedAs: StopReason | undefined;
  /** When it was last paused, resumed, slowed down or sped up. */
  disturbedAt = -Infinity;
  /** Present while it gets little CPU time. */
  #slowness: Slowness | undefined;
  /** When all messages that have come so far are read. */
  #readAt = -Infinity;
  /** The inputs that wait until messages are read, in their order. */
  readonly #unread = new Set<Input>();
  /** Ends the current wait for CPU time. */
  #run: (() => void) | undefined;

  constructor(options: ProcessOptions) {
    const { world, server, random, previous } = options;
    this.#options = options;
    this.address = server.address;
    this.router = server.router;
    this.previous = previous;
    this.id = server.disk.id;
    this.boot = random.hex(16);
    this.startedAt = world.now;
    const { disk } = server;
    const stored = disk.load();
    this.remembered = stored.members;
    const nodeOptions: NodeOptions = {
      id: this.id,
      address: this.address,
      stored: sealed({ ...stored, members: [...stored.members] }),
      files: disk.digest,
      boot: this.boot,
      sha256,
      minCopies: world.minCopies,
      ...(previous !== undefined && { previous }),
    };
    this.#bounds = new Bounds(world, server.name);
    this.#host = this.#createHost();
    this.#requests = new Requests(world, { server, process: this });
    this.#writer = new DiskWriter({
      world,
      server,
      random,
      log: (text) => this.#log(text),
      onFailure: () => {
        world.statistics.countSituation("a server stops as its disk fails");
        this.#end({ flushes: random.chance(0.5) });
      },
    });
    this.#core = this.#guard(() => world.createCore(nodeOptions));
    const { due, privateDue, known } = this.#core;
    this.#overlay = due && privateDue && known && new DueOverlay(disk.compared, { due, privateDue, known });
  }

  /** Every member that the core knows, in the order of the circle from this server on. */
  get members(): readonly Member[] {
    return this.#guard(() => this.#core.members);
  }

  /** The members that are live in its list. */
  get liveIds(): ReadonlySet<MemberId> {
    return new Set(this.members.filter(isLive).map(({ id }) => id));
  }

  /** Whether it runs, and its own list says that it is alive. */
  get isAlive(): boolean {
    return this.state === "running" && !this.isLeaving &&
      this.members.some((member) => member.id === this.id && member.status === "alive");
  }

  /** Whether its own list says that it is dead. Then it is behind the others, and `closed_port.ts` checks its answers. */
  get isCutOff(): boolean {
    return this.members.some((member) => member.id === this.id && !isLive(member) && member.status !== "left");
  }

  /** Whether it runs, and answers for the first files without a search. */
  get hasFirstFiles(): boolean {
    return this.#knowsNewest(this.#options.world.firstPaths[0] ?? "");
  }

  /** Whether it runs, and answers for a file without a search. */
  isAliveFor(name: string): boolean {
    return this.isAlive || this.#knowsNewest(name);
  }

  #knowsNewest(name: string): boolean {
    const { world, clock } = this.#options;
    return this.state === "running" && !this.isLeaving &&
      this.#core.knowsNewestAt?.(name, clock.now(world.now)) === true && !this.isCutOff;
  }

  get hasDueRecords(): boolean {
    return this.#core.due?.isEmpty === false;
  }

  /** The due record of a name that counts. Of a first file, only a confirmed one. */
  findDue(name: string): FileRecord | undefined {
    const { due, known } = this.#core;
    return due?.has(name) ? due.newestConfirmed(name, undefined) : known?.newest(name, undefined);
  }

  /** Whether it has a record, or a newer one of that name, as a due record. */
  hasDue({ name, stamp }: Pick<FileRecord, "name" | "stamp">): boolean {
    const { known } = this.#core;
    return (this.findDue(name)?.stamp ?? "") >= stamp || known?.isUnconfirmed(name, stamp) === true;
  }

  /** Whether the core claims that each file of a member which it counts as lacking is due. */
  knowsNamesAt(id: MemberId): boolean {
    return this.#core.knowsNamesAt?.(id) === true;
  }

  /** The core's own report of what it may lack. */
  get completeness(): CompletenessReport | undefined {
    const { world, clock } = this.#options;
    return this.#guard(() => this.#core.completenessAt?.(clock.now(world.now)));
  }

  /** Whether a client waits for a write. */
  get hasWriteInFlight(): boolean {
    return this.#requests.areWriting;
  }

  /** Whether a client waits for a write to a file that was requested at that time or earlier. */
  isWriting(item: string, at: number): boolean {
    return this.#requests.isWriting(item, at);
  }

  start(): void {
    this.#options.world.network.listen(this);
    this.#enqueue({ type: "start" });
    this.chooseFirstFiles();
  }

  /** Names the first files to the core, if the world has some. */
  chooseFirstFiles(): void {
    const { firstPaths: places } = this.#options.world;
    if (places.length > 0) this.#enqueue({ type: "first", places, isNew: this.remembered.length === 0 });
  }

  handleMessage(link: Link, message: MemberMessage, address?: Address): void {
    const { world } = this.#options;
    if (this.#slowness !== undefined) {
      const { waitMs, readingTurns, random } = this.#slowness;
      const readMs = Math.min(readingMsMax, readingTurns * waitMs);
      this.#readAt = Math.max(this.#readAt, world.now + random.integer(readMs));
    }
    this.#afterReading({ type: "message", link, message, ...(address === undefined ? {} : { address }) });
  }

  handleUnreachable(address: Address, reason: "refused" | "closed"): void {
    this.#afterReading({ type: "unreachable", address, reason });
  }

  /** Handles a client's request; `onAnswer` is called at most once, with `closed` if the process ends first. */
  ask(ask: FileRequest, onAnswer: (answer: FileAnswer | "closed") => void): void {
    const { world, server } = this.#options;
    const knew = {
      stamp: server.disk.look(ask.item)?.stamp,
      dueStamp: this.findDue(ask.item)?.stamp,
      live: this.liveIds,
      clockError: server.wall.error(world.now),
    };
    const request = this.#requests.add({ ask, askedAt: world.now, knew, onAnswer });
    // Gives each write an origin of its own, as real servers do.
    const more = JSON.stringify({ what: `${ask.type} ${request}`, by: server.name });
    this.#enqueue({ type: "request", request, ask: ask.type === "GET" ? ask : { ...ask, more } });
  }

  /** Handles a client's FORGET: a member will not return. */
  forget(member: MemberId): void {
    this.#enqueue({ type: "forget", member });
  }

  /** Handles a client's GC, which drops tombstones. */
  collect(): void {
    this.#enqueue({ type: "collect", request: this.#requests.name() });
  }

  /** Reports damaged files to the core, as a scrub does. */
  scrub(): void {
    const { disk } = this.#options.server;
    const names = [...disk.damaged];
    if (names.length === 0 || this.state !== "running") return;
    this.#log(`finds ${names.length} damaged`);
    this.#enqueue({ type: "damaged", request: this.#requests.name(), names, files: disk.digest });
  }

  /** Asks the core to leave the ring; the process ends at the effect `stop`. */
  leave(): void {
    if (this.isLeaving) return;
    this.isLeaving = true;
    this.#enqueue({ type: "leave" });
  }

  pause(): void {
    if (this.state !== "running") return;
    this.state = "paused";
    this.disturbedAt = this.#options.world.now;
    this.#log("is paused");
  }

  /** Continues after `pause`, or after the machine was suspended for so many milliseconds. */
  resume({ suspendedMs = 0 } = {}): void {
    if (this.state !== "paused") return;
    this.#options.clock.standStill(suspendedMs);
    this.state = "running";
    this.disturbedAt = this.#options.world.now;
    this.#log(`resumes, with ${this.#inbox.length} inputs waiting`);
    if (!this.#isBusy) this.#drain();
  }

  /** Whether it gets little CPU time. */
  get isSlow(): boolean {
    return this.#slowness !== undefined;
  }

  /** Gives the process little CPU time from now on; or enough of it, if `slowness` is absent. */
  slowDown(slowness?: Slowness): void {
    if (this.#slowness === slowness || this.state === "ended") return;
    this.#slowness = slowness;
    this.disturbedAt = this.#options.world.now;
    this.#log(
      slowness === undefined
        ? `is quick again, with ${this.#inbox.length} inputs waiting`
        : `is slow: waits for ${slowness.waitMs} ms before each ${slowness.inputsMax} inputs`,
    );
    // The waits so far belong to the CPU time that it had before: it runs at once, and reads the waiting messages.
    this.#readAt = -Infinity;
    this.#run?.();
    for (const input of this.#unread) this.#read(input);
  }

  /** Kills the process (SIGKILL), at once or after so many more effects. */
  kill(effectsLeft = 0): void {
    if (effectsLeft > 0) this.#effectsLeft = effectsLeft;
    else this.#die();
  }

  #die(): void {
    const { random } = this.#options;
    if (this.state === "ended") return;
    this.#log("is killed");
    this.#writer.kill();
    this.#end({ flushes: random.chance(0.5) });
  }

  #end({ flushes }: { flushes: boolean }): void {
    const { world, server } = this.#options;
    this.state = "ended";
    this.#writer.close();
    world.network.hangUp(this, { flushes });
    world.checks.onEnd(server, this);
    this.#requests.close();
  }

  /** Adds an input when all messages that have come before it are read and decrypted, or after `mostMs`. */
  #afterReading(input: Input, mostMs = Infinity): void {
    const { world } = this.#options;
    const leftMs = Math.min(mostMs, this.#readAt - world.now);
    if (leftMs <= 0) return this.#enqueue(input);
    this.#unread.add(input);
    world.schedule(leftMs, () => this.#read(input));
  }

  #read(input: Input): void {
    if (this.#unread.delete(input)) this.#enqueue(input);
  }

  #enqueue(input: Input): void {
    if (this.state === "ended") return;
    if (this.#inbox.length >= inboxMax) fail("bounded", `${this.#options.server.name} has ${inboxMax} inputs waiting`);
    const index = input.type === "request" && this.#slowness !== undefined
      ? this.#slowness.random.integer(this.#inbox.length + 1)
      : this.#inbox.length;
    this.#inbox.splice(index, 0, input);
    if (this.state === "running" && !this.#isBusy) this.#drain();
  }

  /** Handles the waiting inputs: all of them now, or some of them later if the process gets little CPU time. */
  #drain(): void {
    this.#isBusy = true;
    if (this.#slowness === undefined) this.#handleInputs(Infinity);
    const slowness = this.#slowness;
    if (this.state !== "running" || slowness === undefined || this.#inbox.length === 0) {
      this.#isBusy = false;
      return;
    }
    const { waitMs, inputsMax, random } = slowness;
    const times = random.chance(longWaitChance) ? longWaitTimes : 1;
    const run = this.#run = () => {
      if (this.#run !== run) return;
      this.#run = undefined;
      this.#handleInputs(random.between(1, inputsMax));
      this.#drain();
    };
    this.#options.world.schedule(times * random.integer(2 * waitMs), run);
  }

  #handleInputs(most: number): void {
    for (let count = 0; count < most && this.state === "running"; count++) {
      const input = this.#inbox.shift();
      if (input === undefined) break;
      this.#step(input);
    }
  }

  #step(input: Input): void {
    const { world, server, clock, random } = this.#options;
    this.#bounds.countStep();
    if ("token" in input && input.type !== "moving") this.#bounds.countAnswer();
    world.checks.onInput(server, input);
    this.#log(() => `< ${world.trace.input(input)}`);
    const before = world.firstPaths.length > 0 && { hasFirstFiles: this.hasFirstFiles, members: this.members };
    const effects = sealed(this.#guard(() => this.#core.step(input, clock.now(world.now))));
    this.#bounds.countEffects(effects);
    for (const effect of effects) {
      if (this.#effectsLeft-- <= 0) {
        world.statistics.countSituation("a server dies in the middle of a step");
        return this.#die();
      }
      perform(effect, this.#host);
      if (this.state === "ended") return;
    }
    const isComplete = this.completeness?.isComplete === true;
    if (isComplete && !this.#wasComplete) world.checks.history.handleComplete(server);
    this.#wasComplete = isComplete;
    if (before) world.checks.firstFiles.handleStep(server, { input, effects, before });
    if (before) world.checks.heard.handleStep(server, { input, effects });
    if (world.privateNames.length > 0) world.checks.named.handleStep(server, { input, effects });
    if (random.chance(spuriousWakeChance)) {
      world.schedule(random.between(1, 100), () => this.#enqueue({ type: "wake" }));
    }
  }

  #createHost(): Host {
    const { world, server } = this.#options;
    return {
      handle: (input) => this.#enqueue(input),
      save: (ring) => this.#save(ring),
      log: (due) => {
        this.#log(() => `log ${due.entries.map(({ name }) => `"${name}"`).join(" ")}`);
        server.disk.log(due);
      },
      write: (write, then) => {
        world.checks.onWrite(server, write);
        this.#writer.write(write, (result) => {
          const names = write.record.name === changeName ? this.#core.privateDue?.names ?? [] : [];
          if (names.length > 0) this.#enqueue({ type: "reviewDue", names });
          then(result);
        });
      },
      look: (item) => {
        world.checks.coverage.handleLook(server, item);
        return server.disk.look(item);
      },
      check: (what, then) => {
        const { disk } = server;
        if (what.refused !== undefined) return then(readRefused(disk, what.refused));
        this.#writer.afterWrites(() => then(checkList(disk, { ...what, due: this.#core.known })));
      },
      digests: () => server.disk.digests,
      pageDigests: (range) => server.disk.pageDigests(range, this.#overlay?.listed),
      countFiles: () => ({ fileCount: server.disk.fileCount }),
      compare: (range) => server.disk.compare(range, this.#overlay?.listed),
      collect: (range) => this.#collect(range),
      fetch: (wanted, then, onMoving) => {
        const end = (result: ResultOf<"fetched">) => this.#fetches.delete(wanted.token) && then(result);
        this.#fetches.set(wanted.token, () => end({ ok: false }));
        const delayMs = world.fetchDelayMs?.() ?? 0;
        if (delayMs <= 0) return this.#fetch(wanted, end, onMoving);
        world.schedule(delayMs, () => this.state !== "ended" && this.#fetch(wanted, end, onMoving));
      },
      cancel: (fetch) => this.#fetches.get(fetch)?.(),
      send: (address, message) => {
        this.#log(() => `> ${address} ${world.trace.message(message)}`);
        world.checks.onSend(server, message);
        world.network.send(this, address, message);
      },
      reply: (link, message) => {
        this.#log(() => `> link ${link} ${world.trace.message(message)}`);
        world.checks.onSend(server, message);
        world.network.reply(this, link, message);
      },
      answer: (answer) => this.#answer(answer),
      endRecovery: (_, lost) => this.#endRecovery(lost),
      setTimer: (at) => this.#setTimer(at),
      showCircle: (members) => this.#log(() => `circle [${world.trace.list(members)}]`),
      countRefusal: () => {},
      note: ({ text }) => this.#log(`note: ${text}`),
      stop: ({ reason, text }) => {
        this.#log(`stops, ${reason}: ${text}`);
        world.checks.onStop(server, reason);
        this.endedAs = reason;
        this.#end({ flushes: true });
      },
    };
  }

  #save({ incarnation, members, stampCeiling, completeness, due }: SavedRing): void {
    const { world } = this.#options;
    this.#log(() => `save ${incarnation} [${world.trace.list(members)}]`);
    this.#writer.save({
      incarnation,
      members,
      stampCeiling,
      ...(completeness && { completeness }),
      ...(due && { due }),
    });
  }

  #fetch(
    wanted: Pick<EffectOf<"fetch">, "record" | "sources" | "upload">,
    then: (result: ResultOf<"fetched">) => void,
    onMoving: () => void,
  ): void {
    const { world, server: { disk } } = this.#options;
    const { record, sources } = wanted;
    if (record.name === changeName) return this.#fetchChange(wanted, then);
    this.#log(() => `fetch "${record.name}" from ${sources.join(" ") || "nobody"}`);
    let movedAt = world.now;
    const onProgress = () => {
      if (world.now < movedAt + movingMs) return;
      movedAt = world.now;
      onMoving();
    };
    fetchBody(world, { wanted, process: this, disk, onMoving: onProgress }, (body) => {
      const isSmall = !hasLargeBody(record);
      world.statistics.countSituation(body ? "a body is fetched" : "no server has a body");
      then({ ok: body !== undefined, ...(body !== undefined && isSmall && { body }) });
    });
  }

  /** Fetches the bodies that a change of many files needs, one after the other. */
  #fetchChange(
    { record, sources }: Pick<EffectOf<"fetch">, "record" | "sources">,
    then: (result: ResultOf<"fetched">) => void,
  ): void {
    const { world, server: { disk } } = this.#options;
    const [next] = missingBodies(disk, record);
    if (next === undefined) return then({ ok: true });
    const staged = { ...record, ...next, name: stagingFolder + next.sha256 };
    fetchBody(world, { wanted: { record: staged, sources }, process: this, disk, onMoving: () => {} }, (body) => {
      if (body === undefined) return then({ ok: false });
      disk.write([{ record: staged, body }]);
      this.#fetchChange({ record, sources }, then);
    });
  }

  #collect(range: Pick<EffectOf<"collect">, "upTo" | "limit">): ResultOf<"collected"> {
    const { world, server } = this.#options;
    const dropped = server.disk.collect(range);
    for (const { name, stamp } of dropped) {
      this.#log(`drops the tombstone of "${name}" ${world.trace.stamp(stamp)}`);
    }
    world.checks.onDropped(server, { upTo: range.upTo, dropped });
    return { dropped: dropped.length, files: server.disk.digest };
  }

  #endRecovery(lost: readonly string[]): void {
    const { world, server: { disk } } = this.#options;
    const recovered = [...disk.damaged].filter((name) => !lost.includes(name));
    for (const name of recovered) {
      const record = disk.look(name);
      // If the record itself is still missing, no other server knew it.
      if (record !== undefined && !record.deleted && !disk.hasBody(record.sha256)) continue;
      disk.damaged.delete(name);
      world.statistics.countSituation("a damaged file is recovered");
    }
  }

  #answer({ request, answer, elsewhere }: EffectOf<"answer">): void {
    const { world } = this.#options;
    if (answer.type === "GC") {
      this.#log(() => `answer GC ${answer.status} ${withAdvice(answer).error ?? answer.dropped}`);
      if (answer.status === 200) world.statistics.countSituation("a GC is answered 200");
      if (answer.status === 409) world.statistics.countSituation("a GC is answered 409");
      return;
    }
    this.#log(() => `answer ${answer.type} "${answer.item}" ${answer.status}`);
    if (elsewhere !== undefined) {
      const isPassedOn = canPassOn(world, this, elsewhere);
      if (isPassedOn) world.statistics.countSituation("a body is sent on from another server");
      this.#requests.end(request, isPassedOn ? answer : { ...answer, status: 503 }, { isPassedOn });
    } else if (this.#requests.isBodyLost(request, answer)) {
      const { item } = answer;
      this.#enqueue({ type: "request", request, ask: { type: "GET", item, bodyLost: true } });
    } else this.#requests.end(request, answer);
  }

  #setTimer(at: number): void {
    const { world, clock, random } = this.#options;
    const timer = ++this.#timer;
    const late = random.between(0, timerLateMsMax);
    world.schedule(Math.max(0, clock.worldTime(at) - world.now) + late, () => {
      if (timer !== this.#timer) return;
      this.#afterReading({ type: "wake" }, wakeTurns * (this.#slowness?.waitMs ?? 0));
    });
  }

  #log(text: string | (() => string)): void {
    const { world, server } = this.#options;
    world.trace.line(world.now, server.name, text);
  }

  /** Runs a function of the core. An error that it throws counts as a failed check. */
  #guard<T>(run: () => T): T {
    try {
      return run();
    } catch (cause) {
      if (cause instanceof SimulationFailure) throw cause;
      const message = `The core of ${this.#options.server.name} threw: ${String(cause)}`;
      throw new SimulationFailure("throws", message, { cause });
    }
  }
}

interface DiskWriterOptions {
  readonly world: World;
  readonly server: Server;
  readonly random: Random;
  readonly log: (text: string) => void;
  /** Called when a sync fails: the process has to end, as the content of the disk is unknown. */
  readonly onFailure: () => void;
}

interface PendingWrite {
  readonly write: RecordWrite;
  readonly then: (result: ResultOf<"written">) => void;
}

/**
 * Writes to the disk of one process. Records that come while the disk syncs share the next sync, and can be read
 * meanwhile. If the process dies or a sync fails, the unsynced records are on the disk or not.
 */
class DiskWriter {
  readonly #options: DiskWriterOptions;
  #waiting: PendingWrite[] = [];
  readonly #whenStored: (() => void)[] = [];
  #syncing: readonly PendingWrite[] = [];
  #outcomes: readonly WriteOutcome[] = [];
  #isOver = false;

  constructor(options: DiskWriterOptions) {
    this.#options = options;
  }

  /** Makes the state of the ring durable before it returns. */
  save(ring: SavedRing): void {
    const { world, server } = this.#options;
    this.#sync(() => {
      server.disk.save(ring);
      world.checks.onSave(server, ring);
    });
  }

  /** Makes a record durable with the next sync. */
  write(write: RecordWrite, then: PendingWrite["then"]): void {
    this.#waiting.push({ write, then });
    this.#begin();
  }

  /** Calls back when all records that have come so far can be read. */
  afterWrites(then: () => void): void {
    if (this.#waiting.length === 0) then();
    else this.#whenStored.push(then);
  }

  /** Ends the writer because the process is killed. */
  kill(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    const { random, server: { disk } } = this.#options;
    if (random.chance(0.5)) disk.sync();
    else disk.lose();
  }

  /** Ends the writer; a process that was not killed syncs first. */
  close(): void {
    this.#isOver = true;
    this.#options.server.disk.sync();
  }

  #begin(): void {
    const { world, random } = this.#options;
    if (this.#syncing.length > 0 || this.#waiting.length === 0) return;
    this.#syncing = this.#waiting;
    this.#waiting = [];
    this.#outcomes = this.#store(this.#syncing.map(({ write }) => write));
    world.schedule(random.between(1, world.syncMsMax), () => this.#finish());
    for (const then of this.#whenStored.splice(0)) then();
  }

  #finish(): void {
    const { disk } = this.#options.server;
    if (this.#isOver) return;
    const [writes, outcomes] = [this.#syncing, this.#outcomes];
    this.#syncing = [];
    this.#sync(() => disk.sync());
    if (this.#isOver) return;
    const files = disk.digest;
    writes.forEach(({ then }, index) => {
      const outcome = outcomes[index];
      if (outcome !== undefined) then({ outcome, files });
    });
    this.#begin();
  }

  /** Runs a function that makes something durable, unless the disk fails. */
  #sync(persist: () => void): void {
    const { server: { disk }, random, log, onFailure } = this.#options;
    if (!disk.failsNextSync) return persist();
    disk.failsNextSync = false;
    this.#isOver = true;
    log("its disk fails");
    if (random.chance(0.5)) persist();
    else disk.lose();
    onFailure();
  }

  #store(writes: readonly RecordWrite[]): readonly WriteOutcome[] {
    const { world, server, log } = this.#options;
    const prepared = writes.map((write) => {
      const listed = write.record.name === changeName ? listedRecords(server.disk, write.record) : undefined;
      return listed === undefined ? write : { ...write, listed };
    });
    const hadBodies = writes.map(({ record }) => server.disk.hasBody(record.sha256));
    const outcomes = sealed(server.disk.write(prepared));
    writes.forEach((write, index) => {
      const { record } = write;
      const outcome = outcomes[index];
      if (outcome === undefined) return;
      log(`wrote "${record.name}" ${world.trace.stamp(record.stamp)}: ${outcome.outcome}`);
      world.checks.onWritten(server, { write, outcome, hadBody: hadBodies[index] === true });
    });
    return outcomes;
  }
}

/** A client's request that is not answered yet. */
interface PendingRequest {
  readonly ask: FileRequest;
  readonly askedAt: number;
  readonly knew: Knowledge;
  /** Called at most once, with `closed` if the process ends first. */
  readonly onAnswer: (answer: FileAnswer | "closed") => void;
}

/** The clients' requests that one process has not answered yet. */
class Requests {
  readonly #world: World;
  readonly #server: Server;
  readonly #process: Process;
  readonly #pending = new Map<RequestId, PendingRequest>();
  /** Requests that the core got a second time, because a body was missing. */
  readonly #askedAgain = new Set<RequestId>();
  #last: RequestId = 0;

  constructor(world: World, { server, process }: { server: Server; process: Process }) {
    this.#world = world;
    this.#server = server;
    this.#process = process;
  }

  get areWriting(): boolean {
    return [...this.#pending.values()].some(({ ask }) => ask.type !== "GET");
  }

  isWriting(item: string, at: number): boolean {
    return [...this.#pending.values()].some(({ ask, askedAt }) =>
      ask.type !== "GET" && ask.item === item && askedAt <= at
    );
  }

  /** Returns a number that no other request has. */
  name(): RequestId {
    return ++this.#last;
  }

  /** Stores a request until it is answered, and returns its number. */
  add(pending: PendingRequest): RequestId {
    const request = this.name();
    this.#pending.set(request, pending);
    return request;
  }

  /** Whether an answer names a body that the disk does not have: then the core gets the request again, once. */
  isBodyLost(request: RequestId, { type, status, sha256 }: FileAnswer): boolean {
    const isLost = type === "GET" && status === 200 && !this.#askedAgain.has(request) &&
      !this.#server.disk.hasBody(sha256 ?? "");
    if (!isLost) return false;
    this.#askedAgain.add(request);
    this.#world.statistics.countSituation("a body is missing on the disk");
    return true;
  }

  /** Answers a request; the body may come from another server. */
  end(request: RequestId, answer: FileAnswer, { isPassedOn = false } = {}): void {
    const pending = this.#pending.get(request);
    if (pending === undefined) {
      fail("answers", `${this.#server.name} answered request ${request}, which is unknown or answered already`);
    }
    this.#pending.delete(request);
    const { onAnswer, ...asked } = pending;
    const process = this.#process;
    this.#world.checks.onAnswer(this.#server, { ...asked, answer, isPassedOn, process });
    onAnswer(answer);
  }

  /** Closes all connections to clients. */
  close(): void {
    for (const { onAnswer } of this.#pending.values()) onAnswer("closed");
    this.#pending.clear();
  }
}
