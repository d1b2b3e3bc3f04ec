/**
 * Invitations let machines join a ring for a limited time.
 *
 *     203.0.113.7/k3v8…   the address of a server, a slash, and 36 characters that contain:
 *     END      32 bits    the expiry of the invitation, in seconds since 1970
 *     KEY     128 bits    the beginning of the HMAC-SHA-256 of END with the ring's secret
 *     CHECK    20 bits    of the SHA-256 of everything before it, address included: detects typing errors
 *
 * Nothing is stored: every server can check an invitation. The invited machine proves that it knows the key, as others
 * prove that they know the secret (`handshake.ts`). Then it receives the secret, over TLS. The characters are those of
 * Douglas Crockford's Base32, which cannot be confused with each other.
 *
 * The invitation of a computer has another key, and counts only while it is stored (`lib/files/access/computers.ts`).
 */
import { createHash } from "node:crypto";
import { type Address, formatAddress, parseAddress, portDefault } from "../../ring/address.ts";
import { clientSecretIn, keyNameIn } from "../internal_files/access_key.ts";
import { Secret } from "./secret.ts";

const keyBytes = 16;
const checkBits = 20;
const tokenLength = 36;

const characters = "0123456789abcdefghjkmnpqrstvwxyz";

/** A parsed invitation. */
export interface Invitation {
  readonly address: Address;
  /** When the invitation expires, in seconds since 1970. */
  readonly end: number;
  readonly key: Secret;
}

/** A text is not a valid invitation. The message is a sentence that explains why. */
export class InvitationError extends Error {
  override readonly name = "InvitationError";
}

/**
 * The expiry of an invitation that is valid until a time in milliseconds: an even second. Computers use the odd ones.
 */
export function invitationExpiry(until: number): number {
  return 2 * Math.ceil(until / 2000);
}

/** Takes the place of the secret in the invitations of computers, so that they cannot pass for the owner's. */
export function invitingForComputers(secret: Secret): Secret {
  return secret.map((one) => one.prove("ring invitation of a computer", []));
}

/** Whether a computer may have made the invitation with this expiry. */
export function isExpiryOfComputer(end: number): boolean {
  return end % 2 === 1;
}

/**
 * Creates an invitation to the ring with this secret. `address` is one of its servers. `end` is in seconds since 1970.
 */
export function formatInvitation(secret: Secret, { address, end }: { address: Address; end: number }): string {
  const server = shortAddress(address);
  const token = BigInt(end) << BigInt(8 * keyBytes) | BigInt(`0x${keyOf(secret, end)}`);
  return `${server}/${encode(token << BigInt(checkBits) | checkOf(server, token))}`;
}

/**
 * Parses an invitation that somebody has copied or typed.
 *
 * @throws {InvitationError} if the text is not an invitation, or has a typing error.
 */
export function parseInvitation(text: string): Invitation {
  const [server = "", token, ...rest] = text.trim().split("/");
  if (token === undefined || rest.length > 0) {
    throw new InvitationError(
      "This is not an invitation, which has an address, a slash and 36 characters. `ring " +
        "invite` prints one",
    );
  }
  const address = longAddress(server);
  if (address === undefined) {
    throw new InvitationError(`The invitation has no valid address: ${JSON.stringify(server)}`);
  }
  const number = decode(token);
  if (number === undefined && Secret.isGenerated(token)) {
    throw new InvitationError(
      "This contains the ring's secret, and is not an invitation. Use the secret with --secret-file, or run `ring " +
        "invite`",
    );
  }
  if (number === undefined) {
    throw new InvitationError(
      `An invitation has ${tokenLength} letters and digits after the slash, and this one ` +
        (token.length === tokenLength ? "has other characters" : `has ${token.length}`),
    );
  }
  const content = number >> BigInt(checkBits);
  if ((number & (1n << BigInt(checkBits)) - 1n) !== checkOf(shortAddress(address), content)) {
    throw new InvitationError(
      "The invitation is mistyped or damaged: copy it again, or create a new one with `ring invite`",
    );
  }
  const key = (content & (1n << BigInt(8 * keyBytes)) - 1n).toString(16).padStart(2 * keyBytes, "0");
  return { address, end: Number(content >> BigInt(8 * keyBytes)), key: new Secret(key) };
}

/** The address of a server, and the password of a key. Clients can join with it as with an invitation. */
export interface KeyInvitation {
  readonly address: Address;
  readonly secret: Secret;
}

/** Reads an address, a slash and the password of a key; `undefined` if the text is something else. */
export function parseKeyInvitation(text: string): KeyInvitation | undefined {
  const [server = "", password = "", ...rest] = text.trim().split("/");
  const address = longAddress(server);
  const isKey = address !== undefined && keyNameIn(password) !== undefined && rest.length === 0;
  return isKey ? { address, secret: clientSecretIn(password) } : undefined;
}

/**
 * Explains why an invitation is not accepted; `undefined` if it is still valid.
 *
 * @param end When the invitation expires, in seconds since 1970.
 * @param now The current time, in milliseconds since 1970.
 */
export function invitationFault(end: number, now: number): string | undefined {
  if (end * 1000 > now) return undefined;
  return `This invitation expired at ${textOf(end * 1000)} UTC, and the server's clock shows ${textOf(now)} UTC: ` +
    "create a new invitation with `ring invite`";
}

/** A time as `2027-01-15 08:00`. */
function textOf(time: number): string {
  return new Date(time).toISOString().slice(0, 16).replace("T", " ");
}

/** The key of all invitations that expire at `end`. */
export function invitationKey(secret: Secret, end: number): Secret {
  return secret.map((one) => keyOf(one, end));
}

/** The key of an invitation that expires at `end`, in hexadecimal digits. */
function keyOf(secret: Secret, end: number): string {
  return secret.prove("ring invitation", [String(end)]).slice(0, 2 * keyBytes);
}

function checkOf(server: string, content: bigint): bigint {
  const hash = createHash("sha256").update(`${server.toLowerCase()}/${content}`).digest("hex");
  return BigInt(`0x${hash}`) >> BigInt(256 - checkBits);
}

function encode(number: bigint): string {
  let text = "";
  for (let rest = number; text.length < tokenLength; rest >>= 5n) {
    text = `${characters[Number(rest & 31n)]}${text}`;
  }
  return text;
}

/**
 * Decodes the characters after the slash. Accepts capital letters, and the letters O, I and L instead of the digits 0
 * and 1. Returns `undefined` if the text has another length, or other characters.
 */
function decode(text: string): bigint | undefined {
  if (text.length !== tokenLength) return undefined;
  let number = 0n;
  for (const character of text.toLowerCase().replaceAll("o", "0").replaceAll(/[il]/g, "1")) {
    const digit = characters.indexOf(character);
    if (digit === -1) return undefined;
    number = number << 5n | BigInt(digit);
  }
  return number;
}

/** An address without its port, if that is the default one. */
function shortAddress(address: Address): string {
  const { host, port } = parseAddress(address) ?? { host: address, port: portDefault };
  const withPort = formatAddress({ host, port });
  return port === portDefault ? withPort.slice(0, withPort.lastIndexOf(":")) : withPort;
}

/** Adds the default port to an address without a port; `undefined` if the address is not valid. */
export function longAddress(server: string): Address | undefined {
  const whole = parseAddress(server) === undefined ? `${server}:${portDefault}` : server;
  return parseAddress(whole) === undefined ? undefined : whole;
}
