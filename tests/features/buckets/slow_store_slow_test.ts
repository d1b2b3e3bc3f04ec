/** A mounted folder whose store is behind a slow line. The test decides when an upload moves, and advances the clock. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { RingClient } from "../../../lib/client/client.ts";
import { encodeMount, mountFileOf, mountPartBytes } from "../../../lib/protocol/internal_files/mount.ts";
import { markerNameOf } from "../../../lib/protocol/internal_files/marker.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { eventually } from "../../support/eventually.ts";
import { testWithNet } from "../../support/permission.ts";
import { TestClock } from "../../support/test_clock.ts";
import { ask } from "../../web/exchange.ts";
import { clientOf, portOf, secretKey, startS3Ring, textsIn } from "../s3/s3_ring.ts";

const photo = new Uint8Array(200_000);
/** The server stops reading it while two parts are on the line. */
const film = new Uint8Array(3 * mountPartBytes);

/** A store that answers only the requests that a test lets pass. */
class SlowStore {
  /** Whether it holds all requests, the reads of objects, and uploads. */
  isDead = false;
  holdsReads = false;
  holdsUploads = true;
  readonly held: { readonly request: IncomingMessage; readonly response: ServerResponse }[] = [];
  readonly server = createServer((request, response) => {
    const isHeld = request.method === "PUT" ? this.holdsUploads : this.holdsReads && request.url !== "/films";
    if (request.url !== "/turn" && (this.isDead || isHeld)) this.held.push({ request, response });
    else answer(request, response);
  });

  get port(): number {
    return (this.server.address() as AddressInfo).port;
  }

  release(): void {
    this.holdsReads = this.holdsUploads = false;
    for (const { request, response } of this.held.splice(0)) answer(request, response);
  }
}

/** Answers like a store that has only the object `note.txt`. */
function answer(request: IncomingMessage, response: ServerResponse): void {
  const { method, url = "" } = request;
  request.resume().on("end", () => {
    response.setHeader("etag", '"00"');
    if (method === "POST") response.end("<Result><UploadId>U</UploadId><ETag>00</ETag></Result>");
    else if (url.includes("list-type")) response.end("<ListBucketResult/>");
    else if (url !== "/films/note.txt") response.writeHead(method === "PUT" ? 200 : 404, { "content-length": 0 }).end();
    else response.writeHead(200, { "content-length": 4, "last-modified": new Date(0).toUTCString() }).end("note");
  });
}

/** Starts a server with the mounted folder `films/`, and with the bucket `docs`. */
async function start() {
  await using stack = new AsyncDisposableStack();
  const clock = stack.use(new TestClock());
  const store = new SlowStore();
  await new Promise<void>((resolve) => store.server.listen(0, "127.0.0.1", resolve));
  stack.defer(() => {
    store.server.closeAllConnections();
    return new Promise((resolve) => store.server.close(() => resolve()));
  });
  const ring = stack.use(await startS3Ring());
  const secret = new Secret(secretKey);
  const client = await RingClient.connect(ring.server().address, { timeoutMs: 10_000, secret });
  stack.defer(() => client.close());
  const body = new TextEncoder().encode(encodeMount({
    folder: "films/",
    prefix: "",
    bucket: "films",
    endpoint: `http://127.0.0.1:${store.port}/`,
    credentials: { accessKey: "me", secretKey: "secret" },
    habits: { checksConditions: true, listsInOrder: true, hasFlatKeys: true },
  }, secret));
  await client.put(mountFileOf("films/"), { size: body.length, body });
  await client.put(markerNameOf("films/"), { size: 0, body: new Uint8Array(0) });
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/docs", headers: { "x-amz-acl": "public-read" } });
  /** Lets time pass. After each second, the sockets get their turn. */
  const pass = async (seconds: number) => {
    for (let second = 0; second < seconds; second++) {
      clock.advance(1000);
      await ask(store.port, "/turn");
      await ask(portOf(ring), "/_ring/health");
    }
  };
  const untilHeld = (count: number) => eventually(() => store.held.length >= count, { what: "requests at the store" });
  return Object.assign(stack.move(), { store, client, s3, pass, untilHeld });
}

/** Lets a test look whether a promise is settled. */
function watch<Result>(promise: Promise<Result>): { readonly result: Promise<Result>; isSettled: boolean } {
  const watched = { result: promise, isSettled: false };
  void Promise.allSettled([promise]).then(() => watched.isSettled = true);
  return watched;
}

testWithNet("an upload over HTTP goes on while the server waits for the store, and reads nothing", async () => {
  await using scene = await start();
  const put = scene.s3({ method: "PUT", target: "/films/a.mp4", body: film });
  await scene.untilHeld(2);
  await scene.pass(100);
  assertEquals(scene.store.held.length, 2);
  scene.store.release();
  assertEquals((await put).status, 200);
});

testWithNet("so does an upload at the ring's port", async () => {
  await using scene = await start();
  const put = watch(scene.client.put("films/a.mp4", { size: film.length, body: ReadableStream.from([film]) }));
  await scene.untilHeld(2);
  await scene.pass(100);
  assert(!put.isSettled);
  scene.store.release();
  await put.result;
});

testWithNet("an upload waits for a slot while the store is busy with the others", async () => {
  await using scene = await start();
  const puts = Array.from({ length: 17 }, (_, n) => scene.s3({ method: "PUT", target: `/films/${n}`, body: photo }));
  await scene.untilHeld(16);
  await scene.pass(60);
  scene.store.release();
  assertEquals(new Set((await Promise.all(puts)).map(({ status }) => status)), new Set([200]));
});

testWithNet("a read may take longer while an upload fills the line", async () => {
  await using scene = await start();
  const put = scene.s3({ method: "PUT", target: "/films/a.jpg", body: photo });
  await scene.untilHeld(1);
  scene.store.holdsReads = true;
  const read = scene.s3("/films/note.txt");
  await scene.untilHeld(2);
  await scene.pass(20);
  scene.store.release();
  assertEquals([(await read).text, (await put).status], ["note", 200]);
});

for (
  const { what, isDead, waits, ends } of [
    { what: "is dead", isDead: true, waits: 20, ends: 45 },
    { what: "answers only other requests", isDead: false, waits: 60, ends: 100 },
  ]
) {
  testWithNet(`an upload fails within ${ends} s if the store ${what}`, async () => {
    await using scene = await start();
    const put = watch(scene.s3({ method: "PUT", target: "/films/a.jpg", body: photo }));
    await scene.untilHeld(1);
    scene.store.isDead = isDead;
    await scene.pass(waits);
    assert(!put.isSettled);
    await scene.pass(ends - waits);
    assertEquals((await put.result).status, 503);
  });
}

testWithNet("an upload that the store cuts off is repeated, and its failure locks out no reader", async () => {
  await using scene = await start();
  const put = watch(scene.s3({ method: "PUT", target: "/films/a.jpg", body: photo }));
  await scene.untilHeld(1);
  await scene.pass(40);
  let tries = 0;
  await eventually(() => {
    for (const { request } of scene.store.held.splice(0)) tries += Number(request.socket.destroy().destroyed);
    return put.isSettled;
  }, { what: "the end of the upload" });
  assert(tries > 1);
  assertEquals([(await put.result).status, (await scene.s3("/films/note.txt")).text], [503, "note"]);
});

/** Begins a copy into the mounted folder, and lets a minute pass. */
async function copySlowly(scene: Awaited<ReturnType<typeof start>>) {
  await scene.s3({ method: "PUT", target: "/docs/a.jpg", body: photo });
  const headers = { "x-amz-copy-source": "/docs/a.jpg" };
  const copy = watch(scene.s3({ method: "PUT", target: "/films/a.jpg", headers }));
  await scene.untilHeld(1);
  await scene.pass(60);
  return copy;
}

testWithNet("a slow copy sends spaces, and then its result", async () => {
  await using scene = await start();
  const { result } = await copySlowly(scene);
  scene.store.release();
  const copied = await result;
  assert(/\?>\n +<CopyObjectResult/.test(copied.text), copied.text);
  assertEquals(textsIn(copied, "ETag").length, 1);
});

testWithNet("a copy that fails after its status was sent breaks the connection", async () => {
  await using scene = await start();
  const { result } = await copySlowly(scene);
  for (const { response } of scene.store.held.splice(0)) response.writeHead(403).end();
  await assertRejects(() => result);
});
