/**
 * Many small files in one request, as the page uploads them: a browser sends only a few requests at the same time.
 *
 * The first line of the body lists the files as JSON, and their contents follow, one after the other. Each file becomes
 * a PUT with the header of the request, so the same permissions, locks and limits apply. Without conditions, all PUTs
 * run at the same time: they share their messages in the ring, and the syncs of the disks.
 */
import { Buffer } from "node:buffer";
import type { Problem } from "../../files/problem.ts";
import { pickCode } from "../../protocol/codes.ts";
import { listOf, objectOf, readCount, textThat } from "../../protocol/field.ts";
import { ProtocolError } from "../../protocol/wire/protocol_error.ts";
import { inlineBytesMax, packedBytesMax, packedFilesMax } from "../../ring/file_record.ts";
import { callHandler, type Handler, type Reply } from "../http/reply.ts";
import { encodeName, readBody, type WebRequest } from "../http/request.ts";
import { isConditional } from "./conditional.ts";

/** The most bytes in the body: the contents, and as many for the list. */
const bodyBytesMax = 2 * packedBytesMax;

/** How many conditional PUTs run at the same time. They share no messages, so more would time out on a slow machine. */
const conditionalAtOnceMax = 32;

const readText = textThat((text) => text.isWellFormed(), "text");
const readFiles = listOf(
  objectOf({ name: readText, size: readCount }, { type: readText, modified: readCount }),
  packedFilesMax,
);

/** Calls `put` with a PUT for each file of a request. The reply has the result of each, in the order of the list. */
export async function putPacked(request: WebRequest, put: Handler): Promise<Reply> {
  const chunks = readBody(request, { size: undefined, bytesMax: bodyBytesMax });
  const puts = decodePuts(request, Buffer.concat(await Array.fromAsync(chunks)));
  if ("detail" in puts) return puts;
  const atOnce = isConditional(request.headers) ? conditionalAtOnceMax : packedFilesMax;
  const replies: Reply[] = [];
  for (let start = 0; start < puts.length; start += atOnce) {
    const some = puts.slice(start, start + atOnce);
    replies.push(...await Promise.all(some.map((request) => callHandler(put, request))));
  }
  const files = replies.map((reply) =>
    "detail" in reply
      ? { status: reply.status, detail: reply.detail, ...pickCode(reply) }
      : { status: reply.status, copies: Number(reply.headers?.["Ring-Copies"] ?? 1) }
  );
  return { headers: { "Content-Type": "application/json" }, body: JSON.stringify({ files }) };
}

/** The PUTs in the body of a request, or why the body is invalid. */
function decodePuts({ headers, socket }: WebRequest, bytes: Buffer): readonly WebRequest[] | Problem {
  let at = bytes.indexOf("\n") + 1;
  let files: ReturnType<typeof readFiles>;
  try {
    files = readFiles(JSON.parse(bytes.toString("utf8", 0, at)), "files");
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof ProtocolError)) throw error;
    return { status: 400, detail: `The first line must list the files as JSON: ${error.message}` };
  }
  if (files.some(({ size }) => size > inlineBytesMax)) {
    return { status: 413, detail: `Send each file above ${inlineBytesMax} bytes with a PUT of its own` };
  }
  if (files.reduce((end, { size }) => end + size, at) !== bytes.length) {
    return { status: 400, detail: "The contents do not have as many bytes as the list says" };
  }
  return files.map(({ name, size, type, modified }) => ({
    method: "PUT",
    url: encodeName(name),
    socket,
    headers: {
      ...headers,
      "content-length": `${size}`,
      "content-type": type,
      "transfer-encoding": undefined,
      "x-oc-mtime": modified === undefined ? undefined : `${modified / 1000}`,
    },
    // A copy: a cache may keep the body of one file for long.
    body: new Uint8Array(bytes.subarray(at, at += size)),
  }));
}
