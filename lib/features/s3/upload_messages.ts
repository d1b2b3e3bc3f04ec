/**
 * Messages of multipart uploads: reads those of clients, and writes the answers. They are the same for uploads to the
 * ring (`uploads.ts`) and to a mounted folder (`mounted_uploads.ts`).
 */
import type { ClientFile } from "../../files/client_file.ts";
import { StatusError } from "../../files/problem.ts";
import { within } from "../../runtime/clock.ts";
import { messageOf } from "../../runtime/errors.ts";
import { limitedLogger } from "../../runtime/log.ts";
import type { Facts } from "../../protocol/records/facts.ts";
import { childElements, readXml, textIn } from "../../runtime/xml.ts";
import type { BodyRange } from "../../storage/store.ts";
import type { Reply } from "../../web/http/reply.ts";
import { owner } from "./buckets.ts";
import { interimMs } from "./interim_replies.ts";
import { fieldOf, type Payload, type Sum } from "./payload.ts";
import { describeError, knownError, S3Error } from "./s3_error.ts";
import { partsMax, type S3Request } from "./s3_request.ts";
import { writeLeaf, writeParent, writeXml, xmlReply } from "./xml.ts";

/**
 * How long to wait for a result before the answer begins, and between the spaces in it, in milliseconds. The spaces
 * keep clients from timing out.
 */
const patienceMs = 5000;

/** The most elements and attributes in a list of parts: 12 for each part. Some clients send all kinds of checksums. */
const nodesMax = 120_000;

const log = limitedLogger("s3");

/** @throws {S3Error} If the request does not have the number of a part. */
export function partNumberIn({ query }: S3Request): number {
  const number = Number(query.get("partNumber"));
  if (Number.isInteger(number) && number >= 1 && number <= partsMax) return number;
  throw new S3Error("InvalidArgument", `The number of a part is from 1 to ${partsMax}`);
}

/** The range of an object that becomes a part. */
export function copiedRange({ headers }: S3Request["request"], { size }: ClientFile): BodyRange {
  const header = headers["x-amz-copy-source-range"]?.toString();
  if (header === undefined) return { start: 0, end: size };
  const [, first, last] = /^bytes=(\d{1,15})-(\d{1,15})$/.exec(header) ?? [];
  const [start, end] = [Number(first), Number(last) + 1];
  if (first === undefined || start >= end) {
    throw new S3Error("InvalidArgument", "x-amz-copy-source-range must be bytes=FIRST-LAST");
  }
  if (end > size) throw new S3Error("InvalidRange", `The object has ${size} bytes`);
  return { start, end };
}

/** A part as the client lists it. */
export interface ListedPart {
  readonly number: number;
  readonly etag: string;
  /** Its checksums, by the names of the elements: `ChecksumCRC32`. */
  readonly sums: ReadonlyMap<string, string>;
}

/** @throws {S3Error} If there is no part, or too many. */
export function partsIn(text: string): readonly ListedPart[] {
  const elements = text.trim() === "" ? [] : childElements(readXml(text, { nodesMax }));
  const listed = elements.filter(({ name }) => name === "Part");
  // A client that has sent a part twice may list it twice: the last one counts.
  if (listed.length > 2 * partsMax) throw new S3Error("MalformedXML", `An upload has at most ${partsMax} parts`);
  const parts = listed.map((part) => {
    const fields = new Map(childElements(part).map((child) => [child.name, textIn(child).trim()]));
    const number = Number(fields.get("PartNumber"));
    const sums = fields.entries().filter(([name, text]) => /^Checksum./.test(name) && text !== "");
    return { number, etag: (fields.get("ETag") ?? "").replaceAll('"', ""), sums: new Map(sums) };
  });
  if (parts.length === 0) throw new S3Error("MalformedXML", "The list of parts is empty");
  return parts.filter(({ number }, index) => parts[index + 1]?.number !== number);
}

/** @throws {S3Error} If a client expects an object of another size than its parts have. */
export function checkClaimedSize({ headers }: S3Request["request"], size: number): void {
  const claimed = headers["x-amz-mp-object-size"]?.toString() ?? size;
  if (Number(claimed) === size) return;
  throw new S3Error("InvalidRequest", `The parts have ${size} bytes, and not ${claimed}`);
}

/** The reply to the request that begins an upload. */
export function uploadReply({ bucket, key }: S3Request, uploadId: string): Reply {
  return xmlReply(
    "InitiateMultipartUploadResult",
    writeLeaf("Bucket", bucket),
    writeLeaf("Key", key),
    writeLeaf("UploadId", uploadId),
  );
}

/** The reply to a part that was received. `etag` is the ETag from the store that has the part. */
export function partReply({ sum }: Payload, etag: string): Reply {
  return { status: 200, headers: { "ETag": `"${etag}"`, ...(sum && { [fieldOf(sum.algorithm)]: sum.value }) } };
}

/** Some parts of an upload, in the order of their numbers. */
export interface PartList {
  /** The list has the parts with higher numbers than this. */
  readonly after: number;
  readonly max: number;
  readonly parts: readonly {
    readonly number: number;
    readonly etag: string | undefined;
    readonly size: number;
    /** As in XML. */
    readonly date: string;
    readonly sum?: Sum | undefined;
  }[];
  /** Whether there are more. */
  readonly isTruncated: boolean;
}

/** The reply with the parts that were received. */
export function partsReply({ bucket, key, query }: S3Request, { after, max, parts, isTruncated }: PartList): Reply {
  return xmlReply(
    "ListPartsResult",
    writeLeaf("Bucket", bucket),
    writeLeaf("Key", key),
    writeLeaf("UploadId", query.get("uploadId")),
    writeParent("Initiator", owner),
    writeParent("Owner", owner),
    writeLeaf("StorageClass", "STANDARD"),
    writeLeaf("PartNumberMarker", after),
    writeLeaf("NextPartNumberMarker", parts.at(-1)?.number),
    writeLeaf("MaxParts", max),
    writeLeaf("IsTruncated", isTruncated),
    ...parts.map(({ number, etag, size, date, sum }) =>
      writeParent(
        "Part",
        writeLeaf("PartNumber", number),
        writeLeaf("LastModified", date),
        writeLeaf("ETag", `"${etag}"`),
        writeLeaf("Size", size),
        sum === undefined ? "" : writeLeaf(`Checksum${sum.algorithm}`, sum.value),
      )
    ),
  );
}

/** The XML that tells the client that its parts are one object now. */
export function describeJoined(
  { bucket, key }: S3Request,
  { etag, sum }: { readonly etag: string | undefined; readonly sum?: Facts["sum"] | undefined },
): string {
  return writeXml(
    "CompleteMultipartUploadResult",
    [
      writeLeaf("Location", `/${encodeURIComponent(bucket)}/${encodeURIComponent(key)}`),
      writeLeaf("Bucket", bucket),
      writeLeaf("Key", key),
      writeLeaf("ETag", `"${etag}"`),
      sum === undefined ? "" : writeLeaf(`Checksum${sum.algorithm}`, sum.value),
      writeLeaf("ChecksumType", sum && (sum.isComposite ? "COMPOSITE" : "FULL_OBJECT")),
    ].join(""),
  );
}

/**
 * The reply with the XML that `work` returns. If the work takes long, the reply begins with the status 200 and spaces.
 * An error then follows in the XML, as from Amazon.
 */
export async function replyWhenDone(work: Promise<string>, requestId: string): Promise<Reply> {
  const result = await within(patienceMs, work);
  return { headers: { "Content-Type": "application/xml" }, body: result ?? spaced(work, requestId) };
}

/**
 * As {@linkcode replyWhenDone}, for a copy. It keeps its status for longer, and a late error breaks the connection:
 * some clients take any XML after the status 200 for a copy, and would delete the source of a move.
 */
export async function replyWhenCopied(work: Promise<string>): Promise<Reply> {
  const result = await within(interimMs, work);
  const logged = () =>
    work.catch((cause) => {
      log.warn(() => `Cannot copy an object: ${messageOf(cause)}`);
      throw new StatusError(500, "The copy has failed", { cause });
    });
  return { headers: { "Content-Type": "application/xml" }, body: result ?? afterSpaces(logged()) };
}

/** The answer to a request that takes long: spaces, so that the client does not time out, and then the XML. */
export function spaced(work: Promise<string>, requestId: string): AsyncGenerator<string> {
  return afterSpaces(work.catch((error: unknown) => {
    const known = knownError(error);
    if (known === undefined) log.error(() => `Cannot complete an upload: ${String(error)}`);
    return describeError(
      known ?? new S3Error("InternalError", "This server has met an internal error; its log has the details"),
      requestId,
    );
  }));
}

function afterSpaces(work: Promise<string>): AsyncGenerator<string> {
  // Avoids an unhandled rejection if the client has gone.
  work.catch(() => {});
  return (async function* () {
    yield '<?xml version="1.0" encoding="UTF-8"?>\n';
    for (;;) {
      const result = await within(patienceMs, work);
      if (result !== undefined) return yield result.replace(/^<\?xml.*\?>\n/, "");
      yield " ";
    }
  })();
}
