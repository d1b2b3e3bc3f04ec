/**
 * A certificate authority in this process, with the limits of Let's Encrypt: https://letsencrypt.org/docs/rate-limits/,
 * as of 2026-08-05. It is stricter: no renewal is exempt, no validation is reused, and all names count as one domain.
 */
import { Buffer } from "node:buffer";
import { isIP } from "node:net";
import * as der from "../../../lib/certificates/der.ts";

/** Units of time, in milliseconds. */
export const [minuteMs, hourMs, dayMs] = [60_000, 3_600_000, 86_400_000];

/** Its directory. No request leaves the process. */
export const directory = "https://authority.invalid/directory";

/** Its directory for tests. Certificates from there are not backdated. */
export const testDirectory = "https://test.invalid/directory";

/** A certificate, and the directory of its order. */
interface Issued {
  readonly names: readonly string[];
  readonly validTo: number;
  readonly directory: string;
  readonly text: string;
}

/** Token buckets: their sizes, and after how long they get one token back. */
const limits = {
  orders: { size: 300, refillMs: 36_000 },
  certificates: { size: 50, refillMs: 202 * minuteMs },
  duplicates: { size: 5, refillMs: 34 * hourMs },
  failures: { size: 5, refillMs: 12 * minuteMs },
  consecutiveFailures: { size: 1152, refillMs: dayMs },
};

/** The extension with the ID of its key. A question about the renewal needs that. */
const keyIdentifier = Uint8Array.fromHex("300c0603551d2304053003800101");

/** The ways in which a name can fail. */
export const faults = ["dns", "forbidden", "paused", "caa", "undecided", "unexplained"] as const;

/** The authority. It checks no signature, and its certificates have none. */
export class ModelAuthority {
  readonly failing = new Map<string, typeof faults[number]>();
  /** The names of each order. */
  readonly orders: (readonly string[])[] = [];
  readonly issued: Issued[] = [];
  readonly exceeded = new Set<string>();
  failedValidations = 0;
  isDown = false;
  /** Whether the renewal window of every certificate is in the past. */
  wantsRenewals = false;
  /** When each bucket will be full again. */
  readonly #fullAt = new Map<string, number>();
  /** The paths of the accepted challenges. */
  readonly #accepted = new Set<string>();
  readonly #certificates = new Map<string, string>();

  /** `clock` has the true time. An undecided validation advances it. */
  constructor(readonly clock: { now: number }) {}

  answer(url: string, { body }: RequestInit = {}): Response {
    if (this.isDown) return new Response("", { status: 503 });
    const { payload = "" } = JSON.parse(String(body ?? "{}"));
    const content = JSON.parse(Buffer.from(payload, "base64url").toString() || "{}");
    const { origin, pathname } = new URL(url);
    const [, kind, id = `${this.orders.length}`, name = ""] = pathname.split("/");
    if (kind === "new") this.orders.push(content.identifiers.map(({ value }: { value: string }) => value));
    const names = this.orders[Number(id)] ?? [];
    const headers = { "Replay-Nonce": "nonce", "Location": `${origin}/order/${id}`, "Retry-After": "0" };
    const reply = (value: unknown) => Response.json(value, { headers });
    switch (kind) {
      case "new": {
        this.#spend("orders");
        const authorizations = names.map((name) => `${origin}/authorization/${id}/${name}`);
        return this.#refuse(names) ?? reply({ authorizations, finalize: `${origin}/finalize/${id}` });
      }
      case "challenge":
        this.#accepted.add(`${id}/${name}`);
        this.#validate(name);
        return reply({});
      case "authorization": {
        const status = this.#accepted.has(`${id}/${name}`) ? this.#statusOf(name) : "pending";
        const error = status === "invalid" ? problem("dns", "NXDOMAIN") : undefined;
        const challenges = [{ type: "http-01", url: `${origin}/challenge/${id}/${name}`, error }];
        return reply({ status, identifier: { value: name }, challenges });
      }
      case "finalize": {
        const refused = names.find((name) => this.failing.has(name));
        if (refused !== undefined) return Response.json(problem("caa", `Rechecking "${refused}"`), { status: 403 });
        this.#certificates.set(
          id,
          this.issue(names, Buffer.from(content.csr, "base64url"), { at: `${origin}/directory` }),
        );
        return reply({});
      }
      case "order":
        return reply({ status: this.#certificates.has(id) ? "valid" : "ready", certificate: `${origin}/pem/${id}` });
      case "pem":
        return new Response(this.#certificates.get(id), { headers });
      case "renewal":
        return reply({ suggestedWindow: { start: new Date(this.clock.now - hourMs), end: new Date(this.clock.now) } });
      default:
        return reply({
          newNonce: `${origin}/nonce`,
          newAccount: `${origin}/account`,
          newOrder: `${origin}/new`,
          ...(this.wantsRenewals && { renewalInfo: `${origin}/renewal` }),
        });
    }
  }

  /** Issues a certificate with the key and the extensions of a signing request. */
  issue(names: readonly string[], request: Uint8Array, { at = directory } = {}): string {
    this.#spend("certificates");
    this.#spend("duplicates", names.toSorted().join());
    const validFrom = this.clock.now - (at === testDirectory ? 0 : hourMs);
    const validTo = validFrom + (names.some(isIP) ? 160 * hourMs : 90 * dayMs);
    const part = (...path: number[]) => der.sequence(path.reduce((bytes, at) => der.read(bytes)[at]!.content, request));
    const [algorithm, key] = [part(0, 1), part(0, 0, 2)];
    const extensions = der.sequence(part(0, 0, 3, 0, 1, 0, 0), keyIdentifier);
    const dates = [validFrom, validTo].map((ms) =>
      der.time(new Date(ms).toISOString().replace(/^20|[-:T]|\.\d+/g, ""))
    );
    const content = der.sequence(
      der.tagged(0, der.integer(Uint8Array.of(2))),
      der.integer(Buffer.from(`${this.issued.length}`)),
      ...[algorithm, der.sequence(), der.sequence(...dates), der.sequence(), key, der.tagged(3, extensions)],
    );
    const text = der.pem("CERTIFICATE", der.sequence(content, algorithm, der.bitString(Uint8Array.of(0))));
    this.issued.push({ names, validTo, directory: at, text });
    return text;
  }

  #refuse(names: readonly string[]): Response | undefined {
    if (names.some(isIP) && names.length > 25) return Response.json(problem("malformed", "Too many"), { status: 400 });
    for (const name of names) {
      switch (this.failing.get(name)) {
        case "forbidden": {
          const subproblems = [{ ...problem("rejectedIdentifier", "is on a list"), identifier: { value: name } }];
          return Response.json({ ...problem("rejectedIdentifier", "Cannot issue"), subproblems }, { status: 400 });
        }
        case "paused": {
          const headers = { "Retry-After": "7200" };
          return Response.json(problem("rateLimited", `No certificates for ${name}.`), { status: 429, headers });
        }
        case "unexplained":
          return Response.json(problem("malformed", "No"), { status: 400 });
      }
    }
    return undefined;
  }

  #validate(name: string): void {
    if (!this.failing.has(name)) return void this.#fullAt.delete(`consecutiveFailures ${name}`);
    this.failedValidations++;
    this.#spend("failures", name);
    this.#spend("consecutiveFailures", name);
  }

  #statusOf(name: string): string {
    const fault = this.failing.get(name);
    if (fault !== "undecided") return fault === "dns" ? "invalid" : "valid";
    this.clock.now += 50_000;
    return "pending";
  }

  #spend(limit: keyof typeof limits, subject = ""): void {
    const [key, { size, refillMs }, { now }] = [`${limit} ${subject}`, limits[limit], this.clock];
    const fullAt = Math.max(now, this.#fullAt.get(key) ?? 0) + refillMs;
    this.#fullAt.set(key, fullAt);
    if (fullAt - now > size * refillMs) this.exceeded.add(key);
  }
}

function problem(type: string, detail: string) {
  return { type: `urn:ietf:params:acme:error:${type}`, detail };
}
