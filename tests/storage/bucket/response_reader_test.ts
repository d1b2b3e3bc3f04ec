import { assert, assertEquals, assertRejects } from "@std/assert";
import {
  bodyLengthOf,
  type ByteSource,
  ResponseError,
  ResponseReader,
} from "../../../lib/storage/bucket/response_reader.ts";
import fc from "../../support/property.ts";

/** A connection on which these bytes arrive, so many at a time, before it ends. */
function sourceOf(text: string, steps: readonly number[] = []): ByteSource {
  const bytes = new TextEncoder().encode(text);
  let [start, step] = [0, 0];
  return {
    read: (buffer) => {
      if (start === bytes.length) return Promise.resolve(null);
      const count = steps[step++ % steps.length] ?? bytes.length;
      const piece = bytes.subarray(start, start + Math.min(count, buffer.length));
      buffer.set(piece);
      start += piece.length;
      return Promise.resolve(piece.length);
    },
  };
}

/** Reads the answer to one request. */
async function readAnswer(reader: ResponseReader, method = "GET") {
  const head = await reader.readHead();
  assert(head !== undefined, "the connection ended");
  const length = bodyLengthOf(head, method);
  const decoder = new TextDecoder();
  let text = "";
  for await (const piece of reader.readBody(length)) {
    text += decoder.decode(piece, { stream: true });
  }
  return { status: head.status, headers: { ...head.headers }, text, isLasting: head.isLasting };
}

Deno.test("ResponseReader reads each answer, however its bytes arrive", async () => {
  const text = [
    "HTTP/1.1 100 Continue\r\n\r\n",
    'HTTP/1.1 200 OK\r\nContent-Length: 5\r\nETag:\t"e" \r\nX-A: 1\r\nx-a: 2\r\n\r\nhello',
    "HTTP/1.1 404 \r\nTransfer-Encoding: chunked\r\n\r\n",
    "5;a=b\r\nhello\r\nA\r\n0123456789\r\n0\r\nX-Checksum: 1\r\n\r\n",
    "HTTP/1.1 204\r\nConnection: Close\r\n\r\n",
    "HTTP/1.0 200 OK\r\n\r\nto the end",
  ].join("");
  const answers = [
    { status: 200, headers: { "content-length": "5", "etag": '"e"', "x-a": "1, 2" }, text: "hello", isLasting: true },
    { status: 404, headers: { "transfer-encoding": "chunked" }, text: "hello0123456789", isLasting: true },
    { status: 204, headers: { "connection": "Close" }, text: "", isLasting: false },
    { status: 200, headers: {}, text: "to the end", isLasting: false },
  ];
  const anySteps = fc.array(fc.integer({ min: 1, max: 60 }), { maxLength: 5 });
  await fc.assert(fc.asyncProperty(anySteps, async (steps) => {
    const reader = new ResponseReader(sourceOf(text, steps));
    for (const answer of answers) assertEquals(await readAnswer(reader), answer);
    assertEquals(await reader.readHead(), undefined);
  }));
});

Deno.test("ResponseReader reads a large body into buffers that can be kept", async () => {
  const body = "0123456789abcdef".repeat(50_000);
  const text = `HTTP/1.1 200 OK\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  const reader = new ResponseReader(sourceOf(text, [70_000, 1]));
  const head = await reader.readHead();
  const pieces = await Array.fromAsync(reader.readBody(body.length));
  assertEquals(head?.status, 200);
  assertEquals(pieces.map((piece) => new TextDecoder().decode(piece)).join(""), body);
});

Deno.test("the answer to a HEAD has no body", async () => {
  const answer = "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n";
  const reader = new ResponseReader(sourceOf(answer + answer));
  for (const _ of [1, 2]) assertEquals((await readAnswer(reader, "HEAD")).text, "");
});

Deno.test("ResponseReader refuses answers that are not valid or end early", async () => {
  const ok = "HTTP/1.1 200 OK\r\n";
  const cases: readonly (readonly [answer: string, message: string])[] = [
    ["SSH-2.0-OpenSSH_9\r\n\r\n", "it does not speak HTTP/1.1"],
    ["HTTP/2 200\r\n\r\n", "it does not speak HTTP/1.1"],
    [`${ok}Content-Length: 5\r\n\r\nhell`, "the answer ends early"],
    [`${ok}Content-Le`, "the answer ends early"],
    [`${ok}Content-Length: 5, 6\r\n\r\nhello`, "it sends an invalid Content-Length"],
    [`${ok}Content-Length: -1\r\n\r\n`, "it sends an invalid Content-Length"],
    [`${ok}no colon\r\n\r\n`, "it sends an invalid header field"],
    [`${ok}Transfer-Encoding: gzip, chunked\r\n\r\n`, "it sends its answer in the coding gzip, chunked"],
    [`${ok}Transfer-Encoding: chunked\r\n\r\nx\r\n`, "it sends an invalid chunk"],
    [`${ok}Transfer-Encoding: chunked\r\n\r\n1\r\nab\r\n`, "it sends an invalid chunk"],
    [`${ok}Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n`, "the answer ends early"],
    [`${ok}A: ${"a".repeat(65_536)}`, "it sends more than 65536 bytes before the content"],
  ];
  for (const [answer, message] of cases) {
    const reader = new ResponseReader(sourceOf(answer));
    await assertRejects(() => readAnswer(reader), ResponseError, message);
  }
});
