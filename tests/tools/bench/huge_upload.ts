/** Measures the time and memory for uploading an object of 5 GiB in parts over S3 to one of three servers. */
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { residentMiB } from "../../e2e/process_cost.ts";
import { Machine } from "../../e2e/ring_process.ts";
import { sampleBytes } from "../../e2e/sample.ts";
import { webOrigin } from "../../e2e/web_front.ts";
import { signedRequest } from "../../features/s3/s3_client.ts";

const partBytes = 64 * 1024 ** 2;
const partsCount = 80;

/** The number of parts that are uploaded at the same time, similar to `aws` with a few threads. */
const clients = 4;

/**
 * Measures the seconds for all parts, and for completing the object, and the peak memory of each server. The target
 * is 250 MiB.
 */
export async function measureHugeUpload(): Promise<ReadonlyMap<string, number>> {
  await using machine = await Machine.create();
  const secretKey = Secret.generate();
  await Deno.writeTextFile(machine.path("secret"), secretKey, { mode: 0o600 });
  const flags = ["--secret-file", machine.path("secret"), "--max-file", "6GB"];
  const servers = await machine.startRing(3, flags);
  const [server] = servers;
  if (server === undefined) throw new Error("There is no server");
  const origin = webOrigin(server);
  const send = async (method: string, target: string, body?: Uint8Array<ArrayBuffer> | string) => {
    const fields = { "host": new URL(origin).host, "x-amz-content-sha256": "UNSIGNED-PAYLOAD" };
    const { headers: { Host: _, ...headers } } = signedRequest({ method, target, headers: fields }, { secretKey });
    const answer = await fetch(origin + target, { method, headers, ...(body && { body }) });
    const text = await answer.text();
    if (answer.ok && !text.includes("<Error>")) return { text, headers: answer.headers };
    throw new Error(`${method} ${target} has failed: ${answer.status} ${text}`);
  };
  await send("PUT", "/bench");
  const begun = await send("POST", "/bench/huge?uploads");
  const target = `/bench/huge?uploadId=${/<UploadId>(.*)<\/UploadId>/.exec(begun.text)?.[1]}`;
  const start = performance.now();
  const etags: string[] = [];
  let next = 0;
  await Promise.all(Array.from({ length: clients }, async () => {
    const part = sampleBytes(partBytes);
    while (next < partsCount) {
      const number = ++next;
      // Makes each part different, because equal contents would be stored only once.
      new DataView(part.buffer).setUint32(0, number);
      const { headers } = await send("PUT", `${target}&partNumber=${number}`, part);
      etags[number - 1] = headers.get("etag") ?? "";
    }
  }));
  const sent = performance.now();
  const parts = etags.map((etag, index) => `<Part><PartNumber>${index + 1}</PartNumber><ETag>${etag}</ETag></Part>`);
  await send("POST", target, `<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`);
  const complete = performance.now();
  const peaks = await Promise.all(servers.map(({ pid }) => residentMiB(pid, "VmHWM")));
  return new Map([
    ["S3 upload of 5 GiB, parts, s", (sent - start) / 1000],
    ["S3 upload of 5 GiB, complete, s", (complete - sent) / 1000],
    ...peaks.map((peak, index) => [`S3 upload of 5 GiB, peak of server ${index + 1}, MiB`, peak] as const),
  ]);
}
