/**
 * Simulated clients that use conditional writes: contenders replace exactly the version of a file that they have read,
 * and lockers take a lock and move a file.
 *
 * A contender gets a file from one server, and replaces exactly that version at another one. Several contenders
 * change the same few files.
 *
 * A locker takes a lock as WebDAV does (`lib/features/webdav/locks.ts`). The lock is a file that is created, or
 * replaces an expired lock; its date is the end of the lock. To move a file, the locker puts it into the other
 * folder, and then deletes it in the first one. If there are two files, an earlier move was interrupted: the
 * locker deletes the older one.
 */
import type { FileAnswer, Replaceable } from "../protocol/requests.ts";
import type { FileRecord } from "../ring/file_record.ts";
import type { FileRequest } from "../ring/step.ts";
import { fileOf } from "./disk.ts";
import type { Random } from "./random.ts";
import type { Scenario } from "./scenario.ts";
import type { Server } from "./server.ts";
import type { World } from "./world.ts";

/** How long a client waits for an answer, in milliseconds. */
const patienceMs = 60_000;

/** A client that sends requests. */
export interface Asker {
  readonly name: string;
  readonly random: Random;
}

/** An answer, and whether the guarantees applied when it was given. */
export interface Heard {
  readonly answer: FileAnswer;
  readonly isPromised: boolean;
}

/**
 * Sends a request to a server, or to any that is up; `then` is called once, with nothing if there was no answer.
 */
export function askAny(
  world: World,
  { name, random }: Asker,
  { ask, then, ...at }: {
    readonly ask: FileRequest;
    readonly then: (heard: Heard | undefined) => void;
    readonly server?: Server | undefined;
  },
): void {
  const server = "server" in at ? at.server : random.pick(world.upServers);
  const process = server?.process;
  let isOver = false;
  const end = (heard?: Heard) => {
    if (isOver) return;
    isOver = true;
    world.trace.line(world.now, name, `hears ${heard?.answer.status ?? "nothing"}`);
    then(heard);
  };
  const replaces = "replaces" in ask ? `, for "${world.trace.stamp(ask.replaces ?? "")}"` : "";
  world.trace.line(world.now, name, `asks ${server?.name}: ${ask.type} "${ask.item}"${replaces}`);
  world.schedule(world.network.delayMs(), () => {
    if (process === undefined || process.state === "ended" || process.isLeaving) return end();
    process.ask(ask, (answer) => {
      const { conditions } = world.checks;
      const isPromised = ask.type === "GET" ? conditions.isPromisedToFind(process) : conditions.isPromised(process);
      const heard = typeof answer === "string" ? undefined : { answer, isPromised };
      world.schedule(world.network.delayMs(), () => end(heard));
    });
  });
  world.schedule(patienceMs, () => end());
}

/** How many clients contend, and for how many files. */
const contendersMin = 2;
const contendersMax = 5;
const itemsMax = 2;
/** The longest pause between two changes, in milliseconds, and how often there is none. */
const thinkMsMax = 400;
const hasteChance = 0.7;
const deleteChance = 0.15;
const majorityChance = 0.6;

/** The names of contested files begin with this. */
const contested = "contest-";

/** Whether clients contend for a file. */
export function isContested(item: string): boolean {
  return item.startsWith(contested);
}

/**
 * The content type of files that have lost against another change: clients add them as the version before that one, as
 * `ring mirror` does.
 */
const loserType = "text/loser";
const loserChance = 0.3;

/** Whether a write only adds an older version. */
export function isLoser({ contentType }: Pick<FileRecord, "contentType">): boolean {
  return contentType === loserType;
}

/** The contested files, and the rule that applies to them. */
export interface Contest {
  readonly items: readonly string[];
  /** Often a write needs more than half of the servers: then conditions hold in a partition, too. */
  readonly rule: Pick<Scenario, "minCopies">;
}

/** Draws the contested files. */
export function drawContest(random: Random, { servers }: Scenario): Contest {
  const count = random.between(1, itemsMax);
  const items = Array.from({ length: count }, (_, item) => `${contested}${item}.html`);
  const minCopies = random.chance(majorityChance) ? Math.floor(servers / 2) + 1 : 1;
  return { items, rule: { minCopies } };
}

/** Starts clients that contend for files until a certain time. */
export function startContest(
  world: World,
  { items, until, hasLosers }: { items: readonly string[]; until: number; hasLosers: boolean },
): void {
  const random = world.random.fork("contest");
  const count = random.between(contendersMin, contendersMax);
  for (let index = 1; index <= count; index++) {
    const name = `w${index}`;
    new Contender(world, { name, random: random.fork(name), items, until, hasLosers }).start();
  }
}

interface ContenderOptions extends Asker {
  readonly items: readonly string[];
  readonly until: number;
  /** Whether the client also adds older versions. */
  readonly hasLosers: boolean;
}

class Contender {
  readonly #world: World;
  readonly #options: ContenderOptions;
  #bodies = 0;

  constructor(world: World, options: ContenderOptions) {
    this.#world = world;
    this.#options = options;
  }

  /** Changes one file after another until its time is over. */
  start(): void {
    const { random, items, until } = this.#options;
    const think = random.chance(hasteChance) ? 0 : random.integer(thinkMsMax);
    this.#world.schedule(think, () => {
      if (this.#world.now >= until) return;
      const item = random.pick(items) ?? "";
      this.#ask({ type: "GET", item }, (answer) => {
        if (answer?.status !== 200 && answer?.status !== 404) return this.start();
        const ask = this.#change(item, answer.status === 200 ? answer.stamp ?? "" : "");
        this.#ask(ask, () => this.start());
      });
    });
  }

  #change(item: string, replaces: Replaceable): FileRequest {
    const { random, name, hasLosers } = this.#options;
    if (replaces !== "" && random.chance(deleteChance)) return { type: "DELETE", item, replaces };
    const file = { ...fileOf(`${name} ${++this.#bodies}`), contentType: "text/plain" };
    if (hasLosers && replaces !== "" && random.chance(loserChance)) {
      return { type: "PUT", item, ...file, contentType: loserType, before: replaces };
    }
    return { type: "PUT", item, replaces, ...file };
  }

  /** Sends a request to any server; `then` is called once, without an answer if there was none. */
  #ask(ask: FileRequest, then: (answer: FileAnswer | undefined) => void): void {
    askAny(this.#world, this.#options, { ask, then: (heard) => then(heard?.answer) });
  }
}

/** How many clients want the lock. */
const lockersMin = 2;
const lockersMax = 4;
/** How long a lock is valid, and the longest pause between two attempts to take it, in milliseconds. */
const lockMs = 6_000;
const waitMsMax = 300;

/** The lock, and the two paths of the file that is moved. They count as contested files. */
const lockItems = { lock: "contest-lock", from: "contest-a/file", to: "contest-b/file" };

/** Whether a file belongs to the locked ones. */
export function isLockItem(item: string): boolean {
  return Object.values(lockItems).includes(item);
}

/** Starts clients that take the lock and move the file until a certain time. */
export function startLocks(world: World, { until }: { until: number }): void {
  const random = world.random.fork("locks");
  const count = random.between(lockersMin, lockersMax);
  for (let index = 1; index <= count; index++) {
    const name = `l${index}`;
    new Locker(world, { name, random: random.fork(name) }, until).start();
  }
}

/** A lock that this client holds. */
interface Held {
  readonly stamp: Replaceable;
  readonly until: number;
}

class Locker {
  readonly #world: World;
  readonly #asker: Asker;
  /** When it stops, in virtual milliseconds. */
  readonly #until: number;

  constructor(world: World, asker: Asker, until: number) {
    this.#world = world;
    this.#asker = asker;
    this.#until = until;
  }

  /** Checks again and again whether the lock is free. */
  start(): void {
    const world = this.#world;
    world.schedule(this.#asker.random.integer(waitMsMax), () => {
      if (world.now >= this.#until) return;
      this.#get(lockItems.lock, ({ answer }) => {
        const { status, stamp = "", modified = 0 } = answer;
        if (status !== 404 && modified > world.now) return this.start();
        this.#take(status === 404 ? "" : stamp);
      });
    });
  }

  #take(replaces: Replaceable): void {
    const world = this.#world;
    const until = world.now + lockMs;
    this.#put(lockItems.lock, { replaces, text: this.#asker.name, modified: until }, (heard) => {
      if (world.now >= until) return this.start();
      world.checks.locks.take(this.#asker.name, { until, isPromised: heard.isPromised });
      this.#move({ stamp: heard.answer.stamp ?? "", until });
    });
  }

  /** Moves the file to the other folder; the first client creates it. */
  #move(held: Held): void {
    const { from, to } = lockItems;
    this.#get(from, (atFrom) => {
      this.#get(to, (atTo) => {
        const [a, b] = [atFrom.answer, atTo.answer];
        if (this.#world.now >= held.until) return this.start();
        const isPromised = atFrom.isPromised && atTo.isPromised;
        this.#world.checks.locks.find({ isThere: a.status === 200 || b.status === 200, isPromised });
        if (a.status === 200 && b.status === 200) {
          // The older file is at the old path, even if another client was interrupted while it moved the file.
          const isFromOlder = (a.stamp ?? "") < (b.stamp ?? "");
          return isFromOlder ? this.#remove(from, a, held) : this.#remove(to, b, held);
        }
        const [source, target, answer] = b.status === 200 ? [to, from, b] : [from, to, a];
        this.#put(target, { replaces: "", text: "file" }, (heard) => {
          this.#world.checks.locks.make(heard.isPromised);
          if (answer.status === 200) this.#remove(source, answer, held);
          else this.#release(held);
        });
      });
    });
  }

  #remove(item: string, { stamp = "" }: FileAnswer, held: Held): void {
    this.#ask({ type: "DELETE", item, replaces: stamp }, () => this.#release(held));
  }

  #release({ stamp }: Held): void {
    this.#world.checks.locks.release(this.#asker.name);
    this.#ask({ type: "DELETE", item: lockItems.lock, replaces: stamp }, () => this.start());
  }

  /** Gets a file: continues if it is known whether there is one, and otherwise begins again. */
  #get(item: string, then: (heard: Heard) => void): void {
    this.#ask({ type: "GET", item }, (heard) => {
      if (heard?.answer.status === 200 || heard?.answer.status === 404) return then(heard);
      this.#giveUp();
    });
  }

  /** Puts a file: continues if that was done, and otherwise begins again. */
  #put(
    item: string,
    { text, ...more }: { replaces: Replaceable; text: string; modified?: number },
    then: (heard: Heard) => void,
  ): void {
    this.#ask({ type: "PUT", item, ...fileOf(text), contentType: "text/plain", ...more }, (heard) => {
      if (heard !== undefined && heard.answer.status < 300) return then(heard);
      this.#giveUp();
    });
  }

  /** Gives up; the lock expires by itself. */
  #giveUp(): void {
    this.#world.checks.locks.release(this.#asker.name);
    this.start();
  }

  #ask(ask: FileRequest, then: (heard: Heard | undefined) => void): void {
    askAny(this.#world, this.#asker, { ask, then });
  }
}
