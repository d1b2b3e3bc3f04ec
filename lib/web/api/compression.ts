/** Compresses the long lists that the web UI reads. `../files/content_coding.ts` compresses stored files. */
import { gzipSync } from "node:zlib";
import { acceptedCodings } from "../files/content_coding.ts";
import { type Reply, withFields } from "../http/reply.ts";
import type { WebRequest } from "../http/request.ts";

/** The shortest text that is compressed, in characters. A shorter one fits into the first packets anyway. */
const lengthMin = 8 * 1024;

/**
 * Compresses a reply with gzip if the client accepts that. The reply has to be one page of a list, because this blocks
 * the event loop: a page of 1,000 files takes a few milliseconds.
 */
export function compressList({ headers }: WebRequest, reply: Reply): Reply {
  if ("detail" in reply || typeof reply.body !== "string" || reply.body.length < lengthMin) return reply;
  if (!acceptedCodings(headers["accept-encoding"]).includes("gzip")) return reply;
  const body = gzipSync(reply.body);
  return withFields({ ...reply, body }, { "Content-Encoding": "gzip", "Vary": "Accept-Encoding" });
}
