/**
 * The gate: keeps this server and servers that are too old (`isTooOld`) out of one ring.
 *
 * To ignore each other is not enough: both sides would accept writes, and the ring would split. So one side stops.
 *
 * 1. At its first start, and in `ring upgrade --check`, this release asks the other servers, and refuses if one is too
 *    old (`lib/cli/server/gate_check.ts`). That misses the servers that are off, hidden or cut off.
 * 2. So a running server asks each live member for its status, once in each incarnation of that member. If one is too
 *    old, {@linkcode findReasonToYield} decides which side stops.
 * 3. A newcomer that is too old is refused before it gets into the list.
 *
 * In a ring with records of sites, the last release is too old as well: it would show one site at the name of another.
 * It is then always the side that stops.
 *
 * An old server is stopped with the REFUSE for a copied data folder (`Membership.handleCloneRejected`). It prints the
 * text and exits if the message has a longer uptime than its own, and otherwise answers with its own uptime.
 */
import metadata from "../../../deno.json" with { type: "json" };
import type { StatusAnswer } from "../../protocol/requests.ts";
import { encodeFrame, isJsonObject, parseFields } from "../../protocol/wire/frame.ts";
import { hasGate, isTooOld, lastRelease, upgradeRefusal, upgradeRequest } from "../../protocol/wire/last_release.ts";
import { isHidden, localAddressOf } from "../../ring/address.ts";
import type { Host } from "../../ring/effects.ts";
import { isLive, type Member, type MemberId } from "../../ring/membership/member.ts";
import type { Insert, Refuse } from "../../ring/message.ts";
import type { Input } from "../../ring/step.ts";
import { ignoring } from "../../runtime/errors.ts";
import { logger } from "../../runtime/log.ts";
import type { Job, Jobs } from "../jobs.ts";
import { ServerError } from "../options.ts";
import { askMember, type Dialler, statusMsMax } from "./dialler.ts";
import type { MemberList } from "./member_list.ts";

/** After so many milliseconds an upgrade is settled, even if some members have not answered. */
const settlingMs = 60_000;

const log = logger("server");

/** How much visitors depend on a server: 2 with a domain or `--site-url`, 1 if they can reach it, and otherwise 0. */
export function siteRankOf({ id, address, members, sites = [] }: StatusAnswer): number {
  const own = URL.parse(members.find((member) => member.id === id)?.web ?? "")?.hostname;
  if (own === undefined) return 0;
  if (sites.some(({ url }) => URL.parse(url)?.hostname !== own)) return 2;
  return isHidden(address) ? 0 : 1;
}

/** The servers that are not too old, as this one sees them. */
export interface RecentSide {
  /** The highest {@linkcode siteRankOf} among the live ones. */
  readonly rank: number;
  /** How long ago this server has first run this release, in milliseconds. */
  readonly upgradeAgeMs: number;
  /** Whether the upgrade is over, so that nobody may be there to install another release. */
  readonly isSettled: boolean;
}

/**
 * The old server for which this one has to stop; `undefined` if the old ones have to stop.
 *
 * The side that visitors depend on more goes on. Otherwise the latecomer stops: an old server that was already running
 * at the upgrade would have refused it. For the same reason, an upgrade that is not settled always yields to such a
 * server.
 */
export function findReasonToYield<Old extends { readonly rank: number; readonly uptimeMs: number }>(
  olds: readonly Old[],
  { rank, upgradeAgeMs, isSettled }: RecentSide,
): Old | undefined {
  return olds.find((old) => old.rank > rank || (old.uptimeMs > upgradeAgeMs && (old.rank === rank || !isSettled)));
}

/** The content of `gate.json`. The file exists as soon as the upgrade is settled. */
interface GateNote {
  /** The first start of this release, in milliseconds since 1970. */
  readonly since: number;
  /** The versions of the members that are too old, by their ids. */
  readonly tooOld: ReadonlyMap<MemberId, string>;
}

/** Reads the note in a data folder; `undefined` unless its server has settled with this release. */
export function readGateNote(folder: string): GateNote | undefined {
  const { oldest, since, tooOld } = parseFields(ignoring([Error], () => Deno.readTextFileSync(`${folder}/gate.json`)));
  if (oldest !== lastRelease || typeof since !== "number" || !isJsonObject(tooOld)) return undefined;
  return { since, tooOld: new Map(Object.entries(tooOld).map(([id, version]) => [id, String(version)])) };
}

interface GateOptions {
  readonly self: MemberId;
  /** The data folder, if the server has one. */
  readonly folder: string | undefined;
  readonly jobs: Pick<Jobs, "wake">;
  readonly dialler: Pick<Dialler, "dial" | "ask">;
  readonly driver: Pick<Host, "handle"> & { readonly members: Pick<MemberList, "all"> };
  /** The status of this server. */
  readonly status: () => StatusAnswer;
  readonly hasSites: () => boolean;
  readonly onFatal: (error: ServerError) => void;
}

/** A running server that is too old. */
interface OldServer {
  readonly member: Member;
  readonly status: StatusAnswer;
  readonly rank: number;
  readonly uptimeMs: number;
}

/** The gate of one server. The messages of other servers pass it on their way to the core. */
export class Gate implements Job {
  readonly purpose = "ask the other servers for their releases";
  readonly #options: GateOptions;
  readonly #since: number;
  readonly #tooOld: Map<MemberId, string>;
  /** The last answers of the members that are not too old. */
  readonly #recent = new Map<MemberId, { readonly incarnation: number; readonly rank: number }>();
  /** The members whose messages are dropped. Otherwise each restart of an old service would disturb the ring. */
  readonly #barred: Set<MemberId>;
  /** Those of them that have sent a message since they were asked: they may have been upgraded. */
  readonly #knocking = new Set<MemberId>();
  /** The last newcomer that has not answered. It is not waited for again when it repeats its INSERT. */
  #silentNewcomer: MemberId | undefined;
  #isSettled: boolean;

  constructor(options: GateOptions) {
    this.#options = options;
    const note = options.folder === undefined ? undefined : readGateNote(options.folder);
    this.#isSettled = note !== undefined;
    this.#since = Math.min(note?.since ?? Infinity, Date.now());
    this.#tooOld = new Map(note?.tooOld);
    this.#barred = new Set(this.#tooOld.keys());
  }

  /** The version of a member, if it was too old when it last answered. */
  versionIfTooOld(id: MemberId): string | undefined {
    return this.#tooOld.get(id);
  }

  /** Whether a release cannot be in this ring. */
  isTooOld(server: Pick<StatusAnswer, "version">): boolean {
    return isTooOld(server) || (!hasGate(server) && this.#options.hasSites());
  }

  /** Passes an input to the core, unless it is a message of a server that is too old. */
  handle(input: Input): void {
    if (input.type !== "message" || !this.#barred.has(input.message.from)) return this.#options.driver.handle(input);
    this.#knocking.add(input.message.from);
    void this.#options.jobs.wake(this);
  }

  /** The answer to the INSERT of a newcomer that names no recent `release`, if it is too old. */
  async refuseNewcomer({ from, address, passes }: Insert): Promise<Refuse | undefined> {
    const { self, driver, dialler } = this.#options;
    const isKnown = from === self || from === this.#silentNewcomer || driver.members.all.some(({ id }) => id === from);
    if (passes !== undefined || isKnown) return undefined;
    const status = await askMember(dialler, { id: from, address });
    // The core reports a newcomer that cannot be reached.
    if (status === undefined) this.#silentNewcomer = from;
    if (status === undefined || !this.isTooOld(status)) return undefined;
    const error = upgradeRequest(status, metadata.version);
    return { type: "REFUSE", from: self, to: from, intended: "", status: 403, error };
  }

  isDue(): boolean {
    return this.#others.some((member) => this.#needsAnswer(member)) || this.#maySettle;
  }

  async run(signal: AbortSignal): Promise<void> {
    const asked = this.#others.filter((member) => this.#needsAnswer(member));
    const answers = await Promise.all(asked.map((member) =>
      this.#ask(member, signal).catch((error) => {
        log.debug(() => `Cannot ask ${member.address} for its release: ${String(error)}`);
        // It may have been upgraded, and have a new address, which only its messages tell.
        this.#barred.delete(member.id);
      }).finally(() => this.#knocking.delete(member.id))
    ));
    if (signal.aborted) return;
    const olds = answers.filter((old) => old !== undefined);
    if (olds.length > 0) await this.#stopOneSide(olds, signal);
    else if (this.#maySettle) this.#settle();
  }

  get #others(): readonly Member[] {
    const { self, driver } = this.#options;
    return driver.members.all.filter(({ id }) => id !== self);
  }

  #needsAnswer(member: Member): boolean {
    const { id, incarnation } = member;
    if (this.#barred.has(id)) return this.#knocking.has(id);
    return isLive(member) && this.#recent.get(id)?.incarnation !== incarnation;
  }

  get #maySettle(): boolean {
    if (this.#isSettled || this.#options.driver.members.all.length === 0) return false;
    const areAllRecent = this.#others.every(({ id, status }) => status === "forgotten" || this.#recent.has(id));
    return areAllRecent || Date.now() - this.#since > settlingMs;
  }

  /** Asks a member for its release. If it is too old, also asks for its uptime, and returns it. */
  async #ask(member: Member, signal: AbortSignal): Promise<OldServer | undefined> {
    const { id, address, incarnation } = member;
    const status = await this.#options.dialler.ask(address, { type: "STATUS" }, { stallMs: statusMsMax, signal });
    if (status?.type !== "STATUS" || status.id !== id) throw new Error("another server has answered, or none");
    const rank = siteRankOf(status);
    if (this.isTooOld(status)) {
      this.#recent.delete(id);
      return { member, status, rank, uptimeMs: await this.#sendUptime({ member, status }, { uptime: 0, signal }) };
    }
    this.#recent.set(id, { incarnation, rank });
    this.#barred.delete(id);
    if (this.#tooOld.delete(id)) this.#settle();
    return undefined;
  }

  async #stopOneSide(olds: readonly OldServer[], signal: AbortSignal): Promise<void> {
    const { status, folder, onFatal } = this.#options;
    const ranks = this.#others.filter(isLive).map(({ id }) => this.#recent.get(id)?.rank ?? 0);
    const rank = Math.max(siteRankOf(status()), ...ranks);
    const reason = findReasonToYield(olds.filter((old) => isTooOld(old.status)), {
      rank,
      upgradeAgeMs: Date.now() - this.#since,
      isSettled: this.#isSettled,
    });
    if (reason !== undefined) {
      // Without the note, the next start is refused before it opens the data.
      if (folder !== undefined) ignoring([Error], () => Deno.removeSync(`${folder}/gate.json`));
      return onFatal(new ServerError("tooOld", upgradeRefusal(reason.status)));
    }
    for (const { status: { id, address, version } } of olds) {
      if (!this.#tooOld.has(id)) log.warn(`Stopped ${localAddressOf(address)}: its release ${version} is too old`);
      this.#tooOld.set(id, version);
      this.#barred.add(id);
    }
    this.#settle();
    await Promise.all(olds.map((old) => this.#sendUptime(old, { uptime: Number.MAX_SAFE_INTEGER, signal })));
    // Their last messages are no reason to ask them again.
    for (const { member } of olds) this.#knocking.delete(member.id);
  }

  /** Sends an uptime to an old server, which stops if its own is shorter. Otherwise returns that, in milliseconds. */
  async #sendUptime(
    { member: { id, address }, status }: Pick<OldServer, "member" | "status">,
    { uptime, signal }: { uptime: number; signal: AbortSignal },
  ): Promise<number> {
    const error = upgradeRequest(status, metadata.version);
    try {
      using connection = await this.#options.dialler.dial(address, { stallMs: statusMsMax, signal });
      connection.expectAnswer();
      await connection.send(
        encodeFrame({ type: "REFUSE", from: id, to: id, intended: id, status: 409, uptime, error }),
      );
      return Number((await connection.receive())?.value.uptime ?? 0);
    } catch (failure) {
      // It has stopped, perhaps because of another server.
      log.debug(() => `${address} has sent no uptime: ${String(failure)}`);
      return 0;
    }
  }

  #settle(): void {
    this.#isSettled = true;
    const { folder } = this.#options;
    const note = { oldest: lastRelease, since: this.#since, tooOld: Object.fromEntries(this.#tooOld) };
    try {
      if (folder !== undefined) Deno.writeTextFileSync(`${folder}/gate.json`, JSON.stringify(note), { mode: 0o600 });
    } catch (error) {
      // The next start asks the other servers again.
      log.debug(() => `Cannot note the upgrade: ${String(error)}`);
    }
  }
}
