/** The tags and the lists of parts in multipart uploads. */
import { createHash } from "node:crypto";

/** The MD5 of the joined parts, in hexadecimal digits. */
export function md5(...parts: readonly (Uint8Array | string)[]): string {
  const hash = createHash("md5");
  for (const part of parts) hash.update(part);
  return hash.digest("hex");
}

/** The body of a request that completes an upload. */
export function partList(etags: readonly string[]): string {
  const parts = etags.map((etag, index) =>
    `<Part><PartNumber>${index + 1}</PartNumber><ETag>&quot;${etag}&quot;</ETag></Part>`
  );
  return `<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`;
}
