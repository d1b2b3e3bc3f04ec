/**
 * The notifier: sends news of the ring to a webhook (`--notify`), once for the whole ring.
 *
 * All servers watch the members. The first live server on the circle that has the flag sends the messages. It notes
 * them in a file that every server has, so no message is repeated after a restart, or by the next server. The file also
 * lists the servers that have the flag.
 *
 * The events of mirrors, and the backups, are in the list of mirrors, which also notes that they were sent.
 *
 * Dropped versions are known only to their server. Each server with the flag reports its own, and the first one also asks
 * the servers without the flag.
 *
 * Each server sends a test message to a new webhook when it starts. So a wrong URL is noticed at once, and not when
 * something breaks.
 */
import { createHash } from "node:crypto";
import { OwnFiles } from "../../files/own_files.ts";
import type { Backend } from "../../files/server_backend.ts";
import { logger } from "../../log.ts";
import { alertOf, describeForWebhook } from "../../reports/mirrors.ts";
import { describeEnding, describeNews, describeTest, isEnding, NewsWatch, type Told } from "../../reports/news.ts";
import type { State } from "../../reports/state.ts";
import { currentBackups, type ListedBackup, troubleOf } from "../../protocol/own_files/backup_states.ts";
import { ownNames } from "../../protocol/own_files/own_files.ts";
import type { Credentials } from "../../protocol/wire/credentials.ts";
import { isJsonObject } from "../../protocol/wire/frame.ts";
import { comparePlace, isLive, type MemberId } from "../../ring/membership/member.ts";
import type { ListedMember } from "../../ring/request.ts";
import type { Stamp } from "../../ring/stamp.ts";
import { MirrorFile } from "../../web/status/mirror_file.ts";
import type { Job } from "../jobs.ts";
import type { Dialler } from "../peers/dialler.ts";
import { askForDropped, DroppedNews, type DroppingServer } from "./dropped_versions.ts";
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

const pausesMsDefault: readonly number[] = [5_000, 20_000, 60_000];

/** How long to wait before the file is written again if the ring could not store it, in milliseconds. */
const saveAgainMs = 60_000;

/**
 * The delay between two servers that report that their certificates expire, in milliseconds. Usually all have the same
 * certificate, and one message is enough.
 */
const certificateMs = 60_000;

/**
 * The times for events of mirrors, in milliseconds: the shortest pause between two messages, the greatest age, and the
 * delay between two servers. The first server may be of an older version, which sends none.
 */
const eventMs = { pause: 30_000, ageMax: 24 * 3_600_000, turn: 60_000 };

/** How often servers without the flag are asked for their dropped versions, as a multiple of the pause between events. */
const droppedPauses = 10;

/** How many certificates are remembered. */
const certificatesMax = 100;

const log = logger("server");

/** The content of the file. */
interface Notices {
  /** The servers that have the flag. */
  readonly senders: readonly MemberId[];
  /** The news of servers that were sent. */
  readonly told: Told;
  /** Certificates whose expiry was reported. */
  readonly certificates: readonly string[];
  /** The webhooks that have accepted a test message of a server ({@linkcode markOf}), by the id of that server. */
  readonly tested: Readonly<Record<MemberId, string>>;
}

/** Dependencies of {@linkcode Notifier}. */
export interface NotifierOptions {
  readonly self: MemberId;
  readonly address: string;
  /** The URL of the ring's page. */
  readonly page: string | undefined;
  readonly backend: Backend;
  readonly members: () => readonly ListedMember[];
  readonly dialler: Pick<Dialler, "ask">;
  readonly dropped: () => DroppingServer["dropped"];
  /** The certificate of HTTPS, if an authority has issued it. */
  readonly credentials: () => Credentials | undefined;
  /** Absent if this server sends nothing. */
  readonly notify: NotifyOptions | undefined;
}

/** Sends the news of one ring. */
export class Notifier {
  readonly #options: NotifierOptions;
  readonly #files: OwnFiles;
  readonly #mirrors: MirrorFile;
  readonly #watch: NewsWatch;
  /** Aborts when the server stops. */
  #signal = new AbortController().signal;
  readonly #begunAt: number;
  /** Whether this server has no flag, and the file says so: then nothing is left to do. */
  #isOver = false;
  #read: { readonly stamp: Stamp | undefined; readonly notices: Notices } | undefined;
  /** News that this server has sent, and that the ring has not stored yet. */
  #unsaved: Partial<Notices> | undefined;
  #saveAt = -Infinity;
  /** How often the message could not be sent, and when to try again. */
  #failures = 0;
  #sendAt = -Infinity;
  /** Whether the webhook has accepted the test message, or the last attempt has failed. */
  #isTested = false;
  /** The IDs of the news from the list of mirrors that this server has sent, as the ring may be unable to store that; and when to send more. */
  #sentEvents: readonly string[] = [];
  #eventsAt = -Infinity;
  readonly #dropped = new DroppedNews();
  /** Whether a message about dropped versions was due at the last look. */
  #hasDropped = false;
  /** The last answers of the servers without the flag, and when they were asked. */
  #asked: { readonly at: number; readonly servers: readonly DroppingServer[] } | undefined;

  constructor(options: NotifierOptions) {
    this.#options = options;
    this.#files = new OwnFiles(options.backend);
    this.#mirrors = new MirrorFile(options.backend);
    this.#watch = new NewsWatch(options.notify);
    this.#begunAt = this.#now();
  }

  #now(): number {
    return this.#options.notify?.now?.() ?? performance.now();
  }

  /** Two jobs: the members are also watched while a message is being sent. */
  readonly jobs: readonly Job[] = [{
    purpose: "watch the members for --notify",
    isDue: () => !this.#isOver,
    run: () => this.#watch.observe(this.#options.members().map((one) => ({ ...one, name: nameOf(one) })), this.#now()),
  }, {
    purpose: "look for news for --notify",
    isDue: () => !this.#isOver && this.#options.backend.isCurrent && !this.#options.backend.isStopping,
    run: (signal) => this.#work(signal),
  }];

  async #work(signal: AbortSignal): Promise<void> {
    this.#signal = signal;
    const { self, notify } = this.#options;
    const stored = await this.#readNotices();
    const isListed = stored.senders.includes(self);
    const isDue = this.#now() >= this.#saveAt;
    if (isListed !== (notify !== undefined) && isDue) return await this.#save(this.#unsaved ?? {});
    if (notify === undefined) {
      this.#isOver = !isListed;
      return;
    }
    if (this.#unsaved !== undefined && isDue) return await this.#save(this.#unsaved);

    this.#isTested ||= stored.tested[self] === markOf(notify);
    if (!this.#isTested) return await this.#test(notify);

    const notices = { ...stored, ...this.#unsaved };
    const now = this.#now();
    const rank = this.#rankAmong(stored.senders);
    const { news, told } = rank === 0
      ? this.#watch.look(notices.told, { now, date: Date.now() })
      : { told: notices.told };
    const isTurn = now - this.#begunAt >= rank * certificateMs;
    const ending = isTurn ? this.#endingCertificate(notices) : undefined;
    const states = [
      ...(news === undefined ? [] : describeNews(news, Date.now())),
      ...(ending === undefined ? [] : [ending.state]),
    ];
    if (states.length === 0) {
      await this.#sendEvents(notify, rank);
      await this.#sendDropped(notify, rank === 0 ? stored.senders : undefined);
    } else if (await this.#send(notify, states) === "later") return;
    if (told === notices.told && ending === undefined) return;
    const certificates = [...notices.certificates, ...(ending === undefined ? [] : [ending.key])];
    await this.#save({
      ...this.#unsaved,
      ...(told === notices.told ? {} : { told }),
      ...(ending === undefined ? {} : { certificates: certificates.slice(-certificatesMax) }),
    });
  }

  /** Sends the events of mirrors, and the troubles of backups, that no server has sent yet. */
  async #sendEvents(notify: NotifyOptions, rank: number): Promise<void> {
    const { events, backups } = await this.#mirrors.read();
    const date = Date.now();
    const untold = [
      ...events.filter(({ at, isTold }) => {
        const ageMs = Math.max(0, date - at);
        return !isTold && ageMs >= rank * eventMs.turn && ageMs <= eventMs.ageMax;
      }).map((event) => ({ id: event.id, state: describeForWebhook(event) })),
      ...(rank === 0 ? currentBackups(backups, date) : []).flatMap((backup) => {
        const state = backup.told === troubleOf(backup, date) ? undefined : alertOf(backup, date);
        return state === undefined ? [] : [{ id: troubleIdOf(backup, date), state }];
      }),
    ];
    const due = untold.filter(({ id }) => !this.#sentEvents.includes(id));
    if (due.length === 0 && !this.#hasDropped) this.#failures = 0;
    if (due.length === 0 || this.#now() < this.#eventsAt) return;
    if (await this.#send(notify, due.map(({ state }) => state)) === "later") return;
    this.#eventsAt = this.#now() + (notify.settleMs ?? eventMs.pause);
    const ids = this.#sentEvents = untold.map(({ id }) => id);
    await this.#mirrors.change((list) => ({
      ...list,
      events: list.events.map((event) => ids.includes(event.id) ? { ...event, isTold: true } : event),
      backups: list.backups.map((backup) => {
        const told = troubleOf(backup, date);
        return told && ids.includes(troubleIdOf(backup, date)) ? { ...backup, told } : backup;
      }),
    }));
  }

  /** Reports the versions that this server has dropped. With `senders`, also those of all servers that are not among them. */
  async #sendDropped(notify: NotifyOptions, senders: readonly MemberId[] | undefined): Promise<void> {
    const { self, members, dialler, dropped } = this.#options;
    const askMs = droppedPauses * (notify.settleMs ?? eventMs.pause);
    if (senders !== undefined && this.#now() - (this.#asked?.at ?? this.#begunAt) >= askMs) {
      const others = members().filter((one) => one.id !== self && isLive(one) && !senders.includes(one.id));
      const servers = await Promise.all(
        others.map(async (member) => ({
          id: member.id,
          name: nameOf(member),
          dropped: await askForDropped(member, dialler),
        })),
      );
      this.#asked = { at: this.#now(), servers };
    }
    const own = members().filter(({ id }) => id === self).map((member) => ({
      id: self,
      name: nameOf(member),
      dropped: dropped(),
    }));
    const due = this.#dropped.find([...own, ...this.#asked?.servers ?? []]);
    this.#hasDropped = due.length > 0;
    if (due.length === 0 || await this.#send(notify, due.map(({ state }) => state)) === "later") {
      return;
    }
    for (const { id } of due) this.#dropped.noteSent(id);
  }

  /** Sends a test message. If the webhook does not accept it, the next start of this server tries again. */
  async #test(notify: NotifyOptions): Promise<void> {
    const outcome = await this.#send(notify, [describeTest()]);
    if (outcome === "later") return;
    this.#isTested = true;
    if (outcome === "sent") await this.#save({ tested: { [this.#options.self]: markOf(notify) } });
  }

  /** How many live servers that have the flag come before this one on the circle. */
  #rankAmong(senders: readonly MemberId[]): number {
    const { self, members } = this.#options;
    return members().filter((member) => member.id === self || (isLive(member) && senders.includes(member.id))).toSorted(
      comparePlace,
    ).findIndex(({ id }) => id === self);
  }

  /** The certificate of this server, if it expires soon and no server has reported this yet. */
  #endingCertificate({ certificates }: Notices): { key: string; state: State } | undefined {
    const { validFrom, validTo, hosts = "" } = this.#options.credentials() ?? {};
    if (validFrom === undefined || validTo === undefined) return undefined;
    const [from, until, now] = [validFrom.getTime(), validTo.getTime(), Date.now()];
    const names = hosts.replaceAll(/(DNS|IP Address):/g, "");
    const key = `${validTo.toISOString()} ${names}`;
    if (!isEnding({ from, until }, now) || certificates.includes(key)) return undefined;
    return { key, state: describeEnding({ hosts: names, until }, now) };
  }

  /** Sends a message, unless it is too early for the next attempt. After `later`, call this again. */
  async #send(
    { url: text, authority, pausesMs = pausesMsDefault }: NotifyOptions,
    states: readonly State[],
  ): Promise<"sent" | "later" | "failed"> {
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
      return "sent";
    } catch (error) {
      if (this.#signal.aborted) return "later";
      const pauseMs = pausesMs[this.#failures++];
      const reason = error instanceof Error ? error.message : "";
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

  async #readNotices(): Promise<Notices> {
    const stamp = this.#options.backend.look(ownNames.sentNews)?.stamp;
    if (this.#read === undefined || this.#read.stamp !== stamp) {
      const text = stamp === undefined ? undefined : await this.#files.text(ownNames.sentNews);
      this.#read = { stamp, notices: decodeNotices(text) };
    }
    return this.#read.notices;
  }

  /**
   * Stores which news were sent, and whether this server has the flag. Tries again later if the ring cannot store it.
   */
  async #save(change: Partial<Notices>): Promise<void> {
    const { self, notify, members } = this.#options;
    const known = new Set(members().map(({ id }) => id));
    try {
      await this.#files.change(ownNames.sentNews, (text) => {
        const before = decodeNotices(text);
        const others = before.senders.filter((id) => id !== self && known.has(id));
        const senders = notify === undefined ? others : [...others, self];
        const tested = Object.fromEntries(
          Object.entries({ ...before.tested, ...change.tested }).filter(([id]) => known.has(id)),
        );
        return JSON.stringify({ ...before, ...change, senders, tested });
      });
      this.#unsaved = undefined;
    } catch (error) {
      log.debug(() => `Cannot store which news were sent: ${String(error)}`);
      this.#unsaved = change;
      this.#saveAt = this.#now() + saveAgainMs;
    }
  }
}

function nameOf({ name, address }: ListedMember): string {
  return name === undefined ? address : `${name} (${address})`;
}

/** Reads the file. Ignores unknown entries from other versions of this program. */
function decodeNotices(text: string | undefined): Notices {
  let value: unknown;
  try {
    value = JSON.parse(text ?? "{}");
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  const { senders, told, certificates, tested } = isJsonObject(value) ? value : {};
  return {
    senders: textsIn(senders),
    told: Object.fromEntries(
      Object.entries(isJsonObject(told) ? told : {}).flatMap(([id, state]) =>
        state === "gone" || state === "full" ? [[id, state] as const] : []
      ),
    ),
    certificates: textsIn(certificates),
    tested: Object.fromEntries(
      Object.entries(isJsonObject(tested) ? tested : {}).flatMap(([id, mark]) =>
        typeof mark === "string" ? [[id, mark] as const] : []
      ),
    ),
  };
}

/** Tells webhooks apart. It is so short that nobody can check a guess of the URL, which may be secret. */
function markOf({ url }: NotifyOptions): string {
  return createHash("sha256").update(url).digest("hex").slice(0, 4);
}

function textsIn(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.filter((item) => typeof item === "string") : [];
}

/** Identifies the trouble of a backup at a date. It stays the same until the backup is complete again. */
function troubleIdOf(backup: ListedBackup, date: number): string {
  return JSON.stringify([backup.machine, backup.path, backup.doneAt, troubleOf(backup, date)]);
}
