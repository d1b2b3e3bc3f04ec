/**
 * Decides which certificate serves a name, and which names to order when. It has no clock and no state.
 *
 * A server orders one certificate for all its names, except those that fail. That needs the fewest certificates, and
 * serves clients without SNI. A name that fails keeps its last certificate, and is retried apart from the others.
 *
 * A certificate from another authority is replaced once all servers with its name agree on that. An unknown authority,
 * of a certificate or of a server, is no reason for an order.
 *
 * The pauses follow https://letsencrypt.org/docs/rate-limits/. Times are in milliseconds since 1970.
 */
import { isIP } from "node:net";

const hourMs = 3_600_000;

/** The pause after a failure, doubled with each. Let's Encrypt allows one failure a day for ever. */
const retryMs = { min: 10 * 60_000, max: 24 * hourMs };

/** How often a name may fail in an hour. Let's Encrypt allows 5. */
const hourlyFailuresMax = 4;

/** After this many failures in a row, a restart no longer shortens the pause. Let's Encrypt allows 1,152. */
const hurriedFailuresMax = 500;

/**
 * In this last part of its life, a certificate is also replaced by one with fewer names, from any authority, or that the
 * ring cannot store.
 */
const lastLife = 1 / 10;

/**
 * How long a certificate from an early renewal is kept at least, unless that is more than this part of its life. Let's
 * Encrypt allows one certificate for the same names in 34 hours.
 */
const keptMin = { ms: 48 * hourMs, life: 1 / 3 };

/** The facts that the ring records when it gets a certificate. A stored certificate may lack them. */
export interface OrderNote {
  /** The URL of the authority's directory. */
  readonly authority?: string;
  /** Counts instead of `validFrom` to find the newest certificate: authorities backdate by different times. */
  readonly sortedAt?: number;
  /** Whether it has replaced a certificate that was due in the first half of its life. */
  readonly isEarly?: boolean;
}

/** The facts about a certificate. */
export interface Certificate extends OrderNote {
  readonly id: string;
  readonly names: ReadonlySet<string>;
  readonly validFrom: number;
  readonly validTo: number;
  readonly renewAt: number;
  /** Whether its key is not that of the server's current secret. */
  readonly hasOldKey: boolean;
}

/** The failures of a name since its last certificate. */
export interface Failure {
  readonly count: number;
  /** When the last attempts began, the latest first. */
  readonly times: readonly number[];
  readonly reason: string;
  /** Whether the authority had another reason than that it did not find the ring. A stored failure may lack it. */
  readonly isRefused?: boolean;
  /** The pause that the authority has asked for, or 0. */
  readonly retryAfterMs: number;
  /** The start of the name's newest certificate at that time, or 0. A later certificate ends the failure. */
  readonly certifiedFrom: number;
}

/** All that one server knows. */
export interface Facts<Known extends Certificate = Certificate> {
  readonly names: readonly string[];
  /** The certificates whose keys it has, whichever server has ordered them, and with whichever flags. */
  readonly certificates: readonly Known[];
  readonly failures: ReadonlyMap<string, Failure>;
  /** The authority of this server, and those of the other servers with a name; `undefined` for an unknown one. */
  readonly authority: string;
  readonly otherAuthoritiesOf: (name: string) => readonly (string | undefined)[];
  readonly startedAt: number;
  readonly now: number;
}

/** An order that is due. */
export interface OrderPlan {
  readonly names: readonly string[];
  /** The names that are the reason for the order. It ends if they all fail. */
  readonly needed: readonly string[];
  /** The needed names that have failed before. They are validated first, so that a retry costs the others nothing. */
  readonly retried: readonly string[];
}

/** The certificate for a name. It has expired only if all others have, too. */
export function certificateFor<Known extends Certificate>(name: string, facts: Facts<Known>): Known | undefined {
  const { certificates, now } = facts;
  const ranksOf = (one: Known) => [isValid(one, now), !isForeign(one, facts), now < one.renewAt];
  return bestOf(certificates.filter(({ names }) => names.has(name)), ranksOf);
}

/** The certificate for clients without SNI. Addresses count most, as no client sends an address by SNI. */
export function defaultCertificate<Known extends Certificate>(facts: Facts<Known>): Known | undefined {
  const { names, certificates, now } = facts;
  const addresses = names.filter((name) => isIP(name) !== 0);
  return bestOf(
    certificates.filter((one) => countIn(one, names) > 0),
    (
      one,
    ) => [isValid(one, now), countIn(one, addresses), !isForeign(one, facts), now < one.renewAt, countIn(one, names)],
  );
}

/** The order to place now, if any. */
export function planOrder(facts: Facts): OrderPlan | undefined {
  const { certificates, now } = facts;
  const fresh = certificates.filter((one) => now < one.renewAt && !isForeign(one, facts));
  const hasForeign = certificates.some((one) => isForeign(one, facts));
  const names = facts.names.filter((name) => !isWaiting(name, facts) && !(hasForeign && keepsAuthority(name, facts)));
  const retried = names.filter((name) => failureOf(name, facts) !== undefined);
  const needed = names.filter((name) => retried.includes(name) || !fresh.some((one) => one.names.has(name)));
  return needed.length === 0 ? undefined : { names, needed, retried };
}

/** Whether an order replaces a certificate that is about to expire, or has expired. */
export function isUrgent({ needed }: OrderPlan, facts: Facts): boolean {
  return needed.map((name) => certificateFor(name, facts)).some((held) =>
    held !== undefined && isEnding(held, facts.now)
  );
}

/** Whether a certificate is known to be from another authority than this server's. */
export function isForeign({ authority }: Certificate, facts: Facts): boolean {
  return authority !== undefined && authority !== facts.authority;
}

/** The note for a new certificate. `old` is the certificate that was due, if one was. */
export function orderNoteFor(
  { validFrom, old }: { readonly validFrom: number; readonly old: Certificate | undefined },
  facts: Facts,
): OrderNote {
  const { certificates, authority, now } = facts;
  const times = certificates.map((one) => sortingTimeOf(one) + (isForeign(one, facts) ? 1 : 0));
  const isEarly = old !== undefined && !old.hasOldKey && now < (old.validFrom + old.validTo) / 2;
  return { authority, sortedAt: Math.max(validFrom, ...times), isEarly };
}

/** The earliest renewal that an authority can ask for. Its window may stay in the past for each new certificate. */
export function renewAtMinOf({ validFrom, validTo, isEarly }: Certificate): number {
  return isEarly ? validFrom + Math.min(keptMin.ms, (validTo - validFrom) * keptMin.life) : -Infinity;
}

/** The names to leave out if the authority accepts each name, but refuses them together: the new ones. */
export function suspectsAmong(names: readonly string[], { certificates, now }: Facts): readonly string[] {
  const suspects = names.filter((name) => !certificates.some((one) => one.names.has(name) && isValid(one, now)));
  return suspects.length < names.length ? suspects : [];
}

/** The failure of a name, unless it has got a certificate since. */
export function failureOf(name: string, facts: Facts): Failure | undefined {
  const failure = facts.failures.get(name);
  return failure !== undefined && certifiedFrom(name, facts) <= failure.certifiedFrom ? failure : undefined;
}

/** Counts one more failure of a name. */
export function nextFailure(
  { name, ...result }: { readonly name: string } & Pick<Failure, "reason" | "isRefused" | "retryAfterMs">,
  facts: Facts,
): Failure {
  const { count = 0, times: earlier = [] } = failureOf(name, facts) ?? {};
  const times = [facts.now, ...earlier].slice(0, hourlyFailuresMax);
  return { count: count + 1, times, ...result, certifiedFrom: certifiedFrom(name, facts) };
}

/** When to retry a name. A restart retries at once, as far as the limits allow: the owner may have mended the cause. */
export function retryAtOf({ count, times, retryAfterMs }: Failure, { startedAt }: Facts): number {
  const [last = 0] = times;
  const isHurried = last < startedAt && count < hurriedFailuresMax;
  const pauseMs = isHurried ? 0 : Math.max(pauseMsAfter(count), retryAfterMs);
  return Math.max(last + pauseMs, (times[hourlyFailuresMax - 1] ?? -Infinity) + hourMs);
}

/** The pause after this many failures in a row. */
export function pauseMsAfter(failures: number): number {
  return Math.min(retryMs.max, retryMs.min * 2 ** (failures - 1));
}

/** Whether a certificate had expired when another one was issued. A server's wrong clock cannot make this true. */
export function isObsolete({ validTo }: Certificate, { certificates, now }: Facts): boolean {
  return validTo < now && certificates.some(({ validFrom }) => validTo < validFrom);
}

/** Whether a certificate was issued after another one. Within one second, all servers still choose the same. */
export function isNewer(a: Certificate, b: Certificate): boolean {
  const ranksOf = (one: Certificate) => [sortingTimeOf(one), one.validFrom, !one.hasOldKey, one.names.size];
  return compareRanks([...ranksOf(a), a.id > b.id], [...ranksOf(b), false]) > 0;
}

function sortingTimeOf({ validFrom, sortedAt = validFrom }: Certificate): number {
  return sortedAt;
}

/**
 * Whether this server must not replace a name's certificate with one from its own authority, as the servers disagree. It
 * also leaves the renewal to a server that names the certificate's authority: its own may be one for tests.
 */
function keepsAuthority(name: string, facts: Facts): boolean {
  const held = certificateFor(name, facts);
  if (held === undefined || !isForeign(held, facts) || isEnding(held, facts.now)) return false;
  const others = facts.otherAuthoritiesOf(name);
  return facts.now < held.renewAt ? others.some((other) => other !== facts.authority) : others.includes(held.authority);
}

function isEnding({ validFrom, validTo }: Certificate, now: number): boolean {
  return validTo - now < (validTo - validFrom) * lastLife;
}

function isWaiting(name: string, facts: Facts): boolean {
  const failure = failureOf(name, facts);
  return failure !== undefined && facts.now < retryAtOf(failure, facts);
}

function certifiedFrom(name: string, { certificates }: Facts): number {
  return Math.max(0, ...certificates.filter(({ names }) => names.has(name)).map(({ validFrom }) => validFrom));
}

function isValid({ validFrom, validTo }: Certificate, now: number): boolean {
  return validFrom <= now && now < validTo;
}

function countIn(certificate: Certificate, names: readonly string[]): number {
  return names.filter((name) => certificate.names.has(name)).length;
}

/** Criteria, the most important first. More is better. */
type Ranks = readonly (number | boolean)[];

/** The newest of the certificates with the highest ranks. */
function bestOf<Known extends Certificate>(all: readonly Known[], ranksOf: (one: Known) => Ranks): Known | undefined {
  return all.toSorted((a, b) => compareRanks(ranksOf(b), ranksOf(a)) || (isNewer(a, b) ? -1 : 1))[0];
}

function compareRanks(a: Ranks, b: Ranks): number {
  return a.map((rank, index) => Number(rank) - Number(b[index])).find((difference) => difference !== 0) ?? 0;
}
