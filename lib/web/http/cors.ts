/**
 * Cross-origin requests: the header fields for pages of other origins (the Fetch standard, section "CORS protocol").
 */
import type { ReplyFields } from "../../files/problem.ts";

/** How long a browser may remember the reply to a preflight request, in seconds: a day. */
const preflightSeconds = 86_400;

/** Tells a browser which requests the pages of other origins may send. */
export const preflightFields: ReplyFields = {
  // `*` does not include `Authorization`, and older browsers do not know it.
  "Access-Control-Allow-Headers": [
    ...["*", "Authorization", "Content-Type", "If-Match", "If-Modified-Since", "If-None-Match"],
    ...["If-Range", "If-Unmodified-Since", "Range"],
    ...["Depth", "Destination", "If", "Lock-Token", "Overwrite", "Timeout", "X-OC-MTime"],
  ].join(", "),
  "Access-Control-Max-Age": String(preflightSeconds),
};

const exposedFields = [
  ...["Accept-Ranges", "Allow", "Content-Encoding", "Content-Length", "Content-Range", "DAV", "ETag"],
  ...["Last-Modified", "Location", "Lock-Token", "Repr-Digest", "Retry-After", "Ring-Copies", "X-OC-MTime"],
].join(", ");

/** Lets the pages of `origin` read a reply. */
export function corsFields(origin: string): ReplyFields {
  return { "Access-Control-Allow-Origin": origin, "Access-Control-Expose-Headers": exposedFields };
}
