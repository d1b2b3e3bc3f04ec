/**
 * Orders a certificate for host names or IP addresses (ACME, RFC 8555, section 7.4; RFC 8738):
 *
 * 1. The authority sends a challenge for each host name.
 * 2. It requests `http://HOST/.well-known/acme-challenge/TOKEN` (HTTP-01, section 8.3). Any server of the ring may get
 *    that request, and can answer it, as the response follows from the token and the account's key.
 * 3. It issues the certificate.
 */
import type { KeyObject } from "node:crypto";
import { isIP } from "node:net";
import { makeSigningRequest } from "../certificate.ts";
import {
  Account,
  type AccountOptions,
  AcmeError,
  type AcmeProblem,
  type Answer,
  describeProblem,
  errorPrefix,
  pause,
  pollMsDefault,
  pollMsMax,
  readObject,
} from "./account.ts";

/** How long to wait if the authority rejects an order because of its rate limit, in milliseconds. */
const limitedMs = 3_600_000;

/** How many host names the authority checks at a time, and how long that may take, in milliseconds. */
const validationsMax = 10;
const validationMsMax = 90_000;

/** The only profile in which Let's Encrypt certifies IP addresses. Its certificates are valid for 160 hours. */
const ipProfile = "shortlived";

/** The final states of an order or an authorization that has failed (RFC 8555, section 7.1.6). */
const failedStates: ReadonlySet<unknown> = new Set(["invalid", "expired", "deactivated", "revoked"]);

/** The certificate to order. */
export interface OrderOptions extends AccountOptions {
  readonly names: readonly string[];
  /** The key of the certificate. */
  readonly siteKey: KeyObject;
  /** The identifier of the certificate that it replaces (RFC 9773): such orders may be exempt from limits. */
  readonly replaces?: string | undefined;
}

/**
 * Orders a certificate. Returns it with its intermediate certificates, as PEM.
 *
 * @throws {AcmeError} if the authority does not issue it; names the host name that failed, if one did.
 */
export async function orderCertificate(options: OrderOptions): Promise<string> {
  const { names, siteKey, signal, pollMs = pollMsDefault } = options;
  const polling = { signal, pollMs };
  using account = await Account.open(options);
  const { location, text } = await openOrder(account, options);
  const order = readObject(text, location);
  await authorizeAll(account, textsIn(order.authorizations), polling);
  const request = makeSigningRequest(siteKey, names);
  const csr = request.toBase64({ alphabet: "base64url", omitPadding: true });
  await waitUntil(account, location, { ...polling, isReady: ({ status }) => status !== "pending" });
  await account.post(String(order.finalize), { csr }).catch((error) => {
    // The request was repeated, although the authority had received it.
    if (!(error instanceof AcmeError) || error.more.refusal?.type !== `${errorPrefix}orderNotReady`) throw error;
  });
  const done = await waitUntil(account, location, { ...polling, isReady: ({ status }) => status === "valid" });
  return (await account.post(String(done.certificate))).text;
}

/**
 * Lets the authority check host names, without issuing a certificate.
 *
 * @throws {AcmeError} like {@linkcode orderCertificate}.
 */
export async function validateNames(options: OrderOptions): Promise<void> {
  const { signal, pollMs = pollMsDefault } = options;
  using account = await Account.open(options);
  const { location, text } = await openOrder(account, options);
  await authorizeAll(account, textsIn(readObject(text, location).authorizations), { signal, pollMs });
}

/** The names of an order that have caused its error, each with the reason. Empty if the authority names none. */
export function reasonsByName(error: AcmeError, names: readonly string[]): ReadonlyMap<string, string> {
  const { others = [], refusal = {} } = error.more;
  const named = [
    ...[error, ...others].map(({ more: { host = "" }, message }) => [host, message] as const),
    ...objectsIn([refusal, ...objectsIn(refusal.subproblems)]).map((problem) =>
      [hostOf(problem), `The certificate authority did not accept ${describeProblem(problem)}`] as const
    ),
  ].filter(([name]) => names.includes(name));
  if (named.length > 0) return new Map(named);
  // Subproblems are optional (RFC 8555, section 6.7.1): a forbidden or rate-limited name may be only in the text.
  const words = new Set(String(refusal.detail).match(/\w(?:[\w.:@-]*\w)?/g));
  return new Map(names.filter((name) => words.has(name)).map((name) => [name, error.message]));
}

/** Posts an order. If the authority refuses it and does not say for which name, searches for that name by halving. */
async function openOrder(account: Account, options: OrderOptions): Promise<Answer> {
  const { names } = options;
  try {
    return await postOrder(account, options);
  } catch (error) {
    if (!(error instanceof AcmeError) || error.more.refusal === undefined) throw error;
    const isLimited = error.more.refusal.type === `${errorPrefix}rateLimited`;
    if (isLimited || reasonsByName(error, names).size > 0) throw error;
    const [host = ""] = names;
    if (names.length === 1) throw new AcmeError(error.message, { ...error.more, host });
    const half = Math.floor(names.length / 2);
    const failures: AcmeError[] = [];
    for (const part of [names.slice(0, half), names.slice(half)]) {
      await openOrder(account, { ...options, names: part, replaces: undefined }).catch(collectIn(failures));
    }
    throw mergeFailures(failures) ?? error;
  }
}

/** A handler that collects the errors of single host names, and rethrows all others. */
function collectIn(failures: AcmeError[]): (error: unknown) => void {
  return (error) => {
    if (!(error instanceof AcmeError) || error.more.host === undefined) throw error;
    failures.push(error, ...error.more.others ?? []);
  };
}

function mergeFailures([first, ...others]: readonly AcmeError[]): AcmeError | undefined {
  return first && new AcmeError(first.message, { ...first.more, others });
}

async function postOrder(account: Account, { names, replaces }: OrderOptions): Promise<Answer> {
  const { newOrder, renewalInfo, profiles } = account.directory;
  const identifiers = names.map((value) => ({ type: isIP(value) === 0 ? "dns" : "ip", value }));
  const needsProfile = identifiers.some(({ type }) => type === "ip") && profiles.includes(ipProfile);
  const order = { identifiers, ...(needsProfile && { profile: ipProfile }) };
  if (replaces === undefined || renewalInfo === undefined) {
    return await account.post(newOrder, order);
  }
  try {
    return await account.post(newOrder, { ...order, replaces });
  } catch (error) {
    // The authority rejects `replaces` if the certificate belongs to another account, or was already replaced.
    if (!(error instanceof AcmeError) || error.more.retryAfterMs !== undefined) throw error;
    return await account.post(newOrder, order);
  }
}

/** Validates all host names. Goes on after a name has failed, so that one order finds all such names. */
async function authorizeAll(account: Account, urls: readonly string[], polling: Polling): Promise<void> {
  const failures: AcmeError[] = [];
  const noteFailure = collectIn(failures);
  try {
    for (let start = 0; start < urls.length; start += validationsMax) {
      const pending: string[] = [];
      for (const url of urls.slice(start, start + validationsMax)) {
        if (await acceptChallenge(account, url).catch(noteFailure)) pending.push(url);
      }
      const giveUpAt = performance.now() + validationMsMax;
      for (const url of pending) {
        await waitUntil(account, url, { ...polling, giveUpAt, isReady: ({ status }) => status === "valid" }).catch(
          noteFailure,
        );
      }
    }
  } catch (error) {
    // The failed names may be the cause: they use up the time, and make the order invalid.
    if (failures.length === 0) throw error;
  }
  if (failures.length > 0) throw mergeFailures(failures);
}

/** Accepts the HTTP-01 challenge for one host name. Returns `false` if the name needs no check. */
async function acceptChallenge(account: Account, url: string): Promise<boolean> {
  const authorization = readObject((await account.post(url)).text, url);
  if (authorization.status === "valid") return false;
  // The authority may return an old order, whose authorization has failed before.
  if (failedStates.has(authorization.status)) throw failureOf(authorization);
  const host = hostOf(authorization);
  const challenge = objectsIn(authorization.challenges).find(({ type }) => type === "http-01");
  if (challenge === undefined) {
    throw new AcmeError(`The certificate authority offers no HTTP challenge for ${host}`, { host });
  }
  // An earlier order may have begun the check.
  if (challenge.status === "processing") return true;
  try {
    await account.post(String(challenge.url), {});
  } catch (error) {
    if (!(error instanceof AcmeError) || error.more.refusal === undefined) throw error;
    // The authority may refuse the retry of a request whose answer was lost. The check has begun then.
    const { status, challenges } = readObject((await account.post(url)).text, url);
    if (status === "pending" && !objectsIn(challenges).some(({ status }) => status === "processing")) throw error;
  }
  return true;
}

/** When to stop polling, and the pause between two polls in milliseconds. */
interface Polling {
  readonly signal: AbortSignal;
  readonly pollMs: number;
}

type Resource = Readonly<Record<string, unknown>>;

/** Polls a resource until it is ready, has failed, or `performance.now()` has passed `giveUpAt`. */
async function waitUntil(
  account: Account,
  url: string,
  { signal, pollMs, isReady, giveUpAt = Infinity }: Polling & {
    isReady: (resource: Resource) => boolean;
    giveUpAt?: number;
  },
): Promise<Resource> {
  for (;;) {
    const { text, retryAfterMs = pollMs } = await account.post(url);
    const resource = readObject(text, url);
    if (isReady(resource)) return resource;
    if (failedStates.has(resource.status) || performance.now() > giveUpAt) throw failureOf(resource);
    await pause(Math.min(retryAfterMs, pollMsMax), signal);
  }
}

/** The reason why an authorization or an order has failed. */
function failureOf(resource: Resource): AcmeError {
  const host = hostOf(resource);
  const errors = [resource, ...objectsIn(resource.challenges)].map(({ error }) => error);
  const problem: AcmeProblem | undefined = objectsIn(errors)[0];
  const reason = problem === undefined ? `its state is "${String(resource.status)}"` : describeProblem(problem);
  const retry = problem?.type === `${errorPrefix}rateLimited` ? { retryAfterMs: limitedMs } : {};
  if (host === "") {
    return new AcmeError(`The certificate authority rejected the order: ${reason}`, {
      ...retry,
      ...(problem && { refusal: problem }),
    });
  }
  const isUnreachable = unreachableTypes.has(String(problem?.type).replace(errorPrefix, ""));
  const what = isUnreachable ? `did not find this ring at http://${host}/` : `did not accept ${host}`;
  return new AcmeError(`The certificate authority ${what}: ${reason}`, { host, isNotFound: isUnreachable, ...retry });
}

/** The types of errors that mean that the authority did not reach this ring at the host name. */
const unreachableTypes: ReadonlySet<string> = new Set(["connection", "dns", "incorrectResponse", "unauthorized"]);

function hostOf({ identifier }: Resource): string {
  const [{ value = "" } = {}] = objectsIn([identifier]);
  return String(value);
}

function textsIn(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.map(String) : [];
}

function objectsIn(value: unknown): readonly Resource[] {
  if (!Array.isArray(value)) return [];
  return value.filter((one) => typeof one === "object" && one !== null);
}
