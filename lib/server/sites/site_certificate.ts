/**
 * The certificate of a site: the ring orders it from an authority that browsers trust, and renews it.
 *
 * The live server with the lowest id orders it. The others wait longer, and order one only if that server has not
 * succeeded. The certificate is stored as a file on all servers, and clients cannot read it. The keys of the account
 * and of the site are derived from the ring's secret: so no key is sent, every server can answer the authority, and the
 * certificate fits each of them.
 *
 * After a change of the secret, the certificate has the key of the old one. Each server has saved that key in its
 * folder, and uses the certificate until there is one for the new key.
 */
import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { Account, AcmeError } from "../../certificates/acme/account.ts";
import { orderCertificate } from "../../certificates/acme/order.ts";
import { fetchRenewalInfo } from "../../certificates/acme/renewal_info.ts";
import { type DerivedKey, deriveKey, renewalIdOf } from "../../certificates/certificate.ts";
import { receiveFile, sourceOf } from "../../files/file_request.ts";
import type { Backend } from "../../files/server_backend.ts";
import { messageOf } from "../../runtime/errors.ts";
import { logger } from "../../runtime/log.ts";
import { errorLengthMax } from "../../protocol/field.ts";
import { ownNames } from "../../protocol/own_files/own_files.ts";
import { Credentials, CredentialsError, dayOf } from "../../protocol/wire/credentials.ts";
import type { Secret } from "../../protocol/wire/secret.ts";
import type { MemberId } from "../../ring/membership/member.ts";
import type { Replaceable } from "../../ring/request.ts";
import type { BodyReader } from "../../storage/store.ts";
import type { Reply } from "../../web/http/reply.ts";
import { challengeFolder } from "../../web/web_options.ts";
import type { Driver } from "../driver.ts";
import type { Job } from "../jobs.ts";

/** How often to check whether the ring has a new certificate, or needs one, in milliseconds. */
const lookMsDefault = 1_000;

/** How much longer each server waits than the one before it in the order of ids, in milliseconds. */
const patienceMsDefault = 10 * 60_000;

/** How long an order may take, in milliseconds. */
const orderMsMax = 5 * 60_000;

/**
 * How long to wait after a failure, in milliseconds, doubled with each: Let's Encrypt refuses clients that fail five
 * times in an hour ("Rate Limits").
 */
const retryMs = { min: 10 * 60_000, max: 24 * 3_600_000 };

/** How many checks to wait before the next attempt if the ring cannot store a certificate. */
const looksUntilStored = 10;

/** After which part of its life a certificate is renewed, unless the authority names another time. */
const lifeUsed = 2 / 3;

/**
 * How often to ask the authority for that time, in milliseconds. The authority can set another interval between `min`
 * and `max`.
 */
const askMs = { usual: 6 * 3_600_000, min: 60_000, max: 24 * 3_600_000 };

/** How long such a request may take, in milliseconds. */
const askMsMax = 30_000;

/** An upper limit for the bytes of a certificate with its chain. */
const certificateBytesMax = 32 * 1024;

/** The file in a server's folder with the key of the certificate that it uses. */
const keyName = "https.key";

const log = logger("server");

/** Where certificates come from. */
export interface AuthorityOptions {
  /** The URL of its directory. */
  readonly directory: string;
  /** The root certificate for this URL, if it is not one that browsers trust. */
  readonly authority?: string;
  /** The contact of the account, as `mailto:…`. */
  readonly contact?: string;
  readonly lookMs?: number;
  readonly patienceMs?: number;
  /** The pause between two polls of an order, in milliseconds. */
  readonly pollMs?: number;
}

/** Dependencies and settings of {@linkcode SiteCertificate}. */
export interface SiteCertificateOptions extends AuthorityOptions {
  readonly names: readonly string[];
  readonly secret: Secret;
  /** The server's folder; absent if it keeps its data in memory. */
  readonly folder: string | undefined;
  readonly self: MemberId;
  readonly backend: Backend;
  readonly driver: Pick<Driver, "fail"> & { readonly node: { readonly circle: readonly { readonly id: MemberId }[] } };
  /** Called with each new certificate, to be used from now on. */
  readonly onCertificate: (credentials: Credentials) => void;
}

/** A certificate for this site, and when to renew it. */
interface Kept {
  readonly credentials: Credentials;
  /** In milliseconds since 1970. */
  readonly renewAt: number;
  /** Whether the secret of the ring was changed after the certificate was ordered. */
  readonly hasOldKey: boolean;
}

/** A certificate that the authority has issued, and that the ring does not have yet. */
interface Issued {
  readonly certificate: string;
  readonly kept: Kept | undefined;
  /** The certificate that it replaces. */
  readonly replaces: Replaceable;
}

/** Gets and renews the certificate of one server's web front. */
export class SiteCertificate {
  /** Why the last order has failed, if it has. */
  failure: string | undefined;
  readonly #options: SiteCertificateOptions;
  readonly #accounts: readonly DerivedKey[];
  /** Keys for which certificates may exist, as PEM. The first one is for new certificates. */
  readonly #siteKeys: readonly string[];
  readonly #abort = new AbortController();
  #timer: ReturnType<typeof setInterval> | undefined;
  #ordering: Promise<void> | undefined;
  /** The certificate that the ring has, by the hash of its file. */
  #read: { readonly sha256: string; readonly kept: Kept | undefined } | undefined;
  #used: Kept | undefined;
  #issued: Issued | undefined;
  /** Why the ring cannot store a certificate. It is kept so that the same reason is logged only once. */
  #obstacle: string | undefined;
  /** When the authority wants a certificate to be renewed, in milliseconds since 1970. */
  #suggestion: { readonly kept: Kept; readonly renewAt: number } | undefined;
  /** When to ask the authority again, in milliseconds of `performance.now()`. */
  #askAt = -Infinity;
  #asking: Promise<void> | undefined;
  /** When a certificate became due, and when to try again, in milliseconds of `performance.now()`. */
  #dueSince: number | undefined;
  #retryAt = -Infinity;
  #failures = 0;

  constructor(options: SiteCertificateOptions) {
    this.#options = options;
    const keysFor = (purpose: string) => options.secret.all.map((secret) => deriveKey(secret.derive(purpose, [])));
    this.#accounts = keysFor("acme account key");
    const derived = keysFor("site key").map(({ key }) => pemOf(key));
    this.#siteKeys = [...derived, ...readKey(options.folder)];
  }

  get names(): readonly string[] {
    return this.#options.names;
  }

  /** Looks for certificates from now on. */
  start(): void {
    const { lookMs = lookMsDefault } = this.#options;
    this.#timer = setInterval(() => this.#lookSafely(), lookMs);
    this.#lookSafely();
  }

  /** Stops looking, and ends an order that is under way. */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.#abort.abort();
    await Promise.all([this.#ordering, this.#asking]);
  }

  /**
   * The answer to a challenge of the authority, even if another server has ordered the certificate; `undefined` for
   * other URLs.
   */
  answerChallenge(url: string): Reply | undefined {
    const [, token] =
      /^([\w-]{1,200})$/.exec(url.startsWith(`/${challengeFolder}`) ? url.slice(challengeFolder.length + 1) : "") ?? [];
    const [account] = this.#accounts;
    if (token === undefined || account === undefined) return undefined;
    const body = Account.keyAuthorization(token, account);
    return { headers: { "Content-Type": "application/octet-stream" }, body };
  }

  /** The name of the file with the certificate for these hosts. */
  get #fileName(): string {
    return `${ownNames.certificates}${this.#options.names.toSorted().join("+").slice(0, 200)}.pem`;
  }

  #lookSafely(): void {
    try {
      this.#look();
    } catch (error) {
      this.#options.driver.fail(error);
    }
  }

  #look(): void {
    const { backend, patienceMs = patienceMsDefault } = this.#options;
    if (this.#ordering !== undefined || !backend.isCurrent) return;
    const kept = this.#issued?.kept ?? this.#readKept();
    if (kept !== undefined && kept !== this.#used) this.#use(kept);
    const now = performance.now();
    if (kept !== undefined && now >= this.#askAt) {
      this.#askAt = Infinity;
      this.#asking = this.#askWhenToRenew(kept);
    }
    if (this.#issued === undefined) {
      if (kept !== undefined && !this.#isDue(kept)) {
        this.#dueSince = undefined;
        return;
      }
      this.#dueSince ??= now;
      // After a change of the secret, waits one turn longer: the authority may ask any server, so all must have the new
      // secret.
      const turn = this.#rank + (kept?.hasOldKey ? 1 : 0);
      if (now < this.#dueSince + turn * patienceMs) return;
    }
    if (now < this.#retryAt || !this.#canStore()) return;
    this.#ordering = this.#order(kept).finally(() => this.#ordering = undefined);
  }

  #use(kept: Kept): void {
    const { onCertificate, folder } = this.#options;
    const { credentials } = kept;
    this.#used = kept;
    onCertificate(credentials);
    const { key, validTo = new Date(0) } = credentials;
    log.info(`HTTPS uses a certificate that is valid to ${dayOf(validTo)}`);
    if (folder !== undefined && key !== undefined) saveKey(folder, key);
  }

  #isDue(kept: Kept): boolean {
    const { renewAt } = this.#suggestion?.kept === kept ? this.#suggestion : kept;
    return kept.hasOldKey || Date.now() >= renewAt;
  }

  /** Whether the ring would accept a certificate. Authorities issue only a few for the same names in a week. */
  #canStore(): boolean {
    const refusal = this.#options.backend.putRefusal(this.#fileName, certificateBytesMax)?.error;
    if (refusal !== undefined) this.#waitForRing(refusal);
    return refusal === undefined;
  }

  #waitForRing(obstacle: string): void {
    const { lookMs = lookMsDefault } = this.#options;
    this.#retryAt = performance.now() + looksUntilStored * lookMs;
    if (obstacle === this.#obstacle) return;
    this.#obstacle = obstacle;
    log.warn(
      this.#issued === undefined
        ? `Orders no certificate until the ring can store one: ${obstacle}`
        : `Stores the new certificate later: ${obstacle}`,
    );
  }

  /** Asks the authority when to renew a certificate: it may be earlier, because it revokes the certificate. */
  async #askWhenToRenew(kept: Kept): Promise<void> {
    const { directory, authority } = this.#options;
    const signal = AbortSignal.any([this.#abort.signal, AbortSignal.timeout(askMsMax)]);
    let pauseMs = askMs.usual;
    try {
      const info = await fetchRenewalInfo(parse(kept), { directory, authority, signal });
      if (info !== undefined) {
        const { start, end, askAgainMs = askMs.usual } = info;
        pauseMs = Math.min(askMs.max, Math.max(askMs.min, askAgainMs));
        const renewAt = start + Math.random() * (end - start);
        const { validTo = new Date(0) } = kept.credentials;
        if (renewAt < validTo.getTime()) this.#suggestion = { kept, renewAt };
      }
    } catch (error) {
      if (this.#abort.signal.aborted) return;
      log.debug(() => `Cannot ask when to renew the certificate: ${messageOf(error)}`);
    }
    this.#askAt = performance.now() + pauseMs;
  }

  /** How many live servers come before this one. None does for an IP address, which only this server has. */
  get #rank(): number {
    const { driver, self, names } = this.#options;
    if (names.some((name) => isIP(name) !== 0)) return 0;
    return driver.node.circle.filter(({ id }) => id < self).length;
  }

  /** The certificate that the ring has, if it is valid for one of the keys of this site. */
  #readKept(): Kept | undefined {
    const { backend } = this.#options;
    const record = backend.look(this.#fileName);
    if (record === undefined || record.deleted === true) return undefined;
    const { sha256 } = record;
    if (this.#read?.sha256 === sha256) return this.#read.kept;
    using reader = disposable(backend.openBody(sha256));
    if (reader.body === undefined) return undefined;
    const kept = this.#keptIn(new TextDecoder().decode(reader.body.bytes));
    this.#read = { sha256, kept };
    return kept;
  }

  /** The certificate in a file, with the key that it is for. */
  #keptIn(certificate: string): Kept | undefined {
    for (const key of this.#siteKeys) {
      const kept = keptOf({ certificate, key }, { hasOldKey: key !== this.#siteKeys[0] });
      if (kept !== undefined) return kept;
    }
    return undefined;
  }

  /**
   * Orders a certificate that replaces `old`, unless one was already issued, and stores it in the ring. Never rejects.
   */
  async #order(old: Kept | undefined): Promise<void> {
    const { names } = this.#options;
    try {
      this.#issued ??= await this.#orderFor(names, old);
      this.#failures = 0;
      this.failure = undefined;
      const obstacle = await this.#store(this.#issued);
      if (obstacle !== undefined) return this.#waitForRing(obstacle);
      this.#issued = undefined;
      this.#obstacle = undefined;
    } catch (error) {
      if (this.#abort.signal.aborted) return;
      this.failure = messageOf(error).slice(0, errorLengthMax);
      const waitMs = Math.min(retryMs.max, retryMs.min * 2 ** this.#failures++);
      const { retryAfterMs = 0 } = error instanceof AcmeError ? error.more : {};
      this.#retryAt = performance.now() + Math.max(waitMs, retryAfterMs);
      const minutes = Math.round(Math.max(waitMs, retryAfterMs) / 60_000);
      log.warn(`Cannot get a certificate for ${names.join(", ")}: ${messageOf(error)}; next try in ${minutes} min`);
    }
  }

  async #orderFor(names: readonly string[], old: Kept | undefined): Promise<Issued> {
    const [[account], [site]] = [this.#accounts, this.#siteKeys];
    if (account === undefined || site === undefined) throw new Error("There is no secret");
    const signal = AbortSignal.any([this.#abort.signal, AbortSignal.timeout(orderMsMax)]);
    log.info(`Orders a certificate for ${names.join(", ")}`);
    const { directory, authority, contact, pollMs } = this.#options;
    const record = this.#options.backend.look(this.#fileName);
    const certificate = await orderCertificate({
      directory,
      authority,
      contact,
      pollMs,
      names,
      signal,
      key: account,
      siteKey: createPrivateKey(site),
      replaces: old && renewalIdOf(parse(old)),
    });
    const replaces = record === undefined || record.deleted ? "" : record.stamp;
    return { certificate, kept: this.#keptIn(certificate), replaces };
  }

  /** Stores a certificate, unless another server was faster. Returns the reason if the ring does not store it. */
  async #store({ certificate, kept, replaces }: Issued): Promise<string | undefined> {
    const { backend } = this.#options;
    const body = new TextEncoder().encode(certificate);
    const file = { name: this.#fileName, size: body.length };
    const ask = await receiveFile(backend, file, sourceOf(body));
    const { answer: { status, error } } = await backend.request({ ...ask, replaces });
    if (status < 300) this.#read = { sha256: ask.sha256, kept };
    return status < 300 || status === 412 ? undefined : error ?? `status ${status}`;
  }
}

/** A certificate and when to renew it; `undefined` if it is for another key, or has expired. */
function keptOf(texts: { certificate: string; key: string }, { hasOldKey }: Pick<Kept, "hasOldKey">): Kept | undefined {
  try {
    const credentials = new Credentials(texts);
    const { validFrom, validTo } = credentials;
    if (validFrom === undefined || validTo === undefined) return undefined;
    const [from, to] = [validFrom.getTime(), validTo.getTime()];
    return { credentials, renewAt: from + (to - from) * lifeUsed, hasOldKey };
  } catch (error) {
    if (error instanceof CredentialsError) return undefined;
    throw error;
  }
}

function parse({ credentials }: Kept): X509Certificate {
  return new X509Certificate(credentials.certificate ?? "");
}

function pemOf(key: KeyObject): string {
  return key.export({ type: "pkcs8", format: "pem" }).toString();
}

/** The key that a server has saved in its folder, if there is one. */
function readKey(folder: string | undefined): readonly string[] {
  if (folder === undefined) return [];
  try {
    return [Deno.readTextFileSync(`${folder}/${keyName}`)];
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return [];
    throw error;
  }
}

function saveKey(folder: string, key: string): void {
  try {
    if (readKey(folder)[0] === key) return;
    Deno.writeTextFileSync(`${folder}/${keyName}`, key, { mode: 0o600 });
  } catch (error) {
    log.warn(`Cannot save the key of HTTPS for a change of the secret: ${messageOf(error)}`);
  }
}

function disposable(body: BodyReader | undefined) {
  return { body, [Symbol.dispose]: () => body?.close() };
}

/** How long before a certificate expires the warnings begin, and how often they are repeated, in milliseconds. */
const warnedMsMax = 14 * 86_400_000;
const repeatMs = 86_400_000;

/**
 * If a certificate is valid only for a short time, the warnings begin in this last part of it. By then it should have
 * been renewed.
 */
const warnedLife = 1 / 4;

/** Warns every day of a certificate that is about to expire. */
export class ExpiryWarning implements Job {
  readonly purpose = "check the expiry of the certificate";
  readonly pauseMs = repeatMs;
  readonly #credentials: () => Credentials | undefined;
  readonly #warn: (text: string) => void;

  /** `credentials` returns the ones that are in use. */
  constructor(credentials: () => Credentials | undefined, warn: (text: string) => void) {
    this.#credentials = credentials;
    this.#warn = warn;
  }

  run(): void {
    this.look(Date.now());
  }

  /** Warns if the certificate expires soon, at `now`, in milliseconds since 1970. */
  look(now: number): void {
    const { validFrom, validTo } = this.#credentials() ?? {};
    if (validFrom === undefined || validTo === undefined) return;
    const life = validTo.getTime() - validFrom.getTime();
    const leftMs = validTo.getTime() - now;
    if (leftMs > Math.min(warnedMsMax, life * warnedLife)) return;
    this.#warn(`The certificate of HTTPS ${leftMs > 0 ? "expires" : "expired"} on ${dayOf(validTo)}`);
  }
}
