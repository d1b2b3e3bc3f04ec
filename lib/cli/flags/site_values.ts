/** The values of the flags about sites, which `ring server` and `ring domain` share. */
import { isIP } from "node:net";
import { domainToASCII } from "node:url";
import { optional } from "../../protocol/field.ts";
import { formatAddress } from "../../ring/address.ts";
import type { FlagValue } from "./flag_value.ts";
import type { GivenFlags } from "./parse_flags.ts";

/** The longest value of `--cache-control`, in characters. */
const cacheControlLengthMax = 256;

export const letsEncrypt = "https://acme-v02.api.letsencrypt.org/directory";

/** The certificate authority for the domains of a site. */
export interface AuthorityFlags {
  /** The URL of its ACME directory. */
  readonly directory: string;
  /** The file with the CA certificate for connections to it. */
  readonly authorityFile?: string;
  readonly contact?: string;
}

/** Reads `--acme`, `--acme-ca` and `--email`. */
export function readAuthorityFlags(given: GivenFlags): AuthorityFlags {
  const directory = given.value("acme")?.text ?? letsEncrypt;
  if (!URL.canParse(directory) || new URL(directory).protocol !== "https:") {
    throw given.error(
      `${given.spelling("acme")} must be the https URL of an ACME directory, not ${JSON.stringify(directory)}`,
    );
  }
  const email = given.value("email");
  if (email !== undefined && !/^[!-~]+@[!-~]+\.[!-~]+$/.test(email.text)) throw email.mustBe("an email address");
  return {
    // Servers compare their authorities.
    directory: new URL(directory).href,
    ...optional("authorityFile", given.value("acme-ca")?.text),
    ...optional("contact", email && `mailto:${email.text}`),
  };
}

/** The error of a command without `--agree`. */
export function termsRefusal(subject: string, directory: string): string {
  return `${subject} gets a certificate from ${new URL(directory).hostname}: ` +
    "read its terms of service (https://letsencrypt.org/repository/), and add --agree";
}

export function readCacheControl(value: FlagValue): string {
  // Accepts a header that was copied with its name.
  const text = value.text.replace(/^\s*cache-control\s*:\s*/i, "");
  // The value of a header field: visible characters and spaces (RFC 9110, 5.5).
  if (/^[\x20-\x7e]+$/.test(text) && text.length <= cacheControlLengthMax) return text;
  throw value.error(`${value.flag} must be at most ${cacheControlLengthMax} visible ASCII characters`);
}

export function readOrigin(value: FlagValue): string {
  // Browsers show an origin with a slash at its end.
  const text = value.text.replace(/^(https?:\/\/[^/]+)\/$/i, "$1");
  const isOrigin = text === "*" || (URL.canParse(text) && new URL(text).origin === text);
  if (isOrigin) return text;
  throw value.mustBe("* or an origin such as https://example.com");
}

/** Whether a host name contains a dot, and is not an IP address. */
export function isPublicName(name: string): boolean {
  return /^(?=.{1,253}$)([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)+[a-z][a-z0-9-]{0,61}[a-z0-9]$/.test(name);
}

/** The name in a value of `--domain`, as certificates write it: `Bäcker.example` becomes `xn--bcker-gra.example`. */
export function domainNameIn(text: string): string {
  const [given = ""] = text.split("=", 1);
  const ascii = /^\p{ASCII}*$/u.test(given) ? given.toLowerCase() : domainToASCII(given);
  return canonicalIp(given) ?? ascii.replace(/\.$/, "");
}

/** An IP address as certificates and browsers write it, without brackets; `undefined` for other texts. */
function canonicalIp(text: string): string | undefined {
  const host = text.replace(/^\[(.*)\]$/, "$1");
  if (isIP(host) === 0) return undefined;
  return URL.parse(`http://${formatAddress({ host, port: 1 })}`)?.hostname.replace(/^\[|\]$/g, "");
}
