/**
 * A firewall closes the port of one server while visitors ask it. The server can still connect to the others, which
 * restart or die meanwhile. It may restart itself, too.
 *
 * The check `unreached` applies if there is no other fault:
 *
 * - The server answers with each write that a running server has had for some seconds, or with an error.
 * - It answers at once, and without an error, except just after a step.
 */
import type { FileAnswer } from "../protocol/requests.ts";
import { fail } from "./failure.ts";
import type { Firewall } from "./network/network.ts";
import type { Random } from "./random.ts";
import { goodQuality, type Scenario } from "./scenario.ts";
import type { Server } from "./server.ts";
import type { World } from "./world.ts";

/** When the port is closed, when the first further step follows, and the time between two steps, in milliseconds. */
const closedAt = 8_000;
const firstStepAt = 32_000;
const stepMs = 11_000;
const stepsMax = 3;
/** How long a server that is restarted stays down at most, in milliseconds. */
const downMsMax = 8_000;
/** The time between two visits, and how long an answer may take, in milliseconds. */
const visitMs = 500;
const answerMsMax = 1_000;
/** For how long visits may fail while the server is not cut off yet, and after any other step, in milliseconds. */
const cutOffMsMax = 22_000;
const recoveryMsMax = 1_000;
/** How far the server may be behind, and how long it may take to find a server that returns, in milliseconds. */
const lagMsMax = 3_000;
const findingMsMax = 8_000;
/** The slowest message, and the slowest sync of a disk, with which these times hold, in milliseconds. */
const delayMsMax = 20;
const syncMsMax = 12;

/** Makes a scenario longer. In most of them, the closed port is the only fault. */
export function forClosedPort(drawn: Scenario, random: Random): Scenario {
  const until = firstStepAt + stepMs * random.between(1, stepsMax);
  const servers = random.between(2, 3);
  if (random.chance(0.3)) return { ...drawn, servers, until };
  const quality = { ...goodQuality, delayMsMax: random.between(1, delayMsMax) };
  return { ...drawn, servers, until, quality, forming: "sequence", syncMsMax, minCopies: 1, faults: [] };
}

/** The closed port of one world. The end of all faults opens it. */
export class ClosedPort {
  readonly #world: World;
  readonly #random: Random;
  readonly #until: number;
  readonly #isChecked: boolean;
  /** Visits may fail until this time. */
  #graceUntil = Infinity;

  constructor(world: World, { until, faults, quality }: Scenario) {
    this.#world = world;
    this.#random = world.random.fork("closed port");
    this.#until = until;
    const isQuick = quality.delayMsMax <= delayMsMax && quality.slowChance === 0 && world.syncMsMax <= syncMsMax;
    this.#isChecked = faults.length === 0 && isQuick && world.network.wasReliable;
  }

  plan(): void {
    this.#world.schedule(closedAt, () => {
      const server = this.#random.pick(this.#world.established);
      if (server === undefined) return;
      this.#close(server);
      this.#visit(server);
      for (let at = firstStepAt; at + stepMs <= this.#until; at += stepMs) {
        this.#world.schedule(at - closedAt, () => this.#stopOne(server));
      }
    });
  }

  #close(server: Server): void {
    const world = this.#world;
    const firewall = this.#random.pick<Firewall>(["drops", "rejects"]) ?? "drops";
    world.trace.line(world.now, "!", `a firewall ${firewall} the connections to ${server.name}`);
    world.statistics.countFault("closed port");
    world.disturb({ stalls: true });
    world.network.closePort(server.address, firewall);
    this.#graceUntil = world.now + cutOffMsMax;
  }

  /** Kills a server, and mostly starts it again. */
  #stopOne(closed: Server): void {
    const [world, random] = [this.#world, this.#random];
    const server = random.pick(world.servers.filter(({ running }) => (running?.members.length ?? 0) > 0));
    if (server === undefined) return;
    const needsDeath = server === closed && server.process?.isCutOff !== true;
    world.disturb({ harms: true });
    server.process?.kill();
    this.#allowErrors(recoveryMsMax);
    if (server !== closed && random.chance(0.3)) return;
    world.schedule(random.between(1, downMsMax), () => {
      if (server.isUp) return;
      server.start({ address: server.address });
      this.#allowErrors(needsDeath ? cutOffMsMax : recoveryMsMax);
    });
  }

  #allowErrors(ms: number): void {
    this.#graceUntil = Math.max(this.#graceUntil, this.#world.now + ms);
  }

  #visit(server: Server): void {
    const world = this.#world;
    const [item = "", askedAt] = [this.#random.pick(world.items), world.now];
    if (askedAt + answerMsMax >= this.#until) return;
    world.schedule(visitMs, () => this.#visit(server));
    const owed = this.#findOwed(server, item);
    server.running?.ask({ type: "GET", item }, (answer) => {
      if (answer !== "closed" && this.#isChecked) this.#assertAnswer(server, { answer, askedAt, owed });
    });
  }

  /** The servers that have run for long enough to be found. */
  get #sources(): readonly Server[] {
    const { now, servers } = this.#world;
    return servers.filter(({ running }) => running !== undefined && running.startedAt < now - findingMsMax);
  }

  /** The stamp of the newest write to a name that the server has had time to fetch; empty if there is none. */
  #findOwed(closed: Server, item: string): string {
    const { checks: { history }, now } = this.#world;
    const sources = this.#sources;
    return history.acknowledged.filter(({ record, at, holders }) =>
      record.name === item && at < now - lagMsMax &&
      sources.some((source) => source !== closed && holders.includes(source.disk))
    ).reduce((newest, { record: { stamp } }) => stamp > newest ? stamp : newest, "");
  }

  #assertAnswer(
    { name, process }: Server,
    { answer: { item, status, stamp = "" }, askedAt, owed }: { answer: FileAnswer; askedAt: number; owed: string },
  ): void {
    const { checks: { history }, now, statistics } = this.#world;
    const isAnswered = status === 200 || status === 404;
    if (isAnswered && (status === 200 ? stamp < owed : history.lastDeletionOf(item) < owed)) {
      fail(
        "unreached",
        `${name} answered GET "${item}" with ${status} ${stamp}, although it could have fetched ${owed}`,
      );
    }
    const due = process?.findDue(item);
    const isLost = due !== undefined && !this.#sources.some(({ disk }) => disk.hasBody(due.sha256));
    if (askedAt < this.#graceUntil || isLost) return;
    if (!isAnswered || now - askedAt > answerMsMax) {
      fail(
        "unreached",
        `${name} answered GET "${item}" with ${status} after ${now - askedAt} ms, as its port is closed`,
      );
    }
    if (process?.isCutOff) statistics.countSituation("a server with a closed port answers a visitor");
  }
}
