/**
 * Object facts: what S3 stores with a file besides its content (`lib/protocol/records/facts.ts`), and the header fields
 * that clients send and receive for it.
 *
 * A file that came over HTTP or from `ring sync` has none of these. Its ETag is the beginning of its SHA-256 with `-1`:
 * clients do not treat a tag with a dash as an MD5.
 */
import { type ClientFile, tagOf } from "../../files/client_file.ts";
import type { IncomingHttpHeaders } from "node:http";
import type { ReplyFields } from "../../files/problem.ts";
import { type Facts, factsBytesMax, factsOf, storedFieldNames, withFacts } from "../../protocol/records/facts.ts";
import { isLongerThan } from "../../protocol/records/name.ts";
import { writtenAt } from "../../ring/file_record.ts";
import { aclIn } from "./acl.ts";
import { fieldOf } from "./payload.ts";
import { S3Error } from "./s3_error.ts";

const metaPrefix = "x-amz-meta-";

/** The most bytes in the names and values of `x-amz-meta-*`, as for Amazon. */
const metaBytesMax = 2048;

/**
 * The facts in the header of an upload.
 *
 * @throws {S3Error} If it has more metadata than can be stored.
 */
export function factsIn(fields: IncomingHttpHeaders): Facts {
  const headers: Record<string, string> = {};
  const meta: [string, string][] = [];
  let bytes = 0;
  for (const [name, value = ""] of Object.entries(fields)) {
    const text = value.toString();
    if (name.startsWith(metaPrefix)) {
      meta.push([name.slice(metaPrefix.length), text]);
      bytes += name.length - metaPrefix.length + text.length;
    } else if (storedFieldNames.has(name)) {
      const stored = name === "content-encoding" ? withoutFraming(text) : text;
      if (stored !== "") headers[name] = stored;
    }
  }
  if (bytes > metaBytesMax) {
    const message = `The metadata has ${bytes} bytes, and may have ${metaBytesMax}`;
    throw new S3Error("MetadataTooLarge", message);
  }
  const acl = aclIn(fields) === "public-read" ? "public-read" : undefined;
  return { acl, headers, meta: Object.fromEntries(meta) };
}

/** Removes `aws-chunked`, which describes how the body is sent, not the file. */
function withoutFraming(encoding: string): string {
  return encoding.split(",").map((coding) => coding.trim()).filter((coding) =>
    coding !== "" && coding.toLowerCase() !== "aws-chunked"
  ).join(", ");
}

/**
 * Encodes facts for the field `more`.
 *
 * @throws {S3Error} If they are too long.
 */
export function encodeFacts(facts: Facts): string {
  const { acl, copies, etag, headers = {}, joins, key, meta = {}, parts, replacing, sum, type } = facts;
  const encode = (optional: Pick<Facts, "joins" | "parts" | "replacing">) =>
    withFacts(undefined, {
      acl,
      copies,
      etag,
      headers: Object.keys(headers).length === 0 ? undefined : headers,
      key,
      meta: Object.keys(meta).length === 0 ? undefined : meta,
      ...optional,
      sum,
      type,
    });
  const whole = encode({ joins, parts, replacing });
  if (!isLongerThan(whole, factsBytesMax)) return whole;
  // The facts about parts can be left out: most clients never ask for their sizes.
  const text = encode({});
  if (!isLongerThan(text, factsBytesMax)) return text;
  const message = `The metadata and header fields have more than ${factsBytesMax} bytes`;
  throw new S3Error("MetadataTooLarge", message);
}

/** The ETag of a file for S3, without quotes. */
export function etagOf(
  record: Pick<ClientFile, "more" | "sha256" | "etag">,
  { etag }: Pick<Facts, "etag"> = factsOf(record),
): string {
  return etag ?? `${tagOf(record).slice(0, 32)}-1`;
}

/** The header fields with the checksum of a file. */
export function sumFields(sum: Facts["sum"]): ReplyFields {
  if (sum === undefined) return {};
  return { [fieldOf(sum.algorithm)]: sum.value, "x-amz-checksum-type": sum.isComposite ? "COMPOSITE" : "FULL_OBJECT" };
}

/** The header fields with the metadata of a file. */
export function metaFields(record: ClientFile, { etag, meta = {} }: Facts): ReplyFields {
  const fields = Object.fromEntries(Object.entries(meta).map(([name, value]) => [metaPrefix + name, value]));
  // rclone reads dates here. A file that has come over HTTP or from `ring sync` has its date in the record, to the
  // millisecond. rclone may have stored the nanoseconds later.
  const { modified } = record;
  const isKnown = modified === undefined || modifiedIn({ meta }) === modified;
  if (etag !== undefined || isKnown) return fields;
  return { ...fields, [`${metaPrefix}mtime`]: String(modified / 1000) };
}

/**
 * When an object was written, in milliseconds since 1970, whole seconds. S3 has no other date; a date that the client
 * has set is in the metadata.
 */
export function writtenSecond(record: Pick<ClientFile, "stamp">): number {
  const millis = writtenAt(record, Date.now());
  return millis - millis % 1000;
}

/** When a client has last modified a file, in milliseconds since 1970, as rclone and s3cmd send it in the metadata. */
export function modifiedIn({ meta = {} }: Facts): number | undefined {
  const [, seconds] = /^(\d{1,11}(?:\.\d+)?)$/.exec(meta.mtime ?? "") ??
    /(?:^|\/)mtime:(\d{1,11})(?:\/|$)/.exec(meta["s3cmd-attrs"] ?? "") ?? [];
  return seconds === undefined ? undefined : Math.floor(Number(seconds) * 1000);
}

/** The position of a part in a file; `undefined` if there is no such part. */
export function rangeOfPart(
  number: number,
  { size, parts = [[1, size]] }: { readonly size: number; readonly parts?: Facts["parts"] | undefined },
): { readonly start: number; readonly end: number; readonly count: number } | undefined {
  const count = parts.reduce((sum, [times]) => sum + times, 0);
  let [start, before] = [0, 0];
  for (const [times, partSize] of parts) {
    if (number <= before + times) {
      start += (number - before - 1) * partSize;
      return number < 1 ? undefined : { start, end: start + partSize, count };
    }
    before += times;
    start += times * partSize;
  }
  return undefined;
}
