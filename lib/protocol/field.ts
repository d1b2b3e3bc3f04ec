/**
 * Readers check values of parsed JSON: each returns a typed value or throws.
 *
 * Small readers are combined into larger ones. So one declaration describes a message, validates it, and gives its
 * type:
 *
 * ```ts
 * const readVisit = objectOf({ id: readId, deed: oneOf(deliveryStatuses) });
 * type Visit = ReturnType<typeof readVisit>;
 * ```
 *
 * The result has only the known fields. So unknown ones, such as `__proto__`, are dropped, and later releases can add
 * fields.
 *
 * Behind the same functions, `valibot` saved 39 lines. But it took 1.4 times as long for a PUT and 1.5 times for a page
 * of records, added 2 MiB to a server, and its errors lost their place in the message inside readers such as
 * {@linkcode readRecord}.
 */
import { type Address, parseAddress } from "../ring/address.ts";
import {
  bucketCount,
  bucketDigits,
  emptySha256,
  type FileRecord,
  moreBytesMax,
  pageRecordsMax,
} from "../ring/file_record.ts";
import type { MemberId } from "../ring/membership/member.ts";
import { positionDigitsMax } from "../ring/membership/position.ts";
import { isStamp, type Stamp } from "../ring/stamp.ts";
import { isLongerThan, nameError, quoteText, toName } from "./records/name.ts";
import { isJsonObject } from "./wire/frame.ts";
import { ProtocolError } from "./wire/protocol_error.ts";

/** The most characters in an error message. */
export const errorLengthMax = 4096;

/** The most characters in a content type. */
export const contentTypeLengthMax = 255;

/** The most characters in a label: the name of an upload, of a version, or of one run of a server's process. */
export const labelLengthMax = 128;

/**
 * Reads one value. `at` is its place in the message, for error messages: for example `UPDATE.members[3].id`. A missing
 * value is `undefined`. Throws a {@linkcode ProtocolError} if the value is not a `T`.
 */
export type Reader<T> = (value: unknown, at: string) => T;

/** The readers of the fields of an object. */
export type Shape = Readonly<Record<string, Reader<unknown>>>;
type Fields<S extends Shape> = { readonly [K in keyof S]: ReturnType<S[K]> };

/** The type that the readers of an object's fields produce. */
export type ObjectOf<R extends Shape, O extends Shape = Record<never, never>> = Fields<R> & Partial<Fields<O>>;

/** A reader for every field of a type that is declared in the core. An optional field must not lack one either. */
export type ReadersOf<T> = { readonly [K in keyof T]-?: Reader<T[K]> };

/** One message of a table that has a reader for each `type`; without a `Type`, any of them. */
export type Message<Table extends Shape, Type extends keyof Table = keyof Table> = Type extends unknown
  ? { readonly type: Type } & ReturnType<Table[Type]>
  : never;

/** Reads an object, with one reader for each field. The `optional` fields may be absent. */
export function objectOf<R extends Shape, O extends Shape = Record<never, never>>(
  required: R,
  optional?: O,
): Reader<ObjectOf<R, O>> {
  const requiredFields = Object.entries(required);
  const optionalFields = Object.entries(optional ?? {});
  return (value, at) => {
    if (!isJsonObject(value)) throw mismatch(at, { is: value, should: "an object" });
    const result: Record<string, unknown> = {};
    for (const [key, read] of requiredFields) {
      result[key] = read(Object.hasOwn(value, key) ? value[key] : undefined, `${at}.${key}`);
    }
    for (const [key, read] of optionalFields) {
      if (Object.hasOwn(value, key)) result[key] = read(value[key], `${at}.${key}`);
    }
    // The compiler cannot see that each field comes from its own reader, and so has the right type.
    return result as ObjectOf<R, O>;
  };
}

/** Reads an array of at most `lengthMax` values. */
export function listOf<T>(read: Reader<T>, lengthMax: number): Reader<readonly T[]> {
  return (value, at) => {
    if (!Array.isArray(value)) throw mismatch(at, { is: value, should: "an array" });
    if (value.length > lengthMax) {
      throw new ProtocolError(
        413,
        `Cannot read ${at}: it has ${value.length} items, and may have at most ${lengthMax}`,
      );
    }
    return value.map((item, index) => read(item, `${at}[${index}]`));
  };
}

/** Reads one of a few strings or numbers. */
export function oneOf<const T extends string | number>(values: readonly T[]): Reader<T> {
  const should = values.map((value) => JSON.stringify(value)).join(" or ");
  return (value, at) => {
    const found = values.find((one) => one === value);
    if (found === undefined) throw mismatch(at, { is: value, should });
    return found;
  };
}

/** Reads a string that passes a test, described by `should`. */
export function textThat(test: (text: string) => boolean, should: string): Reader<string> {
  return (value, at) => {
    if (typeof value === "string" && test(value)) return value;
    throw mismatch(at, { is: value, should });
  };
}

/** Reads an empty string, or a value that `read` accepts. */
export function emptyOr<T extends string>(read: Reader<T>): Reader<T | ""> {
  return (value, at) => value === "" ? "" : read(value, at);
}

/** Reads any text that is valid Unicode, and has at most `bytesMax` bytes as UTF-8. */
export function textUpTo(bytesMax: number): Reader<string> {
  return textThat((text) => !isLongerThan(text, bytesMax) && text.isWellFormed(), `text of at most ${bytesMax} bytes`);
}

/** Reads an integer from 0 to 2^53 - 1. */
export const readCount: Reader<number> = (value, at) => {
  if (typeof value === "number" && Number.isSafeInteger(value) && value >= 0) return value;
  throw mismatch(at, { is: value, should: "an integer from 0 to 2^53 - 1" });
};

/** The last millisecond of the year 9999: HTTP's dates have four digits for the year. */
const dateMillisMax = 253_402_300_799_999;

/** Reads a date: milliseconds since 1970. */
export const readDate: Reader<number> = (value, at) => {
  const millis = readCount(value, at);
  if (millis <= dateMillisMax) return millis;
  throw mismatch(at, { is: value, should: "a date before the year 10000" });
};

/** Reads the `size` of a message whose body follows its frame. */
export const readBodySize: Reader<number> = (value, at) => {
  if (value !== undefined) return readCount(value, at);
  throw new ProtocolError(400, `Cannot read ${at}: it is missing, and must say how many bytes follow`);
};

/** Reads an optional flag: `true`, or absent if the flag is not set. */
export const readTrue: Reader<true> = (value, at) => {
  if (value === true) return value;
  throw mismatch(at, { is: value, should: "true or absent" });
};

/** Reads a flag that is always present: `true` or `false`. */
export const readBoolean: Reader<boolean> = (value, at) => {
  if (typeof value === "boolean") return value;
  throw mismatch(at, { is: value, should: "true or false" });
};

/** Reads an HTTP status code. */
export const readStatus: Reader<number> = (value, at) => {
  if (typeof value === "number" && Number.isInteger(value) && value >= 100 && value <= 599) {
    return value;
  }
  throw mismatch(at, { is: value, should: "an integer from 100 to 599" });
};

/** Reads the name of a file (`lib/protocol/records/name.ts`). */
export const readName: Reader<string> = (value, at) => {
  if (typeof value !== "string") throw mismatch(at, { is: value, should: "a string" });
  const error = nameError(value);
  if (error !== undefined) throw new ProtocolError(400, error);
  return value;
};

/** Reads a path in any spelling, and composes it. The type stays `string`, as senders use the same type. */
export function asName(read: Reader<string>): Reader<string> {
  return (value, at) => toName(read(value, at));
}

/** Reads the id of a member: 128 bits. */
export const readId: Reader<MemberId> = textThat(
  (text) => /^[0-9a-f]{32}$/.test(text),
  "32 lower-case hexadecimal digits",
);

/** Reads a SHA-256 hash, of one file or of several: 256 bits. */
export const readDigest: Reader<string> = textThat(
  (text) => /^[0-9a-f]{64}$/.test(text),
  "64 lower-case hexadecimal digits",
);

/** Reads the digests of all buckets, one after the other (`file_record.ts`). */
export const readBucketDigests: Reader<string> = textThat(
  (text) => text.length === bucketCount * bucketDigits && /^[0-9a-f]*$/.test(text),
  `${bucketCount * bucketDigits} lower-case hexadecimal digits`,
);

/** Reads a stamp (`stamp.ts`). */
export const readStamp: Reader<Stamp> = textThat(isStamp, "a stamp");

/** Reads an address (`address.ts`). */
export const readAddress: Reader<Address> = textThat((text) => parseAddress(text) !== undefined, "host:port");

/** Reads a position on the circle (`position.ts`), which is empty for a newcomer. */
export const readPosition: Reader<string> = textThat(
  (text) => text.length <= positionDigitsMax && /^(?:[0-9a-f]{2})*$/.test(text),
  `at most ${positionDigitsMax} lower-case hexadecimal digits, in pairs`,
);

/** Reads the `web` of a member, the URL under which browsers reach it: `http://host:port/` or `https://host:port/`. */
export const readWeb: Reader<string> = textThat((text) => {
  const [, address = ""] = /^https?:\/\/([^/]+)\/$/.exec(text) ?? [];
  return parseAddress(address) !== undefined;
}, "http://host:port/");

/** The longest URL of a site, in characters: a host name has up to 253. */
const urlLengthMax = 300;

/** Reads the URL of a site, which may have a host name. */
export const readUrl: Reader<string> = textThat(
  (text) => text.length <= urlLengthMax && /^https?:\/\/[^/?#]+\/$/.test(text) && URL.canParse(text),
  "http://host:port/",
);

/** Reads a content type, which may be empty. It is printable ASCII, so that it is valid in an HTTP header. */
export const readContentType: Reader<string> = textThat(
  (text) => text.length <= contentTypeLengthMax && /^[ -~]*$/.test(text),
  `at most ${contentTypeLengthMax} printable ASCII characters`,
);

/** Reads a label: the name of an upload, of a version, or of one run of a server's process. */
export const readLabel: Reader<string> = textThat(
  (text) => text.length <= labelLengthMax && /^[!-~]+$/.test(text),
  `1 to ${labelLengthMax} printable ASCII characters without spaces`,
);

/** Reads an error message. */
export const readError: Reader<string> = textThat(
  (text) => text.length <= errorLengthMax,
  `text of at most ${errorLengthMax} characters`,
);

/** Reads the field `more` of a record (`lib/protocol/records/facts.ts`). */
export const readMore: Reader<string> = textThat(
  (text) =>
    // JSON without spaces has no control characters, which would take six bytes each in a message.
    // deno-lint-ignore no-control-regex
    /^\{[^\0-\x1f]*$/.test(text) && !isLongerThan(text, moreBytesMax) && text.isWellFormed(),
  `a JSON object of at most ${moreBytesMax} bytes`,
);

const readRecordFields = objectOf(
  { name: readName, stamp: readStamp, sha256: emptyOr(readDigest), size: readCount, contentType: readContentType },
  { modified: readDate, deleted: readTrue, more: readMore },
);

/** Reads a record. */
export const readRecord: Reader<FileRecord> = (value, at) => {
  const record = readRecordFields(value, at);
  if (record.deleted && (record.sha256 !== "" || record.size !== 0)) {
    throw new ProtocolError(400, `Cannot read ${at}: a tombstone cannot have a body`);
  }
  if (!record.deleted && record.sha256 === "") {
    throw new ProtocolError(400, `Cannot read ${at}.sha256: only a tombstone may leave it empty`);
  }
  // A server could wait forever for a body that is shorter than its record says.
  if (!record.deleted && (record.size === 0) !== (record.sha256 === emptySha256)) {
    throw new ProtocolError(400, `Cannot read ${at}.size: it does not match the hash`);
  }
  return record;
};

/** Reads a page of file records. */
export const readRecords = listOf(readRecord, pageRecordsMax);

function mismatch(at: string, { is, should }: { is: unknown; should: string }): ProtocolError {
  return is === undefined
    ? new ProtocolError(400, `Cannot read ${at}: it is missing, and must be ${should}`)
    : new ProtocolError(400, `Cannot read ${at}: it must be ${should}, not ${describe(is)}`);
}

/** Describes a JSON value in a few words, for error messages. */
function describe(value: unknown): string {
  if (typeof value === "string") return quoteText(value);
  if (Array.isArray(value)) return "an array";
  return typeof value === "object" && value !== null ? "an object" : String(value);
}

/** An object with this one property, or an empty one if the value is `undefined`. */
export function optional<Key extends string, Value>(key: Key, value: Value | undefined): { [key in Key]?: Value } {
  const object: { [key in Key]?: Value } = {};
  if (value !== undefined) object[key] = value;
  return object;
}
