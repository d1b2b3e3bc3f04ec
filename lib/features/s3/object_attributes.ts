/** Object attributes: the size, the checksum and the parts of an object, in XML. */
import type { ClientFile } from "../../files/client_file.ts";
import { type Facts, factsOf } from "../../protocol/records/facts.ts";
import { formatHttpDate } from "../../web/files/conditional.ts";
import { type Reply, withFields } from "../../web/http/reply.ts";
import { etagOf, writtenSecond } from "./object_facts.ts";
import { S3Error } from "./s3_error.ts";
import { numberIn, partsMax, type S3Request } from "./s3_request.ts";
import { writeLeaf, writeParent, xmlReply } from "./xml.ts";

/** The most parts in one answer. */
const shownMax = 1000;

/** A writer for each attribute that a client can ask for. Returns an empty text if the object does not have it. */
const writers: Readonly<Record<string, (record: ClientFile, facts: Facts, ask: S3Request) => string>> = {
  ETag: (record, facts) => writeLeaf("ETag", etagOf(record, facts)),
  Checksum: (_, { sum }) =>
    sum === undefined ? "" : writeParent(
      "Checksum",
      writeLeaf(`Checksum${sum.algorithm}`, sum.value),
      writeLeaf("ChecksumType", sum.isComposite ? "COMPOSITE" : "FULL_OBJECT"),
    ),
  ObjectParts: (_, facts, ask) => writeParts(facts, ask),
  StorageClass: () => writeLeaf("StorageClass", "STANDARD"),
  ObjectSize: ({ size }) => writeLeaf("ObjectSize", size),
};

/**
 * Answers a request for the attributes of an object.
 *
 * @throws {S3Error} If the request names none, or an unknown one.
 */
export function replyAttributes(record: ClientFile, ask: S3Request): Reply {
  const { request: { headers }, query } = ask;
  const names = (headers["x-amz-object-attributes"]?.toString() ?? "").split(",").map((name) => name.trim());
  const facts = factsOf(record);
  const parts = names.map((name) => {
    const write = Object.hasOwn(writers, name) ? writers[name] : undefined;
    if (write !== undefined) return write(record, facts, ask);
    const message = `x-amz-object-attributes must name some of ${Object.keys(writers).join(", ")}`;
    throw new S3Error("InvalidArgument", message);
  });
  return withFields(xmlReply("GetObjectAttributesResponse", ...parts), {
    "Last-Modified": formatHttpDate(writtenSecond(record)),
    "x-amz-version-id": query.get("versionId"),
  });
}

/** The parts of a multipart upload, with their sizes. Their checksums are not kept. */
function writeParts({ parts }: Facts, { request: { headers } }: S3Request): string {
  if (parts === undefined) return "";
  const fields = { query: { get: (name: string) => headers[name]?.toString() } };
  const max = numberIn(fields, "x-amz-max-parts", { absent: shownMax, max: shownMax });
  const after = numberIn(fields, "x-amz-part-number-marker", { absent: 0, max: partsMax });
  const sizes = parts.flatMap(([count, size]) => Array.from({ length: count }, () => size));
  const shown = sizes.slice(after, after + max);
  return writeParent(
    "ObjectParts",
    writeLeaf("PartsCount", sizes.length),
    writeLeaf("PartNumberMarker", after),
    writeLeaf("NextPartNumberMarker", after + shown.length),
    writeLeaf("MaxParts", max),
    writeLeaf("IsTruncated", after + shown.length < sizes.length),
    ...shown.map((size, index) =>
      writeParent("Part", writeLeaf("PartNumber", after + index + 1), writeLeaf("Size", size))
    ),
  );
}
