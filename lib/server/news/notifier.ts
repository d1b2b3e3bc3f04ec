/**
 * The notifier: sends the problems of the ring to a webhook (`--notify`), once for the whole ring.
 *
 * 1. The servers that have the flag list themselves in a file that every server has. The first live one is the sender.
 * 2. The sender works out the health when its list or its files change, and every five minutes. Another server whose
 *    own condition has changed asks the sender for the health, and so makes it look at once.
 * 3. `ProblemNews` decides which problems are due. The sender notes in the file what the webhook has accepted, so no
 *    message is repeated after a restart, or by the next sender.
 *
 * The events of mirrors are in the list of mirrors, which also notes that they were sent.
 *
 * Each server sends a test message to a new webhook when it starts. So a wrong URL is noticed at once, and not when
 * something breaks. A webhook that has refused its last message is a problem of the ring. It gets the test message
 * every five minutes, and at each start, until it accepts one.
 */
import { createHash } from "node:crypto";
import type { Backend } from "../../files/server_backend.ts";
import { logger } from "../../runtime/log.ts";
import { describeForWebhook } from "../../status/mirrors.ts";
import { describeTest, ProblemNews, settleMsDefault, type Told } from "../../status/news.ts";
import type { State } from "../../status/state.ts";
import { ownNames } from "../../protocol/own_files/own_files.ts";
import { isJsonObject } from "../../protocol/wire/frame.ts";
import type { Health, WebhookState } from "../../ring/health_answer.ts";
import { comparePlace, isLive, type Member, type MemberId } from "../../ring/membership/member.ts";
import { MirrorFile } from "../../web/api/mirror_file.ts";
import { describeDisclosure, type Disclosures } from "../computers/disclosures.ts";
import type { HealthWatch } from "../health/health_watch.ts";
import type { Job } from "../jobs.ts";
import { type Fields, SharedNotes } from "./shared_notes.ts";
import { postMessage } from "./webhook.ts";

/** The webhook, and when to send news to it. */
export interface NotifyOptions {
  readonly url: string;
  /** The certificate of the webhook's authority, in PEM, if that is no public one. */
  readonly authority?: string;
  /** How often the server looks at its jobs, and so for news, in milliseconds; a second if absent. */
  readonly lookMs?: number;
  /** How long a change must last to be news, in milliseconds; 30 s if absent. */
  readonly settleMs?: number;
  /** The pauses between the attempts to send a message, in milliseconds. */
  readonly pausesMs?: readonly number[];
  /** The clock for these times, in milliseconds; `performance.now()` if absent. */
  readonly now?: () => number;
}

/** A message has `failed` after its last attempt. */
type Outcome = "sent" | "later" | "failed";

const pausesMsDefault: readonly number[] = [5_000, 20_000, 60_000];

/** The shortest and the longest time between two looks at the health, as multiples of `settleMs`. */
const lookTimes = { min: 1 / 6, max: 10 };

/**
 * The times for events of mirrors, in milliseconds: the greatest age, and the delay between two servers. The first
 * server may be of an older release, which sends none.
 */
const eventMs = { ageMax: 24 * 3_600_000, turn: 60_000 };

const log = logger("server");

/** Dependencies of {@linkcode Notifier}. */
export interface NotifierOptions {
  readonly self: MemberId;
  readonly address: string;
  /** The URL of the ring's page. */
  readonly page: string | undefined;
  readonly backend: Backend;
  readonly members: () => readonly Member[];
  readonly health: Pick<HealthWatch, "read" | "last" | "version" | "ownVersion" | "alert">;
  /** Absent if the ring has no secret. */
  readonly disclosures?: Disclosures | undefined;
  /** Absent if this server sends nothing. */
  readonly notify: NotifyOptions | undefined;
}

/** Sends the news of one ring. */
export class Notifier implements Job {
  readonly purpose = "look for news for --notify";
  readonly #options: NotifierOptions;
  readonly #settleMs: number;
  /** The fields `senders` and `tested`. Older releases read them, too, and keep further ones. */
  readonly #webhooks: SharedNotes;
  /**
   * The fields `senders`, `failed` and `told`. Older releases send no problems, so they are not among these senders.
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
  /** How often the message could not be sent, and when to try again. */
  #failures = 0;
  #sendAt = -Infinity;
  /** Whether the webhook has accepted the test message, or the last attempt has failed. */
  #isTested = false;
  /** Why the last attempt has failed; absent if it has not. */
  #failure: string | undefined;
  /**
   * The IDs of the events that this server has sent, as the ring may be unable to store that; and when to send more.
   */
  #sentEvents: readonly string[] = [];
  #eventsAt = -Infinity;

  constructor(options: NotifierOptions) {
    const { backend, notify } = this.#options = options;
    const now = () => this.#now();
    this.#currentAt = now();
    this.#settleMs = notify?.settleMs ?? settleMsDefault;
    this.#webhooks = new SharedNotes(backend, { name: ownNames.sentNews, now });
    this.#problems = new SharedNotes(backend, { name: ownNames.sentProblems, now });
    this.#mirrors = new MirrorFile(backend);
    this.#news = new ProblemNews({ settleMs: this.#settleMs });
  }

  /** The result of the last message. */
  get webhook(): WebhookState {
    if (this.#options.notify === undefined) return { state: "none" };
    if (this.#failure !== undefined) return { state: "failing", failure: this.#failure };
    return { state: this.#isTested ? "working" : "untested" };
  }

  #now(): number {
    return this.#options.notify?.now?.() ?? performance.now();
  }

  isDue(): boolean {
    const { backend, notify, health } = this.#options;
    // A server that stays behind, as with a full disk, has to send messages, too.
    if (backend.isCurrent) this.#currentAt = this.#now();
    if (backend.isStopping || (!backend.isCurrent && this.#now() - this.#currentAt < this.#settleMs)) return false;
    return notify !== undefined || !this.#isListed || health.ownVersion !== this.#alertedAt;
  }

  async run(signal: AbortSignal): Promise<void> {
    this.#signal = signal;
    const { self, notify, health, backend } = this.#options;
    const webhooks = await this.#register(this.#webhooks);
    const problems = await this.#register(this.#problems);
    this.#isListed = this.#webhooks.isSaved && this.#problems.isSaved;
    const [sender] = this.#inTurn(problems);
    if (health.ownVersion !== this.#alertedAt) {
      this.#alertedAt = health.ownVersion;
      if (sender !== undefined && sender.id !== self) await health.alert(sender);
    }
    if (notify === undefined) return;
    this.#isTested ||= objectIn(webhooks.tested)[self] === markOf(notify);
    if (!this.#isTested) return await this.#test(notify);
    const sendAt = this.#sendAt;
    const maySend = this.#now() >= sendAt;
    await this.#sendDisclosures(notify);
    if (this.#now() - (this.#replacedAt ?? Infinity) >= this.#settleMs) this.#news.reset();
    this.#replacedAt = sender?.id === self ? undefined : this.#replacedAt ?? this.#now();
    if (this.#replacedAt === undefined) await this.#sendProblems(notify, decodeTold(problems.told));
    if (backend.isCurrent) await this.#sendEvents(notify, this.#inTurn(webhooks).findIndex(({ id }) => id === self));
    const hadNoNews = maySend && sendAt === this.#sendAt;
    if (hadNoNews && this.#failure !== undefined) await this.#test(notify);
  }

  /** Reads a file, and makes sure that it lists this server as a sender if, and only if, this has the flag. */
  async #register(file: SharedNotes): Promise<Fields> {
    const { self, notify } = this.#options;
    const fields = await file.read();
    if (textsIn(fields.senders).includes(self) === (notify !== undefined)) return fields;
    await file.change("senders", (senders) => {
      const others = this.#othersIn(senders);
      return notify === undefined ? others : [...others, self];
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
  async #sendProblems(notify: NotifyOptions, before: Told): Promise<void> {
    const { health: watch } = this.#options;
    const [now, { version }] = [this.#now(), watch];
    if (now < this.#sendAt) return;
    const times = (now - this.#looked.at) / this.#settleMs;
    const isChanged = version !== this.#looked.version && times >= lookTimes.min;
    if (isChanged || times >= lookTimes.max || now >= this.#news.dueAt) {
      this.#looked = { at: now, version };
      await watch.read();
    }
    const health = watch.last;
    if (health === undefined || health === this.#handled || this.#signal.aborted) return;
    // A message that this webhook is failing would be wrong as soon as it arrived.
    const problems = health.problems.filter(({ kind, server, key }) =>
      kind !== "webhook" || server !== this.#options.self || key in before
    );
    const { states, told } = this.#news.look({ ...health, problems }, before, { now, date: Date.now() });
    const outcome = states.length === 0 ? "sent" : await this.#send(notify, states);
    if (outcome !== "sent") return;
    this.#handled = health;
    if (told !== before) await this.#problems.change("told", () => told);
  }

  /** Reports that somebody has got the ring's secret through a computer. */
  async #sendDisclosures(notify: NotifyOptions): Promise<void> {
    const { disclosures } = this.#options;
    const unsent = disclosures?.unsent ?? [];
    const why = ["If that was not you, type on a server: ", { code: "ring secret change" }];
    const states = unsent.map((one): State => ({ tone: "late", title: describeDisclosure(one), why }));
    if (states.length > 0 && await this.#send(notify, states) === "sent") disclosures?.noteSent(unsent);
  }

  /** Sends the events of mirrors that no server has sent yet. */
  async #sendEvents(notify: NotifyOptions, rank: number): Promise<void> {
    const { events } = await this.#mirrors.read();
    const date = Date.now();
    const untold = events.filter(({ at, isTold }) => {
      const ageMs = Math.max(0, date - at);
      return !isTold && ageMs >= rank * eventMs.turn && ageMs <= eventMs.ageMax;
    });
    const due = untold.filter(({ id }) => !this.#sentEvents.includes(id));
    if (due.length === 0 || this.#now() < this.#eventsAt) return;
    if (await this.#send(notify, due.map(describeForWebhook)) === "later") return;
    this.#eventsAt = this.#now() + this.#settleMs;
    const ids = this.#sentEvents = untold.map(({ id }) => id);
    await this.#mirrors.change((list) => ({
      ...list,
      events: list.events.map((event) => ids.includes(event.id) ? { ...event, isTold: true } : event),
    }));
  }

  async #test(notify: NotifyOptions): Promise<void> {
    if (await this.#send(notify, [describeTest()]) !== "later") this.#isTested = true;
  }

  /** Sends a message, and notes the outcome in the ring. After `later`, call this again. */
  async #send(notify: NotifyOptions, states: readonly State[]): Promise<Outcome> {
    const { self } = this.#options;
    const wasWorking = this.webhook.state === "working";
    const outcome = await this.#attempt(notify, states);
    if (outcome === "later" || (outcome === "sent" && wasWorking)) return outcome;
    if (outcome === "failed") {
      this.#sendAt = this.#now() + lookTimes.max * this.#settleMs;
      await this.#problems.change("failed", (ids) => [...this.#othersIn(ids), self]);
    }
    await this.#webhooks.change("tested", (tested) => ({
      ...Object.fromEntries(Object.entries(objectIn(tested)).filter(([id]) => this.#isMember(id))),
      [self]: outcome === "sent" ? markOf(notify) : undefined,
    }));
    return outcome;
  }

  /** Posts a message, unless it is too early for the next attempt. */
  async #attempt(
    { url: text, authority, pausesMs = pausesMsDefault }: NotifyOptions,
    states: readonly State[],
  ): Promise<Outcome> {
    if (this.#now() < this.#sendAt) return "later";
    const { address, page } = this.#options;
    const url = new URL(text);
    const what = states.map(({ title }) => title).join("; ");
    const date = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "long" });
    const signature = `Sent by ${address} on ${date.format(Date.now())}`;
    try {
      await postMessage(url, { states, page, signature }, { authority, signal: this.#signal });
      log.info(`Sent to ${url.host}: ${what}`);
      this.#failures = 0;
      this.#failure = undefined;
      return "sent";
    } catch (error) {
      if (this.#signal.aborted) return "later";
      const pauseMs = pausesMs[this.#failures++];
      const reason = error instanceof Error ? error.message : "";
      this.#failure = reason.replaceAll(url.hostname, "HOST");
      if (pauseMs !== undefined) {
        const text = `Cannot send to ${url.host} (--notify): ${reason}. Trying again`;
        // A user who has just started the server may still look at its log.
        if (!this.#isTested && this.#failures === 1) log.warn(text);
        else log.debug(text);
        this.#sendAt = this.#now() + pauseMs;
        return "later";
      }
      log.warn(`Cannot send to ${url.host} (--notify): ${reason}. The message was: ${what}`);
      this.#failures = 0;
      return "failed";
    }
  }
}

/** Ignores invalid entries. */
function decodeTold(value: unknown): Told {
  return Object.fromEntries(
    Object.entries(objectIn(value)).flatMap(([key, entry]) => {
      const { kind, at, server, id } = objectIn(entry);
      if (typeof kind !== "string" || typeof at !== "number") return [];
      return [[key, {
        kind,
        at,
        ...(typeof server === "string" && { server }),
        ...(typeof id === "string" && { id }),
      }]];
    }),
  );
}

/** Tells webhooks apart. It is so short that nobody can check a guess of the URL, which may be secret. */
function markOf({ url }: NotifyOptions): string {
  return createHash("sha256").update(url).digest("hex").slice(0, 4);
}

function textsIn(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.filter((item) => typeof item === "string") : [];
}

function objectIn(value: unknown): Fields {
  return isJsonObject(value) ? value : {};
}
