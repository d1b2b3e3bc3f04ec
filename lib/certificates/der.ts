/**
 * DER, the binary encoding of certificates and of requests for them (ITU-T X.690). Only the types that
 * `certificate.ts` needs.
 */
import { Buffer } from "node:buffer";

/** An ordered list of values. */
export function sequence(...values: readonly Uint8Array[]): Uint8Array {
  return encode(0x30, ...values);
}

/** An unordered set of values. */
export function set(...values: readonly Uint8Array[]): Uint8Array {
  return encode(0x31, ...values);
}

/** A value with a tag that its context defines; `isPrimitive` if it is plain bytes and holds no other DER values. */
export function tagged(number: number, value: Uint8Array, { isPrimitive = false } = {}): Uint8Array {
  return encode((isPrimitive ? 0x80 : 0xa0) + number, value);
}

/** A non-negative integer, from its big-endian bytes. */
export function integer(bytes: Uint8Array): Uint8Array {
  const first = bytes.findIndex((byte) => byte !== 0);
  const digits = first === -1 ? Uint8Array.of(0) : bytes.subarray(first);
  // A leading zero keeps the highest bit from being read as a minus sign.
  return encode(0x02, ...((digits[0] ?? 0) < 0x80 ? [] : [Uint8Array.of(0)]), digits);
}

/** A bit string of whole bytes. */
export function bitString(bytes: Uint8Array): Uint8Array {
  return encode(0x03, Uint8Array.of(0), bytes);
}

/** A byte string. */
export function octetString(bytes: Uint8Array): Uint8Array {
  return encode(0x04, bytes);
}

/** An object identifier, such as `1.2.840.10045.2.1`. */
export function objectIdentifier(text: string): Uint8Array {
  const [first = 0, second = 0, ...rest] = text.split(".").map(Number);
  return encode(0x06, Uint8Array.from([40 * first + second, ...rest].flatMap(base128)));
}

/** A text. */
export function utf8String(text: string): Uint8Array {
  return encode(0x0c, new TextEncoder().encode(text));
}

/** A time: `YYMMDDhhmmssZ` for 1950 to 2049, or `YYYYMMDDhhmmssZ` for any year. */
export function time(text: string): Uint8Array {
  return encode(text.length === 13 ? 0x17 : 0x18, new TextEncoder().encode(text));
}

/** A value that was read. */
export interface Value {
  readonly tag: number;
  readonly content: Uint8Array;
}

/**
 * Reads the values in these bytes, one after the other.
 *
 * @throws {RangeError} if they are not DER.
 */
export function read(bytes: Uint8Array): readonly Value[] {
  const values: Value[] = [];
  for (let offset = 0; offset < bytes.length;) {
    const [tag = 0, first = 0] = bytes.subarray(offset, offset + 2);
    const start = offset + 2 + (first < 0x80 ? 0 : first - 0x80);
    const length = first < 0x80
      ? first
      : bytes.subarray(offset + 2, start).reduce((sum, byte) => sum * 0x100 + byte, 0);
    offset = start + length;
    if (offset > bytes.length) throw new RangeError("A value is longer than what contains it");
    values.push({ tag, content: bytes.subarray(start, offset) });
  }
  return values;
}

/** PEM, the text form of a key or a certificate. */
export function pem(label: string, der: Uint8Array): string {
  const lines = der.toBase64().match(/.{1,64}/g) ?? [];
  return [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ""].join("\n");
}

function encode(tag: number, ...values: readonly Uint8Array[]): Uint8Array {
  const content = Buffer.concat(values);
  const length = content.length < 0x80 ? [content.length] : withCount(bytesOf(content.length));
  return Uint8Array.from([tag, ...length, ...content]);
}

function withCount(bytes: readonly number[]): number[] {
  return [0x80 + bytes.length, ...bytes];
}

function bytesOf(number: number): number[] {
  return number < 0x100 ? [number] : [...bytesOf(Math.floor(number / 0x100)), number % 0x100];
}

/** Digits of seven bits; all but the last have the highest bit set. */
function base128(number: number): number[] {
  const digits = [number % 0x80];
  for (let rest = Math.floor(number / 0x80); rest > 0; rest = Math.floor(rest / 0x80)) {
    digits.unshift(0x80 + rest % 0x80);
  }
  return digits;
}
