/**
 * The notifier: sends the problems of the ring to a webhook (`--notify`), once for the whole ring.
 *
 * 1. The servers that have the flag list themselves in a file that every server has. The first live one is the sender.
 * 2. The sender works out the health when its list or its files change, and every five minutes. Another server whose
 *    own condition has changed asks the sender for the health, and so makes it look at once.
 * 3. `ProblemNews` decides which problems are due. The sender notes in the file what the webhook has accepted, so no
 *    message is repeated after a restart, or by the next sender (`sent_log.ts`).
 *
 * The events of mirrors are in the list of mirrors, which also notes that they were sent.
 * `courier.ts` delivers the messages.
 */
import type { Backend } from "../../files/server_backend.ts";
import { describeForWebhook } from "../../status/mirrors.ts";
import { ProblemNews, settleMsDefault } from "../../status/news.ts";
import type { State } from "../../status/state.ts";
import { ownNames } from "../../protocol/own_files/own_files.ts";
import type { Health } from "../../ring/health_answer.ts";
import { comparePlace, isLive, type Member, type MemberId } from "../../ring/membership/member.ts";
import { MirrorFile } from "../../web/api/mirror_file.ts";
import { describeDisclosure, type Disclosures } from "../computers/disclosures.ts";
import type { HealthNotes } from "../health/health_notes.ts";
import type { HealthWatch } from "../health/health_watch.ts";
import type { Job } from "../jobs.ts";
import type { Courier, Outcome } from "./courier.ts";
import { mergeLog, numberIn, toldIn, withMessage, withoutEnded } from "./sent_log.ts";
import { type Fields, objectIn, SharedNotes } from "./shared_notes.ts";

/** The shortest and the longest time between two looks at the health, as multiples of `settleMs`. */
const lookTimes = { min: 1 / 6, max: 10 };

/**
 * The times for events of mirrors, in milliseconds: the greatest age, and the delay between two servers. The first
 * server may be of an older release, which sends none.
 */
const eventMs = { ageMax: 24 * 3_600_000, turn: 60_000 };

/** Dependencies of {@linkcode Notifier}. */
export interface NotifierOptions {
  readonly self: MemberId;
  readonly notes: Pick<HealthNotes, "sent" | "noteSent">;
  readonly backend: Backend;
  readonly members: () => readonly Member[];
  readonly health: Pick<HealthWatch, "read" | "last" | "version" | "ownVersion" | "alert">;
  /** Absent if the ring has no secret. */
  readonly disclosures?: Disclosures | undefined;
  /** Absent if this server sends nothing. */
  readonly courier: Courier | undefined;
}

/** Sends the news of one ring. */
export class Notifier implements Job {
  readonly purpose = "look for news for --notify";
  readonly #options: NotifierOptions;
  readonly #settleMs: number;
  /** The fields `senders` and `tested`. Older releases read them, too, and keep further ones. */
  readonly #webhooks: SharedNotes;
  /**
   * The fields `senders`, `failed`, `told` and `included`. Releases that send no problems are not among these senders.
   */
  readonly #problems: SharedNotes;
  readonly #mirrors: MirrorFile;
  readonly #news: ProblemNews;
  /** Aborts when the server stops. */
  #signal = new AbortController().signal;
  /** When this server was started, or last had every file. */
  #currentAt: number;
  /** Whether the files say rightly whether this server has the flag. */
  #isListed = false;
  /** The `ownVersion` of the health that the sender knows. */
  #alertedAt = 0;
  /** When this server has last asked for the health, and the version of that. */
  #looked = { at: -Infinity, version: "" };
  /** When another server became the sender. That may last only a moment, as after a pause, and then the waits go on. */
  #replacedAt: number | undefined;
  /** The last health that has no unsent news. */
  #handled: Health | undefined;
  /**
   * The IDs of the events that this server has sent, as the ring may be unable to store that; and when to send more.
   */
  #sentEvents: readonly string[] = [];
  #eventsAt = -Infinity;

  constructor(options: NotifierOptions) {
    const { backend, courier } = this.#options = options;
    const now = () => this.#now();
    this.#currentAt = now();
    this.#settleMs = courier?.options.settleMs ?? settleMsDefault;
    this.#webhooks = new SharedNotes(backend, { name: ownNames.sentNews, now });
    this.#problems = new SharedNotes(backend, { name: ownNames.sentProblems, now });
    this.#mirrors = new MirrorFile(backend);
    this.#news = new ProblemNews({ settleMs: this.#settleMs });
  }

  #now(): number {
    return this.#options.courier?.now() ?? performance.now();
  }

  isDue(): boolean {
    const { backend, courier, health } = this.#options;
    // A server that stays behind, as with a full disk, has to send messages, too.
    if (backend.isCurrent) this.#currentAt = this.#now();
    if (backend.isStopping || (!backend.isCurrent && this.#now() - this.#currentAt < this.#settleMs)) return false;
    return courier !== undefined || !this.#isListed || health.ownVersion !== this.#alertedAt;
  }

  async run(signal: AbortSignal): Promise<void> {
    this.#signal = signal;
    const { self, courier, health } = this.#options;
    const webhooks = await this.#register(this.#webhooks);
    if (courier !== undefined) await this.#shareSent();
    const problems = await this.#register(this.#problems);
    this.#isListed = this.#webhooks.isSaved && this.#problems.isSaved;
    const [sender] = this.#inTurn(problems);
    if (health.ownVersion !== this.#alertedAt) {
      this.#alertedAt = health.ownVersion;
      if (sender !== undefined && sender.id !== self) await health.alert(sender);
    }
    if (courier === undefined) return;
    if (objectIn(webhooks.tested)[self] === courier.mark) courier.noteTested();
    const wasReady = courier.isReady && !courier.needsTest;
    if (courier.needsTest) await this.#send(courier, "test");
    await this.#sendDisclosures(courier);
    if (this.#now() - (this.#replacedAt ?? Infinity) >= this.#settleMs) this.#news.reset();
    this.#replacedAt = sender?.id === self ? undefined : this.#replacedAt ?? this.#now();
    if (this.#replacedAt === undefined) await this.#sendProblems(courier, problems);
    await this.#sendEvents(courier, this.#inTurn(webhooks).findIndex(({ id }) => id === self));
    // Any news has had its turn first.
    if (wasReady && courier.state.state === "failing") await this.#send(courier, "test");
  }

  /** Adds the messages of this server to the shared file, if it lacks some. */
  async #shareSent(): Promise<void> {
    const [{ self, notes }, fields] = [this.#options, await this.#problems.read()];
    const log = withoutEnded(notes.sent, { fields, self });
    if (log.length < notes.sent.length) notes.noteSent(log);
    const merge = (fields: Fields) => mergeLog(fields, { log: notes.sent, self });
    if (merge(fields) !== undefined) await this.#problems.change("told", merge);
  }

  /** Reads a file, and makes sure that it lists this server as a sender if, and only if, this has the flag. */
  async #register(file: SharedNotes): Promise<Fields> {
    const { self, courier } = this.#options;
    const fields = await file.read();
    if (textsIn(fields.senders).includes(self) === (courier !== undefined)) return fields;
    await file.change("senders", ({ senders }) => {
      const others = this.#othersIn(senders);
      return { senders: courier === undefined ? others : [...others, self] };
    });
    return await file.read();
  }

  /** The other members in a list of IDs. */
  #othersIn(ids: unknown): readonly string[] {
    return textsIn(ids).filter((id) => id !== this.#options.self && this.#isMember(id));
  }

  #isMember(id: string): boolean {
    return this.#options.members().some((member) => member.id === id);
  }

  /**
   * The live senders in a file, in the order of the circle. Those that catch up come later, and those whose webhook has
   * failed come last, in the order of their failures.
   */
  #inTurn({ senders, failed }: Fields): readonly Member[] {
    const [ids, failedIds] = [textsIn(senders), textsIn(failed)];
    const failure = ({ id }: Member) => failedIds.indexOf(id);
    const isJoining = ({ status }: Member) => Number(status === "joining");
    return this.#options.members().filter((member) => isLive(member) && ids.includes(member.id))
      .sort((a, b) => failure(a) - failure(b) || isJoining(a) - isJoining(b) || comparePlace(a, b));
  }

  /** Sends the problems that are due. If the webhook does not accept them, they stay due. */
  async #sendProblems(courier: Courier, shared: Fields): Promise<void> {
    const { health: watch, notes, self } = this.#options;
    const [now, { version }] = [this.#now(), watch];
    const { isReady } = courier;
    const times = (now - this.#looked.at) / this.#settleMs;
    const isChanged = version !== this.#looked.version && times >= lookTimes.min;
    if (isChanged || times >= lookTimes.max || (isReady && now >= this.#news.dueAt)) {
      this.#looked = { at: now, version };
      await watch.read();
    }
    const health = watch.last;
    if (health === undefined || health === this.#handled || this.#signal.aborted) return;
    const before = toldIn(shared);
    // A message that this webhook is failing would be wrong as soon as it arrived.
    const problems = health.problems.filter(({ kind, server, key }) =>
      kind !== "webhook" || server !== self || key in before
    );
    const { states, told } = this.#news.look({ ...health, problems }, before, { now, date: Date.now() });
    if (!isReady || (states.length > 0 && await this.#send(courier, states) !== "sent")) return;
    this.#handled = health;
    if (told === before) return;
    notes.noteSent(withMessage(notes.sent, { before, after: told, numberMin: numberIn(shared, self) }));
    await this.#shareSent();
  }

  /** Reports that somebody has got the ring's secret through a computer. */
  async #sendDisclosures(courier: Courier): Promise<void> {
    const { disclosures } = this.#options;
    const unsent = disclosures?.unsent ?? [];
    const why = ["If that was not you, type on a server: ", { code: "ring secret change" }];
    const states = unsent.map((one): State => ({ tone: "late", title: describeDisclosure(one), why }));
    if (states.length > 0 && await this.#send(courier, states) === "sent") disclosures?.noteSent(unsent);
  }

  /** Sends the events of mirrors that no server has sent yet. */
  async #sendEvents(courier: Courier, rank: number): Promise<void> {
    const { events } = await this.#mirrors.read();
    const date = Date.now();
    const untold = events.filter(({ at, isTold }) => {
      const ageMs = Math.max(0, date - at);
      return !isTold && ageMs >= rank * eventMs.turn && ageMs <= eventMs.ageMax;
    });
    const due = untold.filter(({ id }) => !this.#sentEvents.includes(id));
    if (due.length === 0 || this.#now() < this.#eventsAt) return;
    if (await this.#send(courier, due.map(describeForWebhook)) === "later") return;
    this.#eventsAt = this.#now() + this.#settleMs;
    const ids = this.#sentEvents = untold.map(({ id }) => id);
    await this.#mirrors.change((list) => ({
      ...list,
      events: list.events.map((event) => ids.includes(event.id) ? { ...event, isTold: true } : event),
    }));
  }

  /** Sends a message, and notes the outcome in the ring. After `later`, call this again. */
  async #send(courier: Courier, news: readonly State[] | "test"): Promise<Outcome> {
    const { self } = this.#options;
    const noted = objectIn((await this.#webhooks.read()).tested)[self];
    const outcome = await courier.send(news, this.#signal);
    if (outcome === "failed") {
      await this.#problems.change("failed", ({ failed }) => ({ failed: [...this.#othersIn(failed), self] }));
    }
    // Without its mark, the webhook gets a test message at the next start.
    const mark = outcome === "sent" ? courier.mark : courier.hasFailed ? undefined : noted;
    if (mark === noted) return outcome;
    await this.#webhooks.change("tested", ({ tested }) => ({
      tested: {
        ...Object.fromEntries(Object.entries(objectIn(tested)).filter(([id]) => this.#isMember(id))),
        [self]: mark,
      },
    }));
    return outcome;
  }
}

function textsIn(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.filter((item) => typeof item === "string") : [];
}
