import { assertEquals } from "@std/assert";
import { encodeFrame } from "../../../lib/protocol/wire/frame.ts";
import { bytesOf as textOf } from "../../protocol/bytes.ts";
import { bytesOf, sha256Of } from "../../storage/sample.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { ServerChild } from "../child.ts";
import type { Wire } from "../wire.ts";

const permissions = needs("net", "read", "write", "run");

/** The limit of open files for a flooded server. It needs about 40 of them for itself. */
const openFilesMax = 80;

/** How many connections may be without an answer when the process has no files left. */
const unheardMax = 4;

/** By how many bytes the memory of a server may grow after its start. A leak would use far more. */
const growthBytesMax = 8 << 20;

const small = bytesOf(1000);
const large = bytesOf(300_000);

Deno.test({
  name: "repeated abuse leaks no sockets, files or memory",
  ...permissions,
  fn: async () => {
    await using child = await ServerChild.start();
    using bystander = await child.connect();
    await bystander.put("good", small);
    await bystander.put("large", large);
    const files = await child.openFiles();
    await abuse(child, 100);
    await child.untilOpenFiles(files);
    const before = await child.memory();
    await abuse(child, 300);
    await child.untilOpenFiles(files);
    // Measures more than once: memory outside the heap is released only some time after a garbage collection.
    await eventually(async () => await child.memory() - before < growthBytesMax, {
      what: "the server to hold no more memory than before",
    });
    await assertServes(bystander);
    assertEquals(child.temporaryBodies(), []);
  },
});

Deno.test({
  name: "a server with too many open files serves again when they are closed",
  ...permissions,
  fn: async () => {
    await using child = await ServerChild.start({ openFilesMax });
    using bystander = await child.connect();
    await bystander.put("good", small);
    const files = await child.openFiles();
    {
      using flood = new DisposableStack();
      await crowd(child, flood);
      await assertServes(bystander);
    }
    await child.untilOpenFiles(files);
    using newcomer = await child.connect();
    await assertServes(newcomer);
  },
});

Deno.test({
  name: "a server with too many open files refuses large files, and continues to run",
  ...permissions,
  fn: async () => {
    await using child = await ServerChild.start({ openFilesMax });
    using bystander = await child.connect();
    await bystander.put("large", large);
    const files = await child.openFiles();
    {
      using flood = new DisposableStack();
      using getter = await child.connect();
      using fetcher = await child.connect();
      using putter = await child.connect();
      await crowd(child, flood);
      // Each request may be refused, lose its connection, or succeed if a file was closed just before.
      await Promise.allSettled([
        putter.put("refused", large),
        getter.ask({ type: "GET", item: "large" }),
        fetcher.ask({ type: "FETCH", sha256: sha256Of(large) }),
      ]);
      assertEquals((await bystander.ask({ type: "STATUS" })).status, 200);
    }
    // For a short time, the server still accepts connections that were waiting.
    await eventually(async () => (await bystander.put("other", large)).status === 201, {
      what: "a large file to be stored again",
    });
    await child.untilOpenFiles(files);
    const got = await bystander.ask({ type: "GET", item: "large" });
    assertEquals([got.status, sha256Of(got.body)], [200, sha256Of(large)]);
    assertEquals(child.temporaryBodies(), []);
  },
});

/**
 * Opens more connections to a server than it may have open files. All but the last few get an answer, as the server
 * closes silent connections to accept others.
 */
async function crowd(child: ServerChild, flood: DisposableStack): Promise<void> {
  const servedCount = openFilesMax - await child.openFiles() - unheardMax;
  for (let i = 0; i < 2 * openFilesMax; i++) {
    const wire = flood.use(await child.connect());
    if (i < servedCount) await wire.ask({ type: "STATUS" });
    else await wire.send({ type: "STATUS" });
  }
  await eventually(async () => await child.openFiles() >= openFilesMax - 2 * unheardMax, {
    what: "the server to have about as many files open as it may",
  });
}

/** Breaks the protocol in all ways, `times` times. */
async function abuse(child: ServerChild, times: number): Promise<void> {
  const getLarge = encodeFrame({ type: "GET", item: "large" });
  const offences: readonly ((wire: Wire) => Promise<void>)[] = [
    (wire) => wire.sendBytes(textOf(0xffffffff)),
    (wire) => wire.sendBytes(textOf(1 << 20, "half of a frame")),
    (wire) => wire.send({ type: "PUT", item: "half", size: 1 << 30 }, large),
    (wire) => wire.send({ type: "PUT", item: "half", size: 60_000 }, small),
    (wire) => wire.sendBytes(getLarge, getLarge, getLarge, getLarge),
    (wire) => wire.send({ type: "GET", item: "../../etc/passwd" }),
    (wire) => wire.send({ type: "LIST" }),
  ];
  for (let i = 0; i < times; i++) {
    for (const offence of offences) {
      using wire = await child.connect();
      // The server may have closed the connection already, which is correct.
      await offence(wire).catch(() => {});
    }
  }
}

async function assertServes(wire: Wire): Promise<void> {
  assertEquals((await wire.ask({ type: "GET", item: "good" })).body, small);
}
