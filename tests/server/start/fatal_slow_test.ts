/** A failing disk stops the server within seconds, whichever request notices it. */
import { assert, assertEquals } from "@std/assert";
import { type RunningServer, ServerError } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import { MemoryStore } from "../../../lib/storage/memory/memory_store.ts";
import { type Store, StoreFailedError } from "../../../lib/storage/store.ts";
import { bytesOf, sha256Of } from "../../storage/sample.ts";
import { testWithNet } from "../../support/permission.ts";
import { replaceMethod } from "../double.ts";
import { ip, Ring } from "../ring.ts";

/** How long a server may take to stop, in milliseconds. */
const endsWithinMs = 8000;

const small = bytesOf(1000, 1);
const large = bytesOf(3 << 20, 2);

/** A request that notices the failing disk, and the method of the store that it calls. */
interface Case {
  readonly what: string;
  readonly needs: keyof Store;
  /** A request at the ring's port: a message, and the part of its body that is sent. */
  readonly wire?: readonly [message: object, ...body: Uint8Array[]];
  /** A request over HTTP: a path, and options for `fetch`. */
  readonly http?: readonly [path: string, init?: RequestInit];
}

const cases: readonly Case[] = [
  { what: "a GET", needs: "openBody", wire: [{ type: "GET", item: "small" }] },
  { what: "the look-up of a GET", needs: "look", wire: [{ type: "GET", item: "small" }] },
  { what: "a LIST", needs: "scan", wire: [{ type: "LIST", prefix: "", after: "" }] },
  { what: "a STATUS", needs: "isFull", wire: [{ type: "STATUS" }] },
  { what: "a VERIFY", needs: "scrub", wire: [{ type: "VERIFY" }] },
  { what: "a GC", needs: "collect", wire: [{ type: "GC" }] },
  { what: "a DELETE", needs: "write", wire: [{ type: "DELETE", item: "small" }] },
  { what: "the sync of a DELETE", needs: "sync", wire: [{ type: "DELETE", item: "small" }] },
  {
    what: "the look for room for a PUT",
    needs: "lacksSpaceFor",
    wire: [{ type: "PUT", item: "a", size: small.length }, small],
  },
  {
    what: "a large PUT",
    needs: "createBody",
    wire: [{ type: "PUT", item: "a", size: large.length }, large.subarray(0, 1000)],
  },
  { what: "a FETCH of another server", needs: "openBody", wire: [{ type: "FETCH", sha256: sha256Of(small) }] },
  { what: "a GET by HTTP", needs: "look", http: ["small"] },
  { what: "a large GET by HTTP", needs: "openBody", http: ["large"] },
  { what: "a list by HTTP", needs: "scan", http: ["_ring/files.json"] },
  { what: "a status by HTTP", needs: "isFull", http: ["_ring/status.json"] },
  { what: "a DELETE by HTTP", needs: "write", http: ["small", { method: "DELETE" }] },
  { what: "a PUT by HTTP", needs: "sync", http: ["a", { method: "PUT", body: small.slice() }] },
  { what: "a large PUT by HTTP", needs: "createBody", http: ["a", { method: "PUT", body: large.slice() }] },
];

for (const { what, needs, wire: asked, http } of cases) {
  testWithNet(`a disk that fails under ${what} ends the server`, async () => {
    const ring = await ringWithFiles();
    using wire = await ring.connect();
    using _ = breakStore(needs);
    if (asked !== undefined) await wire.send(...asked);
    await Promise.all([
      assertEnds(ring.server()),
      wire.untilClosed(),
      http && ask(`${ring.server().web}${http[0]}`, http[1]),
    ]);
  });
}

testWithNet("a disk that fails under what other servers ask ends the server", async () => {
  // A newcomer makes the other server save its list and compare its files.
  for (const needs of ["save", "compare"] as const) {
    const ring = await ringWithFiles();
    using _ = breakStore(needs, await idOf(ring));
    const other = await startServer({ ip, port: 0, previous: ring.server().address });
    await assertEnds(ring.server());
    await other.stop();
  }
});

testWithNet("a disk that fails under the scrub ends the server", async () => {
  const ring = await Ring.start({ server: { scrubIntervalMs: 1 } });
  using _ = breakStore("scrub");
  await assertEnds(ring.server());
});

testWithNet("a disk that fails while a server stops is why it has ended", async () => {
  const ring = await ringWithFiles();
  using wire = await ring.connect();
  using _ = replaceMethod(MemoryStore.prototype, "sync", () => async () => {
    await Promise.resolve();
    void ring.server().stop();
    throw failure();
  });
  await wire.send({ type: "DELETE", item: "small" });
  await Promise.all([assertEnds(ring.server()), wire.untilClosed()]);
});

testWithNet("a disk that fails when the store is closed is why the server has ended", async () => {
  const ring = await ringWithFiles();
  using _ = breakStore("close");
  await Promise.all([assertEnds(ring.server()), ring.server().stop()]);
});

testWithNet("a server ends although the disk answers nothing any more", async () => {
  const ring = await ringWithFiles();
  using wire = await ring.connect();
  const asked = Promise.withResolvers<void>();
  using _scrub = replaceMethod(MemoryStore.prototype, "scrub", () => () => {
    asked.resolve();
    return new Promise(() => {});
  });
  await wire.send({ type: "VERIFY" });
  await asked.promise;
  using _ = breakStore("write");
  using other = await ring.connect();
  await other.send({ type: "DELETE", item: "small" });
  await Promise.all([assertEnds(ring.server()), wire.untilClosed(), other.untilClosed()]);
});

async function ringWithFiles(): Promise<Ring> {
  const ring = await Ring.start({ server: { web: { port: 0 } } });
  using wire = await ring.connect();
  await wire.put("small", small);
  await wire.put("large", large);
  return ring;
}

function failure(): StoreFailedError {
  return new StoreFailedError("Cannot do it: input/output error");
}

async function idOf(ring: Ring): Promise<string> {
  using wire = await ring.connect();
  const status = await wire.ask({ type: "STATUS" });
  assert(status.type === "STATUS");
  return status.id;
}

/** Makes a method of one store, or of all, fail until it is disposed of. */
function breakStore(name: keyof Store, id?: string): Disposable {
  const { prototype } = MemoryStore;
  const original = Object.getOwnPropertyDescriptor(prototype, name);
  assert(original !== undefined, `a store has no ${name}`);
  function get(this: MemoryStore): unknown {
    if (id === undefined || id === this.id) throw failure();
    return original?.value;
  }
  Object.defineProperty(prototype, name, { configurable: true, get });
  return { [Symbol.dispose]: () => Object.defineProperty(prototype, name, original) };
}

/** Sends a request over HTTP, and ignores the result. */
async function ask(url: string, init?: RequestInit): Promise<void> {
  try {
    await (await fetch(url, init)).bytes();
  } catch {
    // The server may have closed the connection.
  }
}

/** Asserts that a server stops by itself, with the error that its disk has failed. */
async function assertEnds(server: RunningServer): Promise<void> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const late = new Promise<string>((resolve) => {
    timer = setTimeout(() => resolve(`it has not ended in ${endsWithinMs} ms`), endsWithinMs);
  });
  const ended = server.finished.then(() => "it has ended well", (error: unknown) => error);
  const error = await Promise.race([ended, late]);
  clearTimeout(timer);
  assert(error instanceof ServerError, String(error));
  const advice = "This server has stopped. Check its disk, and start it again: it then gets what it lacks from the " +
    "other servers, if there are any";
  assertEquals([error.kind, error.message], ["disk", `${failure().message}. ${advice}`]);
}
