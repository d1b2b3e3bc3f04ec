/**
 * Site looks: once a minute, this server connects to the site port of every other one that is not hidden.
 * `lib/status/site_problems.ts` judges the results of all servers.
 *
 * A look goes to the member's own address, so it needs no further permission. It sends no request, so no log or counter
 * has it: it ends its side of the connection, and waits for the server to end the other. A frozen process does not.
 */
import { addAbortListener } from "node:events";
import type { Files } from "../../files/backend.ts";
import { isDismissedAt } from "../../files/internal_files.ts";
import { optional } from "../../protocol/field.ts";
import type { Condition, SiteLook } from "../../protocol/requests.ts";
import { connectTcp } from "../../protocol/wire/opening.ts";
import { type HostAndPort, isHidden, parseAddress } from "../../ring/address.ts";
import { isLive, type Member, type MemberId } from "../../ring/membership/member.ts";
import { abortAfter, type Clock, systemClock } from "../../runtime/clock.ts";
import { logger } from "../../runtime/log.ts";
import { hashOf } from "../../status/found_problem.ts";
import { idOfClosedPort } from "../../status/site_problems.ts";
import type { Job } from "../jobs.ts";
import { askMember, type Dialler } from "../peers/dialler.ts";
import type { HealthNotes, NotedSite } from "./health_notes.ts";

/** The time between two looks, the longest look, and how long a port may be closed, in milliseconds. */
const lookMs = 60_000;
const answerMsMax = 5000;
const closedMsMax = 5 * 60_000;

/** A port that was never open is tried again after so many milliseconds: its server may only just have started. */
const secondLookMs = 5000;

const log = logger("server");

interface SiteLooksOptions {
  readonly self: MemberId;
  readonly site: Condition["site"];
  readonly members: () => readonly Member[];
  readonly notes: Pick<HealthNotes, "sites" | "noteChange">;
  readonly backend: Pick<Files, "look">;
  readonly dialler: Pick<Dialler, "ask">;
  readonly clock?: Pick<Clock, "now" | "date">;
}

/** The last look at one member. Times are those of `Clock.now`. */
interface LastLook {
  readonly at: number;
  /** Its record at that time. */
  readonly member: Member;
  /** The incarnation in which it has named its port. */
  readonly askedIn: number | undefined;
  readonly isOpen: boolean;
  /** The first of the looks that have failed in a row while it was live. */
  readonly failingSince: number | undefined;
}

/** The looks of one server. */
export class SiteLooks implements Job {
  readonly purpose = "probe the site ports of the other servers";
  /** Counts the changes that may begin or end a problem. */
  version = 0;
  readonly #options: SiteLooksOptions;
  readonly #clock: Pick<Clock, "now" | "date">;
  readonly #last = new Map<MemberId, LastLook>();

  constructor(options: SiteLooksOptions) {
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
  }

  /** The part of this server's condition. */
  get condition(): Pick<Condition, "site" | "siteLooks" | "neverReached"> {
    const { site, notes } = this.#options;
    const siteLooks = [...notes.sites].flatMap(([server, { port, dismissals, closedSince }]): SiteLook[] => {
      if (port === undefined || dismissals === undefined) return [];
      const isOpen = this.#last.get(server)?.isOpen ?? false;
      return [{ server, port, dismissals, isOpen, ...optional("closedSince", closedSince) }];
    });
    const neverReached = [...this.#last].flatMap(([server, { at, failingSince = at }]) => {
      const { port, hasSiteUrl } = notes.sites.get(server) ?? {};
      const hasFailedTwice = this.#isNeverReached(server) && at - failingSince >= secondLookMs;
      return port === undefined || hasSiteUrl || !hasFailedTwice ? [] : [{ server, port }];
    });
    return { ...optional("site", site), siteLooks, ...(neverReached.length > 0 && { neverReached }) };
  }

  /**
   * Whether visitors are meant to reach a member. A hidden one needs a proxy or a tunnel, which `--site-url` names. All
   * parts of a server use this decision.
   */
  isForVisitors({ id, address, web }: Member): boolean {
    const { self, site, notes } = this.#options;
    const hasSiteUrl = id === self ? site?.siteUrl !== undefined : notes.sites.get(id)?.hasSiteUrl === true;
    return web !== undefined && (hasSiteUrl || !isHidden(address));
  }

  isDue(): boolean {
    return this.#others.some((member) => this.#isDue(member));
  }

  async run(signal: AbortSignal): Promise<void> {
    const others = this.#others;
    for (const known of [this.#last, this.#options.notes.sites]) {
      for (const id of known.keys()) if (others.every((member) => member.id !== id)) known.delete(id);
    }
    await Promise.all(others.filter((member) => this.#isDue(member)).map((member) => this.#look(member, signal)));
  }

  get #others(): readonly Member[] {
    return this.#options.members().filter(({ id, status }) => id !== this.#options.self && status !== "forgotten");
  }

  #isDue(member: Member): boolean {
    const last = this.#last.get(member.id);
    const isFirstFailure = last !== undefined && last.failingSince === last.at && this.#isNeverReached(member.id);
    return last === undefined || this.#clock.now() - last.at >= (isFirstFailure ? secondLookMs : lookMs) ||
      member.incarnation !== last.member.incarnation || isLive(member) !== isLive(last.member);
  }

  /** Whether this server looks at the site port of a member, and has never found it open. */
  #isNeverReached(id: MemberId): boolean {
    const [noted, last] = [this.#options.notes.sites.get(id), this.#last.get(id)];
    return noted?.port !== undefined && noted.dismissals === undefined && !isHidden(last?.member.address ?? "");
  }

  async #look(member: Member, signal: AbortSignal): Promise<void> {
    const { id, address, incarnation } = member;
    const [at, last, noted] = [this.#clock.now(), this.#last.get(id), this.#options.notes.sites.get(id)];
    const named = isLive(member) && last?.askedIn !== incarnation ? await this.#askForSite(member, signal) : undefined;
    const site = named === undefined || named.place === noted?.place ? noted : named;
    const host = isHidden(address) ? undefined : parseAddress(address)?.host;
    const isOpen = host !== undefined && site?.port !== undefined && await answers({ host, port: site.port }, signal);
    if (signal.aborted) return;
    const failingSince = isOpen || !isLive(member) ? undefined : last?.failingSince ?? at;
    const look = { at, member, askedIn: named ? incarnation : last?.askedIn, isOpen, failingSince };
    this.#last.set(id, look);
    if (site === undefined) return;
    const next = this.#afterLook(site, look);
    if (next.closedSince !== noted?.closedSince || (!isLive(member) && isOpen !== last?.isOpen)) this.version++;
    this.#options.notes.sites.set(id, next);
    if (JSON.stringify(next) !== JSON.stringify(noted)) this.#options.notes.noteChange();
  }

  #afterLook(site: NotedSite, { at, isOpen, failingSince = at }: LastLook): NotedSite {
    const { dismissals: former, closedSince, ...unreached } = site;
    let dismissals = former ?? 0;
    while (isDismissedAt(this.#options.backend, idOfClosedPort({ server: site.server, dismissals }))) dismissals++;
    if (isOpen) return { ...unreached, dismissals };
    if (dismissals !== former) return unreached;
    if (closedSince !== undefined || at - failingSince < closedMsMax) return site;
    return { ...site, closedSince: Math.max(0, Math.round(this.#clock.date() - (at - failingSince))) };
  }

  /** Asks a member where its site is; `undefined` if it does not answer. */
  async #askForSite({ id, address }: Member, signal: AbortSignal): Promise<NotedSite | undefined> {
    const asking = { with: "condition", stallMs: answerMsMax, signal } as const;
    const answer = await askMember(this.#options.dialler, { id, address }, asking);
    if (answer === undefined) return undefined;
    const { site } = answer.condition ?? {};
    const url = URL.parse(site?.web ?? "");
    return {
      server: id,
      place: hashOf([address, url, site?.siteUrl]),
      hasSiteUrl: site?.siteUrl !== undefined,
      ...(url && { port: Number(url.port) || (url.protocol === "https:" ? 443 : 80) }),
    };
  }
}

/** Whether a running program listens at a port. */
async function answers(target: HostAndPort, stop: AbortSignal): Promise<boolean> {
  using held = new DisposableStack();
  using timeout = abortAfter(answerMsMax);
  const signal = AbortSignal.any([stop, timeout.signal]);
  try {
    const conn = held.use(await connectTcp({ ...target, signal }));
    held.use(addAbortListener(signal, () => held.dispose()));
    await conn.closeWrite();
    await conn.read(new Uint8Array(1));
    return true;
  } catch (error) {
    log.debug(() => `Cannot reach the site port ${target.port} of ${target.host}: ${String(error)}`);
    return false;
  }
}
