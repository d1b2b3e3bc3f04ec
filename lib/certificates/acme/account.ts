/**
 * An account at a certificate authority, such as Let's Encrypt: sends signed requests over HTTPS (ACME, RFC 8555,
 * section 6).
 *
 * Every request needs a new nonce, which the previous response contains. The authority may reject a nonce at any time.
 * It then sends another one, and the request is repeated. It is also repeated after a short outage, which would
 * otherwise end the order, and could lose a certificate that is already issued.
 */
import { Buffer } from "node:buffer";
import { createHash, sign } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import metadata from "../../../deno.json" with { type: "json" };
import { ignoring } from "../../runtime/errors.ts";
import { refuseHostWithoutPrompt } from "../../runtime/permissions.ts";
import type { DerivedKey } from "../certificate.ts";
import { fetchFailureText } from "./fetch_failure.ts";

/** How often a request is repeated because its nonce was rejected. */
const triesMax = 20;

/** How often a request is repeated during an outage. */
const retriesMax = 5;

/** How long to wait before asking the authority again, in milliseconds. */
export const pollMsDefault = 1000;
export const pollMsMax = 60_000;

/** The names of this client and of its HTTP library (RFC 8555, section 6.1). */
const userAgent = `ring/${metadata.version} Deno/${Deno.version.deno}`;

/** The largest response, in bytes. A certificate chain has a few kilobytes. */
const answerBytesMax = 1024 * 1024;

/** The URLs of the authority's services (RFC 8555, section 7.1.1). */
export interface Directory {
  readonly newNonce: string;
  readonly newAccount: string;
  readonly newOrder: string;
  /** Tells when to renew a certificate (RFC 9773). Absent if the authority does not support this. */
  readonly renewalInfo?: string;
  /** The kinds of certificates that an order may name (draft-ietf-acme-profiles). */
  readonly profiles: readonly string[];
}

/** A successful response. */
export interface Answer {
  /** The URL of the resource. */
  readonly location: string;
  readonly text: string;
  /** When to ask again, in milliseconds from now, if the authority says so. */
  readonly retryAfterMs: number | undefined;
}

/** Which account to use, and where. */
export interface AccountOptions {
  readonly key: DerivedKey;
  /** The URL of the authority's ACME directory. */
  readonly directory: string;
  /** The CA certificate for connections to the authority, if browsers do not trust it; PEM. */
  readonly authority?: string | undefined;
  /** The contact of the account: `mailto:…`. */
  readonly contact?: string | undefined;
  /** The pause before asking again if the authority names none, in milliseconds; a second if absent. */
  readonly pollMs?: number | undefined;
  readonly signal: AbortSignal;
}

/** An account at a certificate authority. */
export class Account implements Disposable {
  /** The URLs of the authority. */
  readonly directory: Directory;
  readonly #options: AccountOptions;
  readonly #client: Deno.HttpClient;
  #nonce: string | undefined;
  /** The account's URL, once it is known. */
  #id: string | undefined;

  private constructor(options: AccountOptions, client: Deno.HttpClient, directory: Directory) {
    this.#options = options;
    this.#client = client;
    this.directory = directory;
  }

  /**
   * Opens the account that belongs to the key. Creates it if needed, which agrees to the terms of service.
   *
   * @throws {AcmeError} if the authority does not answer, or refuses the request.
   */
  static async open(options: AccountOptions): Promise<Account> {
    const { authority, contact } = options;
    const client = Deno.createHttpClient(authority === undefined ? {} : { caCerts: [authority] });
    try {
      const account = new Account(options, client, await fetchDirectory(client, options));
      const { location } = await account.post(account.directory.newAccount, {
        termsOfServiceAgreed: true,
        ...(contact === undefined ? {} : { contact: [contact] }),
      });
      account.#id = location;
      return account;
    } catch (error) {
      client.close();
      throw error;
    }
  }

  /**
   * The expected response to an HTTP-01 challenge with this token (RFC 8555, section 8.1). Any server that knows the
   * account's key can give it.
   */
  static keyAuthorization(token: string, { jwk: { crv, kty, x, y } }: DerivedKey): string {
    // RFC 7638 prescribes this order of the properties, and no spaces.
    const thumbprint = createHash("sha256").update(JSON.stringify({ crv, kty, x, y }));
    return `${token}.${thumbprint.digest("base64url")}`;
  }

  /**
   * Sends a signed POST request. Without `content` it only reads the resource (RFC 8555, section 6.3).
   *
   * @throws {AcmeError} if the authority does not answer, or refuses the request.
   */
  post(url: string, content?: unknown): Promise<Answer> {
    const { signal, pollMs = pollMsDefault } = this.#options;
    return withRetries(() => this.#post(url, content), { signal, pollMs });
  }

  async #post(url: string, content: unknown): Promise<Answer> {
    const { signal } = this.#options;
    for (let count = 1;; count++) {
      this.#nonce ??= (await request(this.#client, this.directory.newNonce, { method: "HEAD", signal })).nonce;
      const body = this.#sign(url, content);
      this.#nonce = undefined;
      const headers = { "Content-Type": "application/jose+json" };
      const init = { method: "POST", body, headers, signal };
      const answer = await request(this.#client, url, init, { isNonceRefused: count < triesMax });
      this.#nonce = answer.nonce;
      if (!answer.isNonceRefused) return answer;
    }
  }

  [Symbol.dispose](): void {
    this.#client.close();
  }

  /** A JSON Web Signature in the flattened form (RFC 7515). */
  #sign(url: string, content: unknown): string {
    const { key, jwk } = this.#options.key;
    const signer = this.#id === undefined ? { jwk } : { kid: this.#id };
    const head = encode({ alg: "ES256", nonce: this.#nonce, url, ...signer });
    const payload = content === undefined ? "" : encode(content);
    const signature = sign("sha256", Buffer.from(`${head}.${payload}`), { key, dsaEncoding: "ieee-p1363" });
    return JSON.stringify({ protected: head, payload, signature: signature.toString("base64url") });
  }
}

function encode(value: unknown): string {
  return Buffer.from(JSON.stringify(value)).toString("base64url");
}

/** Repeats a request during a short outage. Without `pollMs`, only if the authority names a pause. */
async function withRetries(
  send: () => Promise<Answer>,
  { signal, pollMs = Infinity }: Pick<AccountOptions, "signal" | "pollMs">,
): Promise<Answer> {
  for (let count = 0;; count++) {
    try {
      return await send();
    } catch (error) {
      if (!(error instanceof AcmeError)) throw error;
      const { isTemporary, retryAfterMs = pollMs * 2 ** count } = error.more;
      if (!isTemporary || retryAfterMs > pollMsMax || count >= retriesMax) throw error;
      await pause(retryAfterMs, signal);
    }
  }
}

/** Waits. Throws an {@linkcode AcmeError} if the signal aborts. */
export async function pause(milliseconds: number, signal: AbortSignal): Promise<void> {
  await delay(milliseconds, undefined, { signal }).catch(() => {
    throw new AcmeError("The certificate authority did not answer in time");
  });
}

/** Asks an authority for its URLs. */
export async function fetchDirectory(
  client: Deno.HttpClient,
  { directory: url, signal }: Pick<AccountOptions, "directory" | "signal">,
): Promise<Directory> {
  const { text } = await withRetries(() => request(client, url, { signal }), { signal });
  const { newNonce, newAccount, newOrder, renewalInfo, meta } = readObject(text, url);
  if ([newNonce, newAccount, newOrder].every((value) => typeof value === "string")) {
    return {
      newNonce: String(newNonce),
      newAccount: String(newAccount),
      newOrder: String(newOrder),
      profiles: Object.keys(Object(Object(meta).profiles)),
      ...(typeof renewalInfo === "string" ? { renewalInfo } : {}),
    };
  }
  throw new AcmeError(`${url} is not the URL of an ACME directory`);
}

/** Parses the JSON object in a response from `url`. */
export function readObject(text: string, url: string): Readonly<Record<string, unknown>> {
  const value = parseObject(text);
  if (value !== undefined) return { ...value };
  throw new AcmeError(`The response from ${url} is not a JSON object`);
}

interface RawAnswer extends Answer {
  readonly nonce: string | undefined;
  readonly isNonceRefused: boolean;
}

/** Sends a request that needs no account. */
export async function request(
  client: Deno.HttpClient,
  url: string,
  init: RequestInit,
  { isNonceRefused: mayBeRefused = false } = {},
): Promise<RawAnswer> {
  const { hostname, port, protocol } = new URL(url);
  refuseHostWithoutPrompt(hostname, Number(port || (protocol === "https:" ? 443 : 80)));
  const headers = new Headers(init.headers);
  headers.set("User-Agent", userAgent);
  const response = await fetch(url, { ...init, headers, client, redirect: "error" }).catch((cause) => {
    if (cause instanceof Deno.errors.NotCapable) throw cause;
    throw new AcmeError(`Cannot reach ${new URL(url).host}: ${fetchFailureText(cause)}`, { isTemporary: true }, {
      cause,
    });
  });
  const text = await readText(response, url);
  const retryAfterMs = parseRetryAfter(response.headers.get("Retry-After"));
  const nonce = response.headers.get("Replay-Nonce") ?? undefined;
  const location = response.headers.get("Location") ?? url;
  if (response.ok) return { location, text, retryAfterMs, nonce, isNonceRefused: false };
  const problem: AcmeProblem | undefined = parseObject(text);
  if (mayBeRefused && problem?.type === `${errorPrefix}badNonce` && nonce !== undefined) {
    return { location, text, retryAfterMs, nonce, isNonceRefused: true };
  }
  // A response without a `problem` may be from a proxy in front of the authority, for example during an outage.
  const reason = problem === undefined
    ? `status ${response.status} ${response.statusText}`.trimEnd()
    : describeProblem(problem);
  throw new AcmeError(
    `${new URL(url).host} refused the request: ${reason}`,
    {
      isTemporary: response.status >= 500 || (response.status === 429 && retryAfterMs !== undefined),
      ...(retryAfterMs !== undefined && { retryAfterMs }),
      ...(response.status < 500 && problem && { refusal: problem }),
    },
  );
}

/** Parses a `Retry-After`: seconds or a date (RFC 9110, section 10.2.3). Returns milliseconds from now. */
function parseRetryAfter(text: string | null): number | undefined {
  if (text === null) return undefined;
  const ms = /^\d+$/.test(text) ? Number(text) * 1000 : Date.parse(text) - Date.now();
  return Number.isFinite(ms) ? Math.max(0, ms) : undefined;
}

/** An error of the authority (RFC 8555, section 6.7). */
export interface AcmeProblem {
  readonly type?: unknown;
  readonly detail?: unknown;
  /** The host name that caused the error. */
  readonly identifier?: { readonly value?: unknown };
  /** The errors of single host names. */
  readonly subproblems?: unknown;
}

/** The beginning of the types of these errors. */
export const errorPrefix = "urn:ietf:params:acme:error:";

function parseObject(text: string): object | undefined {
  const value: unknown = ignoring([SyntaxError], () => JSON.parse(text));
  return typeof value === "object" && value !== null ? value : undefined;
}

/** The reasons in an error: its own, and those for single host names. */
export function describeProblem({ type, detail, identifier, subproblems }: AcmeProblem): string {
  const host = identifier?.value === undefined ? "" : `${identifier.value}: `;
  const meaning = type === `${errorPrefix}caa` ? "a CAA record in the DNS forbids it: " : "";
  const own = `${host}${meaning}${String(detail ?? type ?? "it gives no reason")}`;
  const more: readonly AcmeProblem[] = Array.isArray(subproblems) ? subproblems : [];
  return [own, ...more.map(describeProblem)].join("; ");
}

async function readText(response: Response, url: string): Promise<string> {
  const decoder = new TextDecoder();
  let text = "";
  for await (const chunk of response.body ?? []) {
    text += decoder.decode(chunk, { stream: true });
    if (text.length > answerBytesMax) {
      throw new AcmeError(`The response from ${url} is too large`);
    }
  }
  return text;
}

/** The certificate authority has not issued a certificate; the message says why. */
export class AcmeError extends Error {
  override readonly name = "AcmeError";

  constructor(
    message: string,
    readonly more: {
      /** The host name that failed. */
      readonly host?: string;
      /** Whether the authority did not find this ring at that host name. */
      readonly isNotFound?: boolean;
      /** The errors of further host names that failed in the same order. */
      readonly others?: readonly AcmeError[];
      /** Whether the authority is unreachable or busy, so that the same request may succeed later. */
      readonly isTemporary?: boolean;
      /** The earliest time to try again, in milliseconds from now. */
      readonly retryAfterMs?: number;
      /** The authority's error, if it works, and refuses this request. */
      readonly refusal?: AcmeProblem;
    } = {},
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}
