/** Uploads in parts over S3 continue at another server after `kill -9`. */
import { assert, assertEquals } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { type ServerProcess, waitForRing } from "../ring_process.ts";
import { sampleBytes, sha256 } from "../sample.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { webUrl } from "../web_front.ts";

const partBytes = 5 * 1024 ** 2;
const bytes = sampleBytes(3 * partBytes - 1000);

/** Sends a request that succeeds. A ring without a secret accepts any signature. */
async function send(
  server: ServerProcess,
  request: { method: string; path: string; body?: Uint8Array<ArrayBuffer> | string },
): Promise<{ text: string; etag: string | null }> {
  const { method, path, body = null } = request;
  const headers = { "Authorization": "AWS4-HMAC-SHA256 any" };
  const response = await fetch(webUrl(server, path), { method, headers, body });
  const text = await response.text();
  assertEquals(response.status, 200, text);
  return { text, etag: response.headers.get("etag") };
}

/** Starts an upload in parts, and returns its path. */
async function begin(server: ServerProcess): Promise<string> {
  await send(server, { method: "PUT", path: "films" });
  const { text } = await send(server, { method: "POST", path: "films/a?uploads" });
  const [, id] = /<UploadId>(.*)<\/UploadId>/.exec(text) ?? [];
  return `films/a?uploadId=${id}`;
}

/** Sends a part, and returns its element in the list that completes the upload. */
async function sendPart(server: ServerProcess, upload: string, number: number): Promise<string> {
  const body = bytes.slice((number - 1) * partBytes, number * partBytes);
  const path = `${upload}&partNumber=${number}`;
  const { etag } = await send(server, { method: "PUT", path, body });
  return `<Part><PartNumber>${number}</PartNumber><ETag>${etag}</ETag></Part>`;
}

function complete(server: ServerProcess, upload: string, parts: readonly string[]) {
  const body = `<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`;
  return send(server, { method: "POST", path: upload, body });
}

async function assertStored(server: ServerProcess): Promise<void> {
  const film = await fetch(webUrl(server, "films/a"));
  assertEquals(sha256(await film.bytes()), sha256(bytes));
}

testOnMachine("an S3 upload can continue after the server that received its parts was killed", async (machine) => {
  const [first, second, third] = await machine.startRing(3);
  assert(first && second && third);
  const upload = await begin(first);
  const parts = [await sendPart(first, upload, 1), await sendPart(first, upload, 2)];
  first.kill("SIGKILL");
  await waitForRing([second, third]);
  parts.push(await sendPart(second, upload, 3));
  await complete(third, upload, parts);
  await assertStored(second);
});

testOnMachine(
  "an S3 upload can be completed after the server that was joining its parts was killed",
  async (machine) => {
    const [first, second, third] = await machine.startRing(3, ["-v"]);
    assert(first && second && third);
    const upload = await begin(first);
    const parts: string[] = [];
    for (const number of [1, 2, 3]) parts.push(await sendPart(first, upload, number));
    // SIGSTOP prevents an acknowledgement, so the second server is still joining the parts when it is killed.
    third.kill("SIGSTOP");
    const lost = complete(second, upload, parts).then(() => "completed", () => "lost");
    await eventually(() => /sent FORWARD.*"films\/a"/.test(second.stderr), { what: "the write of the object" });
    second.kill("SIGKILL");
    third.kill("SIGCONT");
    assertEquals(await lost, "lost");
    await waitForRing([first, third]);
    await complete(first, upload, parts);
    await assertStored(third);
  },
);
