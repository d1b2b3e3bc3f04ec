/** Uploads to a mounted folder that wait for a slot, and share a connection of HTTP/2. */
import { assertEquals, assertRejects } from "@std/assert";
import { randomBytes } from "node:crypto";
import { RingClient } from "../../../lib/client/client.ts";
import { MountError } from "../../../lib/files/problem.ts";
import { Spool, SpoolSpace, UploadSlots } from "../../../lib/features/buckets/upload_slots.ts";
import { startServer } from "../../../lib/server/server.ts";
import { sha256Of } from "../../../lib/storage/body.ts";
import { MemoryStore } from "../../../lib/storage/memory/memory_store.ts";
import { StoreFullError } from "../../../lib/storage/store.ts";
import { Authority, needsOpenssl } from "../../support/certificate_authority.ts";
import { eventually } from "../../support/eventually.ts";
import { Http2Client } from "../../web/http/http2/client.ts";
import { signedRequest } from "../s3/s3_client.ts";
import { replaceMethod } from "../../server/double.ts";
import { mountFolder, openStore, s3In, secret } from "./mounted_ring.ts";

const requestOf = {
  S3: (target: string, body: Uint8Array) =>
    signedRequest({ method: "PUT", target, body }, { secretKey: secret.reveal() }),
  HTTP: (target: string) => ({ method: "PUT", target, headers: { Authorization: `Bearer ${secret.reveal()}` } }),
};

for (const [protocol, makeRequest] of Object.entries(requestOf)) {
  Deno.test({
    name: `over HTTP/2, uploads with ${protocol} that wait for a slot do not block the running ones`,
    ...needsOpenssl,
    // `Deno.serve` ends the streams of a closed connection some turns later.
    sanitizeOps: false,
    sanitizeResources: false,
    async fn() {
      await using stack = new AsyncDisposableStack();
      const store = stack.use(await openStore());
      const authority = stack.use(await Authority.create());
      const [ip, credentials, directory] = ["127.0.0.1", await authority.credentials("a"), authority.path("data")];
      const web = { ip, port: 0, secret, http2: true };
      const server = await startServer({ ip, port: 0, secret, credentials, web, dataDirectory: () => directory });
      stack.defer(() => server.stop());
      const client = await RingClient.connect(server.address, { timeoutMs: 20_000, secret, credentials });
      stack.defer(() => client.close());
      await mountFolder({ client, store }, { folder: "films/", prefix: "" });
      let askedCount = 0;
      stack.use(replaceMethod(UploadSlots.prototype, "take", (take) =>
        function (this: UploadSlots, ...options) {
          askedCount++;
          return take.apply(this, options);
        }));
      const http2 = stack.use(await Http2Client.open(Number(new URL(server.web ?? "").port)));
      const uploads = [];
      // Sixteen get a slot. Each of the others is larger than the window of the connection.
      for (let index = 0; index < 18; index++) {
        const [target, body] = [`/films/${index}`, new Uint8Array(randomBytes(index < 16 ? 100_000 : 2_000_000))];
        const request = makeRequest(target, body);
        const headers = { ...request.headers, "Content-Length": `${body.length}` };
        uploads.unshift({ target, body, stream: http2.begin({ ...request, headers }, { hasBody: true }) });
        await eventually(() => askedCount > index);
      }
      for (const { stream, body } of uploads) {
        await http2.send(stream, body);
        http2.finish(stream);
      }
      for (const { stream, target, body } of uploads) {
        assertEquals((await stream.answer()).status, protocol === "S3" ? 200 : 201);
        assertEquals(sha256Of((await s3In(store)(target)).body), sha256Of(body));
      }
      await eventually(() => [...Deno.readDirSync(`${directory}/bodies/tmp`)].length === 0);
    },
  });
}

const chunksOf = (...texts: string[]) => ReadableStream.from(texts.map((text) => new TextEncoder().encode(text)));

function spaceInMemory(): SpoolSpace {
  const store = new MemoryStore();
  return new SpoolSpace(() => store.createBody());
}

Deno.test("an upload that gets its slot midway goes on after the spooled bytes", async () => {
  const space = spaceInMemory();
  const { freeBytes } = space;
  await using spool = new Spool(chunksOf("a", "bc", "def"), space);
  await spool.fill(() => space.freeBytes > freeBytes - 3);
  assertEquals(await new Response(ReadableStream.from(spool.chunks())).text(), "abcdef");
  assertEquals(space.freeBytes, freeBytes);
});

Deno.test("an upload without space for its spool is refused, and keeps neither space nor a slot", async () => {
  const small = Object.assign(spaceInMemory(), { freeBytes: 2 });
  const full = new SpoolSpace(() => {
    throw new StoreFullError("The disk is full");
  });
  for (const space of [small, full]) {
    const [slots, { freeBytes }] = [new UploadSlots(), space];
    const end = await slots.take(1024 ** 4);
    {
      await using spool = new Spool(chunksOf("a", "bc"), space);
      await assertRejects(() => slots.take(3, { meanwhile: (isWaiting) => spool.fill(isWaiting) }), MountError);
    }
    end();
    await slots.take(1024 ** 4);
    assertEquals(space.freeBytes, freeBytes);
  }
});
