/**
 * The model of the status and of `--notify`. It compares them with the truth: the troubles that a history has caused,
 * and the files that the stores lack.
 *
 * 1. At every moment, no server claims more than is true: that all is well, that a server has every file, or a number
 *    of copies.
 * 2. After a short time, the status has every trouble, and no other problem.
 * 3. A trouble that has lasted was sent, if any webhook accepts it. Nothing excuses silence. It is sent again only if
 *    it is worse, or if its first message may not be noted. No other alarm is sent.
 * 4. An all-clear follows an alarm, and only if its trouble is over. A server or a backup that works again gets one.
 */
import type { ProblemKind } from "../../lib/protocol/health.ts";
import type { Health, Problem } from "../../lib/protocol/requests.ts";
import { hurry, passTime } from "./clock.ts";
import type { Message } from "./outside.ts";
import type { Ring, Server } from "./servers.ts";

/** Something that is wrong with a ring. */
export interface Trouble {
  /** Describes it, and stays the same while it lasts. */
  readonly text: string;
  /** The kinds of problems that describe it rightly. */
  readonly kinds: readonly ProblemKind[];
  /** The server that a problem has to name; any if absent. */
  readonly server?: Server;
  /** Whether the running servers can know it. If not, they may report it or not. */
  readonly isSure: boolean;
  /** The files that the status has to name. */
  readonly names?: readonly string[];
  /** Whether the owner has dismissed it: then it must not be in the status, if `isSure`. */
  readonly isDismissed?: boolean;
}

/** The state of a ring, as it really is. */
export interface Truth {
  readonly troubles: readonly Trouble[];
  /** The confirmed files that each running server does not have whole, except for those that the owner has given up. */
  readonly lacking: ReadonlyMap<Server, readonly string[]>;
  /** Whether a server may lack what the ring has noted, or cannot note anything. Then a start may repeat a message. */
  readonly mayForget?: boolean;
}

/** How long a status may be wrong on the safe side, in milliseconds. A lost body is tried again after 30 s. */
const noticeMs = 100_000;

/**
 * The time after which a trouble has to be sent, in milliseconds. A mirror, and a server that catches up, have longer.
 */
const dueMs = { usual: 10 * 60_000, long: 70 * 60_000 };

/** How long a message that is due may take, in milliseconds. */
const sendMs = 180_000;

/** A sentence that says that a server lacks nothing. */
const everyFile = /(?<!whether [^.]*|until [^.]*|when [^.]*|[Nn]o [^.]*)\b(has|have) (every file|all files|everything)/;

/** A trouble that was sent. */
interface Sent {
  /** The keys of its problems that must not be sent again, each with its message. */
  readonly keys: Map<string, { readonly sender: string; readonly at: number; readonly mayForget: boolean }>;
}

/** An alarm without an all-clear. */
interface OpenAlarm {
  readonly kind: string;
  readonly title: string;
  /** Whether it has to get one: it is not dismissed. */
  isOwed: boolean;
  /** The names of the servers that surely have a note of it. One of them has to run for the all-clear. */
  readonly knownTo: Set<string>;
}

/** Follows the status and the messages of one ring. */
export class StatusModel {
  readonly #ring: Ring;
  /** The problems of all answers, by their keys. */
  readonly #problems = new Map<string, Problem>();
  /** The troubles that were sent, by their texts. */
  readonly #sent = new Map<string, Sent>();
  readonly #messages: { readonly message: Message; readonly at: number; readonly lacking: Truth["lacking"] }[] = [];
  /** The troubles of which a message may come: those since the last time that has passed. */
  readonly #recent = new Map<string, Trouble>();
  /** When each trouble last became worse. A message from earlier in that step is read only at its end. */
  readonly #worseAt = new Map<string, number>();
  /** The alarms without an all-clear, by their keys. Servers that know different things may each send both. */
  readonly #open = new Map<string, OpenAlarm>();
  /** Whether a server may lack the note of a message. That ends when all have run together, and could write. */
  #mayHaveForgotten = false;
  #truthOf: () => Truth = () => ({ troubles: [], lacking: new Map() });
  #before: readonly Trouble[] = [];

  constructor(ring: Ring, transcript: string[]) {
    this.#ring = ring;
    if (ring.webhook === undefined) return;
    ring.webhook.onMessage = (message) => {
      transcript.push(`# message from ${message.sender}: ${message.events.map(({ title }) => title).join("; ")}`);
      this.#messages.push({ message, at: Date.now(), lacking: this.#truthOf().lacking });
    };
  }

  /** Lets a trouble be sent again, as it has become worse. */
  noteWorse(text: string): void {
    this.#sent.get(text)?.keys.clear();
    this.#worseAt.set(text, Date.now());
  }

  /** Returns the unread messages to a step that judges them itself. */
  takeMessages(): Message[] {
    return this.#messages.splice(0).map(({ message }) => message);
  }

  /** Returns what is wrong after a step. `lastedMs` is the time that the step has let pass. */
  async follow(
    truthOf: () => Truth,
    { asked, lastedMs }: { readonly asked: readonly Server[]; readonly lastedMs: number },
  ): Promise<string[]> {
    this.#truthOf = truthOf;
    const wrong = await this.#checkStatus(asked);
    if (wrong.length === 0 && this.#ring.webhook !== undefined) wrong.push(...await this.#checkMessages(lastedMs));
    this.#before = truthOf().troubles;
    return wrong;
  }

  async #checkStatus(asked: readonly Server[]): Promise<string[]> {
    for (let waitedMs = 0, pauseMs = 100;; waitedMs += pauseMs, pauseMs = Math.min(2 * pauseMs, 5000)) {
      const late: string[] = [];
      for (const server of asked) {
        const health = await askHealth(server);
        const truth = this.#truthOf();
        for (const trouble of truth.troubles) this.#recent.set(trouble.text, trouble);
        for (const problem of health?.problems ?? []) this.#problems.set(problem.key, problem);
        const claims = health === undefined ? [] : [...falseClaims(health, { truth, ring: this.#ring })];
        if (claims.length > 0) return claims.map((text) => `${server.name} says that ${text}`);
        const differences = health === undefined ? ["does not come"] : [...differencesOf(health, truth)];
        late.push(...differences.map((text) => `the status of ${server.name} ${text}`));
      }
      if (late.length === 0 || waitedMs > noticeMs) return late;
      await passTime(pauseMs);
    }
  }

  async #checkMessages(lastedMs: number): Promise<string[]> {
    const wasSure = ({ text }: Trouble) => this.#before.some((one) => one.text === text && one.isSure);
    // An alarm about two clocks that differ stays open if the other one goes wrong at once.
    const wasSent = (trouble: Trouble) =>
      this.#sent.has(trouble.text) ||
      (isOf(trouble, "clock") && this.#open.values().some(({ kind }) => kind === "clock"));
    const findUnsent = () =>
      this.#truthOf().troubles.filter((trouble) =>
        trouble.isSure && wasSure(trouble) && !trouble.isDismissed && !wasSent(trouble) &&
        lastedMs >= (isOf(trouble, "behind", "mirror") ? dueMs.long : dueMs.usual) && this.#ring.canSend
      );
    const wrong = [...this.#readMessages()];
    const findOpen = () => lastedMs >= dueMs.usual && this.#ring.canSend ? this.#findMissedAllClears() : [];
    for (let waitedMs = 0; findUnsent().length + findOpen().length > 0 && waitedMs < sendMs; waitedMs += 5000) {
      await passTime(5000);
      wrong.push(...this.#readMessages());
    }
    for (const [key, alarm] of this.#open) alarm.isOwed &&= !this.#troublesOf(key).some((one) => one.isDismissed);
    const { troubles, mayForget = false } = this.#truthOf();
    for (const [text, recent] of this.#recent) {
      const trouble = troubles.find((one) => one.text === text);
      // It may be news again if it was over, or unknown, for a moment. It has to be if it was over for long.
      if (!trouble?.isSure) this.noteWorse(text);
      // A disk at its limit is full again and again, and each reboot hides who has --notify.
      const overMs = isOf(recent, "full", "room", "unwatched") ? dueMs.long : dueMs.usual;
      if (trouble !== undefined || this.#seemsToLast(recent) || lastedMs < overMs || !this.#ring.canSend) continue;
      this.#sent.delete(text);
      this.#recent.delete(text);
    }
    const { live, servers, canSend } = this.#ring;
    const informed = live.filter(({ faults }) => faults.stall !== "records");
    for (const { knownTo } of mayForget ? [] : this.#open.values()) {
      if (this.#isAnyRunning(knownTo)) informed.forEach(({ name }) => knownTo.add(name));
    }
    if (!mayForget && canSend && live.length === servers.length && lastedMs >= dueMs.long) {
      this.#mayHaveForgotten = false;
    }
    return [...wrong, ...findOpen(), ...findUnsent().map(({ text }) => `no message says that ${text}`)];
  }

  /** Whether the alarm about a trouble still stands, although the trouble is not in the truth. */
  #seemsToLast(trouble: Trouble): boolean {
    const { server, kinds: [kind] } = trouble;
    const isOpen = this.#open.has(`${kind} ${server?.id}`);
    // A server that is off watches no other one, does not catch up, and shows nobody whether it has room.
    if (kind === "unwatched") return isOpen && this.#ring.servers.some(({ isRunning }) => !isRunning);
    return kind === "gone" ? isOpen : isOf(trouble, "behind", "full") && server?.isRunning === false;
  }

  #isAnyRunning(names: ReadonlySet<string>): boolean {
    return this.#ring.live.some(({ name }) => names.has(name));
  }

  #troublesOf(key: string): Trouble[] {
    const problem = this.#problems.get(key);
    return this.#truthOf().troubles.filter((trouble) => problem !== undefined && describes(problem, trouble));
  }

  #findMissedAllClears(): string[] {
    const isListed = (key: string) => this.#ring.servers.some(({ id }) => key === `gone ${id}`);
    return [...this.#open]
      .filter(([key, { kind, isOwed, knownTo }]) =>
        isOwed && this.#isAnyRunning(knownTo) && (kind === "backup" || isListed(key)) &&
        this.#troublesOf(key).length === 0
      )
      .map(([, { title }]) => `no all-clear follows: ${title}`);
  }

  *#readAllClear(key: string, title: string): Generator<string> {
    if (!this.#open.delete(key) && !this.#mayHaveForgotten) yield `an all-clear has no alarm: ${title}`;
    const wasSure = (text: string) => this.#before.some((one) => one.text === text && one.isSure);
    for (const { text, isSure, server } of this.#troublesOf(key)) {
      // Of two clocks, the other one may seem wrong now.
      const isSame = server !== undefined || this.#problems.get(key)?.server === undefined;
      if (isSure && isSame && wasSure(text)) yield `${text}, but a message says: ${title}`;
    }
  }

  *#readMessages(): Generator<string> {
    const { mayForget = false } = this.#truthOf();
    this.#mayHaveForgotten ||= mayForget;
    for (const { message: { sender, text, events }, at, lacking } of this.#messages.splice(0)) {
      for (const claim of falseSentences(text, lacking)) yield `a message says that ${claim}`;
      for (const { kind, key = "", title } of events) {
        if (kind === undefined) {
          // An event of a mirror has no key.
          if (key !== "") yield* this.#readAllClear(key, title);
          continue;
        }
        this.#open.set(key, { kind, title, isOwed: true, knownTo: new Set([sender]) });
        const { server } = this.#problems.get(key) ?? {};
        const troubles = [...this.#recent.values()].filter((trouble) => describes({ kind, server }, trouble));
        if (troubles.length === 0) yield `a message says without a reason: ${title}`;
        for (const { text, isSure } of troubles) {
          const { keys } = this.#sent.getOrInsertComputed(text, () => ({ keys: new Map() }));
          // A message about two lost files may leave while the third is lost. The next one then has news.
          const news = kind === "lost" ? title : key;
          const first = keys.get(news);
          const { startedAt = 0 } = this.#ring.servers.find(({ name }) => name === sender) ?? {};
          const isExcused = first !== undefined && (mayForget || first.mayForget) &&
            (first.sender !== sender || startedAt > first.at);
          if (first !== undefined && isSure && !isExcused) yield `a second message says that ${text}`;
          if (at >= (this.#worseAt.get(text) ?? 0)) keys.set(news, { sender, at, mayForget });
        }
      }
    }
  }
}

function isOf({ kinds }: Trouble, ...some: readonly ProblemKind[]): boolean {
  return kinds.some((kind) => some.includes(kind));
}

/** Asks a server for the health of its ring, as `ring status` does. */
export async function askHealth(server: Server): Promise<Health | undefined> {
  const asking = server.ask(server.owner, (client) => client.status({ withHealth: true }));
  return (await hurry("the status comes", asking))?.health;
}

/** Whether a problem is about a trouble. */
export function describes({ kind, server }: { kind: string; server?: string | undefined }, trouble: Trouble): boolean {
  const isThere = server === undefined || trouble.server === undefined || trouble.server.id === server;
  return isThere && trouble.kinds.some((one) => one === kind);
}

/** The things that a status claims, and that are not true. */
function* falseClaims(health: Health, { truth: { lacking }, ring }: { truth: Truth; ring: Ring }): Generator<string> {
  for (const server of ring.servers) {
    const [name] = lacking.get(server) ?? [];
    const fact = !server.isRunning ? "is off" : name === undefined ? undefined : `lacks ${name}`;
    if (fact === undefined) continue;
    if (health.problems.length === 0) yield `all is well, but ${server.name} ${fact}`;
    const { has } = health.servers.find(({ id }) => id === server.id) ?? {};
    if (has === "everything") yield `${server.name} has everything, but it ${fact}`;
  }
  const lacks = [...lacking.values()].flat();
  const copies = lacking.size - Math.max(0, ...lacks.map((name) => lacks.filter((other) => other === name).length));
  if ((health.copies ?? 0) > copies) yield `each file has ${health.copies} copies, but one has ${copies}`;
  for (const { title, risk } of health.problems) yield* falseSentences(`${title}. ${risk}`, lacking);
}

/** The sentences of a text by which a server has every file, although it has not. */
function* falseSentences(text: string, lacking: Truth["lacking"]): Generator<string> {
  const lackers = [...lacking].filter(([, names]) => names.length > 0);
  for (const sentence of text.split(/\.\s|\n/).filter((sentence) => everyFile.test(sentence))) {
    // A plural without a number means all.
    const count = Number(/^\d+(?= )/.exec(sentence)?.[0] ?? (/\bhave\b/.test(sentence) ? lacking.size : 1));
    const named = lackers.find(([{ address }]) => sentence.includes(address));
    const first = named ?? (lacking.size - lackers.length < count ? lackers[0] : undefined);
    if (first !== undefined) {
      yield `"${sentence}", but ${first[0].name} lacks ${first[1][0]}`;
    }
  }
}

/** The troubles that a status lacks, and its problems that are no troubles. */
function* differencesOf({ problems, servers }: Health, { troubles }: Truth): Generator<string> {
  for (const trouble of troubles.filter(({ isSure, isDismissed }) => isSure && !isDismissed)) {
    const found = problems.filter((problem) => describes(problem, trouble));
    const named = found.flatMap(({ names = [] }) => names);
    if (found.length === 0) {
      yield `does not say that ${trouble.text}, but: ${problems.map(({ title }) => title).join("; ") || "all is well"}`;
    } else for (const name of trouble.names ?? []) if (!named.includes(name)) yield `does not name ${name}`;
  }
  const shown = troubles.filter(({ isSure, isDismissed }) => !(isSure && isDismissed));
  for (const problem of problems) {
    if (!shown.some((trouble) => describes(problem, trouble))) yield `has no reason for: ${problem.title}`;
  }
  if (troubles.length > 0) return;
  for (const { has, text } of servers) if (has !== "everything") yield `calls a complete server "${text}"`;
}

/** The servers of the list that do not run. */
export function findAway({ servers }: Ring): Trouble[] {
  return servers.filter(({ isRunning }) => !isRunning).map((server) => ({
    text: `${server.name} is off`,
    kinds: ["gone", "left"],
    server,
    isSure: true,
  }));
}
