/** Credentials of one side of a TLS connection: its own certificate, and the certificate authorities that it trusts. */
import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { checkServerIdentity, type PeerCertificate } from "node:tls";

/** A certificate or key cannot be used. The message continues a sentence that begins with the name of the file. */
export class CredentialsError extends Error {
  override readonly name = "CredentialsError";
  constructor(readonly part: keyof CredentialTexts, message: string, options?: ErrorOptions) {
    super(message, options);
  }
}

/** Certificates and keys, as PEM. Ignores everything else in a text, as one file may have all three. */
export interface CredentialTexts {
  /** This side's certificate, and the intermediate certificates between it and its authority. */
  readonly certificate?: string;
  readonly key?: string;
  /** The certificate of the authority that has signed the certificates of the other sides. There may be several. */
  readonly authority?: string;
}

/** Checked certificates and keys: the key belongs to the certificate, and the certificates are valid now. */
export class Credentials implements CredentialTexts {
  readonly certificate?: string;
  readonly key?: string;
  readonly authority?: string;
  readonly #parsed: X509Certificate | undefined;

  /**
   * @param now In milliseconds since 1970.
   * @throws {CredentialsError} if one of the texts cannot be used.
   */
  constructor(texts: CredentialTexts, now = Date.now()) {
    const { certificate, key, authority } = texts;
    if (authority !== undefined) {
      const certificates = certificatesIn("authority", authority);
      assertValid("authority", parseCertificate("authority", certificates[0]), now);
      this.authority = certificates.join("");
    }
    if (certificate === undefined || key === undefined) return;
    const chain = certificatesIn("certificate", certificate);
    const [ownKey = ""] = pemBlocks(key, "PRIVATE KEY");
    const { own, parsed } = findOwn(chain, parseKey(ownKey));
    assertValid("certificate", parsed, now);
    // In TLS, this side's own certificate has to be the first one.
    this.certificate = [own, ...chain.filter((other) => other !== own)].join("");
    this.key = ownKey;
    this.#parsed = parsed;
  }

  /** The SHA-256 of this side's certificate; `undefined` if there is none. */
  get endPoint(): string | undefined {
    return this.#parsed?.fingerprint256;
  }

  /** The date from which the certificate is valid; `undefined` if there is none. */
  get validFrom(): Date | undefined {
    return this.#parsed === undefined ? undefined : new Date(this.#parsed.validFrom);
  }

  /** The date on which the certificate expires; `undefined` if there is none. */
  get validTo(): Date | undefined {
    return this.#parsed === undefined ? undefined : new Date(this.#parsed.validTo);
  }

  /** Whether the certificate is for this host. */
  isFor(host: string): boolean {
    const subjectaltname = this.#parsed?.subjectAltName;
    if (subjectaltname === undefined) return false;
    // Uses the same check as TLS clients. In Deno, `X509Certificate.checkHost` does not support wildcards (`*`).
    const certificate: Partial<PeerCertificate> = { subjectaltname };
    return checkServerIdentity(host, certificate as PeerCertificate) === undefined;
  }

  /** The hosts that the certificate is valid for, for messages. */
  get hosts(): string {
    return this.#parsed?.subjectAltName ?? "no host";
  }
}

type CertificatePart = "certificate" | "authority";

/** Finds the certificates in a text. Throws if there is none. */
function certificatesIn(part: CertificatePart, text: string): [string, ...string[]] {
  const [first, ...others] = pemBlocks(text, "CERTIFICATE");
  if (first !== undefined) return [first, ...others];
  throw new CredentialsError(part, "holds no certificate as PEM");
}

/** Finds the certificate that belongs to this key. The intermediate certificates may come before or after it. */
function findOwn(chain: readonly string[], key: KeyObject): { own: string; parsed: X509Certificate } {
  for (const own of chain) {
    const parsed = parseCertificate("certificate", own);
    if (parsed.checkPrivateKey(key)) return { own, parsed };
  }
  throw new CredentialsError("key", "is not the key of the certificate");
}

function parseCertificate(part: CertificatePart, text: string): X509Certificate {
  try {
    return new X509Certificate(text);
  } catch (cause) {
    throw new CredentialsError(part, "holds a certificate that is damaged", { cause });
  }
}

function parseKey(text: string): KeyObject {
  try {
    return createPrivateKey(text);
  } catch (cause) {
    throw new CredentialsError("key", "holds no private key as PEM without a password", { cause });
  }
}

function assertValid(part: CertificatePart, { validFrom, validTo }: X509Certificate, now: number): void {
  const from = new Date(validFrom);
  const to = new Date(validTo);
  if (now > to.getTime()) throw new CredentialsError(part, `expired on ${dayOf(to)}`);
  if (now < from.getTime()) throw new CredentialsError(part, `is not valid before ${dayOf(from)}`);
}

/** A day, as `2027-11-30`. */
export function dayOf(date: Date): string {
  return date.toISOString().slice(0, 10);
}

// PEM files (RFC 7468) may contain several blocks of several kinds, and other text around them. Not all libraries
// accept such files, so each library gets only the blocks that it needs.

/** A PEM block. It cannot contain the beginning of another one, so the search takes linear time. */
const block = /-----BEGIN ([A-Z0-9 ]+)-----((?:(?!-----).)*)-----END \1-----/gs;

/** Finds the PEM blocks whose label ends in `label`, in their order. */
export function pemBlocks(text: string, label: "CERTIFICATE" | "PRIVATE KEY"): string[] {
  return [...text.matchAll(block)].flatMap(([, kind = "", body = ""]) => {
    if (!kind.endsWith(label)) return [];
    const lines = body.split(/[\r\n]/).map((line) => line.trim()).filter((line) => line !== "");
    return [`-----BEGIN ${kind}-----\n${lines.join("\n")}\n-----END ${kind}-----\n`];
  });
}
