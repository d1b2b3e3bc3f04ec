/** Uploads of large files: only changes travel, and an upload goes on after a break. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { RingClient } from "../../../lib/client/client.ts";
import { PatchError } from "../../../lib/protocol/chunks.ts";
import { FrameConnection } from "../../../lib/protocol/wire/connection.ts";
import { startServer } from "../../../lib/server/server.ts";
import { sampleBytes, sha256 } from "../../e2e/sample.ts";
import { replaceMethod } from "../../server/double.ts";
import { ip, untilAlive } from "../../server/ring.ts";
import { SmallDisk } from "../../storage/small_disk.ts";
import { eventually } from "../../support/eventually.ts";
import { assertRefused } from "../../support/refusals.ts";
import { damage, edited, fewBytes, large, LargeOwner, permissions } from "../large_files.ts";
import type { Line } from "../line.ts";
import { Wire } from "../wire.ts";

const breakBytes = 1_500_000;

/** Puts `~/a` until the line goes down, as if the user had pressed Ctrl-C. */
async function putPart(owner: LargeOwner, line: Line): Promise<void> {
  Object.assign(line, { breaksAfter: breakBytes, onBreak: () => line.isDown = true });
  assert(await owner.fails("put ~/a --as docs/a"));
  Object.assign(line, { breaksAfter: Infinity, onBreak: () => {}, isDown: false });
}

Deno.test("of a changed file and of a copy, few bytes travel", permissions, async () => {
  await using owner = await LargeOwner.start();
  const { line } = owner;
  owner.write("site/a", large);
  {
    using wire = new Wire();
    assert(await line.count(() => owner.succeed("put ~/site/a")) < large.length + 10_000);
    assert(!wire.messages.includes("PIECES"));
  }
  owner.write("site/a", edited);
  assert(await line.count(() => owner.succeed("put ~/site/a")) < fewBytes);
  await owner.assertStored("a", edited);
  assert(await line.count(() => owner.succeed("put ~/site/a --as copy")) < 10_000);
  await owner.assertStored("copy", edited);
  const longer = Buffer.concat([edited, Buffer.of(1, 2, 3)]);
  owner.write("site/a", longer);
  owner.write("site/b", large);
  assert(await line.count(() => owner.succeed("sync ~/site/ --no-delete")) < fewBytes);
  await owner.assertStored("a", longer);
  await owner.assertStored("b", large);
});

Deno.test("a line that breaks again and again brings a text through", permissions, async () => {
  await using owner = await LargeOwner.start();
  const { line } = owner;
  // The breaks fall into characters.
  const text = new TextEncoder().encode("€".repeat(large.length / 2));
  owner.write("a.txt", text);
  line.breaksAfter = breakBytes;
  assert(await line.count(() => owner.succeed("put ~/a.txt")) < text.length + 50_000);
  await owner.assertStored("a.txt", text);
  const [file] = await owner.ask((client) => Array.fromAsync(client.list()));
  assertEquals(file?.contentType, "text/plain; charset=utf-8");
  assertEquals(owner.ring.bodies().temporary, []);
});

Deno.test("a patch goes on after a break, too", permissions, async () => {
  await using owner = await LargeOwner.start();
  const { line } = owner;
  await owner.store("a", large);
  const changed = large.slice();
  changed.set(sampleBytes(2_000_000, 2), 1_000_000);
  owner.write("a", changed);
  line.breaksAfter = breakBytes;
  assert(await line.count(() => owner.succeed("put ~/a")) < 2_000_000 + fewBytes);
  await owner.assertStored("a", changed);
});

Deno.test("an upload that makes no progress ends", permissions, async () => {
  await using owner = await LargeOwner.start();
  const { line } = owner;
  owner.write("a", large);
  line.breaksAfter = 250;
  assert(await owner.fails("put ~/a"));
  assertEquals(await owner.ask((client) => Array.fromAsync(client.list())), []);
});

Deno.test("the next command goes on with an upload, also at another server", permissions, async () => {
  await using owner = await LargeOwner.start({ size: 2 });
  const { line } = owner;
  owner.write("a", large);
  await putPart(owner, line);
  await eventually(() => {
    const [name] = owner.ring.bodies(1).temporary;
    const path = `${owner.ring.directories[1]}/bodies/tmp/${name}`;
    return name !== undefined && Deno.statSync(path).size > 1_000_000;
  });
  line.target = owner.ring.server(1).address;
  assert(await line.count(() => owner.succeed("put ~/a --as docs/a")) < large.length - 900_000);
  for (const server of [0, 1]) {
    await owner.assertStored("docs/a", large, server);
    await eventually(() => owner.ring.bodies(server).temporary.length === 0);
  }
});

Deno.test("a file that has changed since the break is not mixed with its part", permissions, async () => {
  await using owner = await LargeOwner.start();
  const { line } = owner;
  for (const [seed, date] of [[2, 1000], [3, 2000]] as const) {
    owner.write("a", large);
    Deno.utimeSync(owner.path("a"), 1000, 1000);
    await putPart(owner, line);
    const other = sampleBytes(large.length, seed);
    owner.write("a", other);
    Deno.utimeSync(owner.path("a"), date, date);
    await owner.succeed("put ~/a --as docs/a");
    await owner.assertStored("docs/a", other);
    assertEquals(owner.ring.bodies().temporary, []);
  }
});

Deno.test("a purge and a full disk remove the parts of uploads", permissions, async () => {
  await using owner = await LargeOwner.start();
  const { line } = owner;
  await owner.store("other", Uint8Array.of(1));
  owner.write("a", large);
  await putPart(owner, line);
  assertEquals(owner.ring.bodies().temporary.length, 1);
  await owner.ask((client) => client.purge("other"));
  assertEquals(owner.ring.bodies().temporary, []);
  await putPart(owner, line);
  using _ = new SmallDisk(owner.ring.directories[0] ?? "", { freeBytes: 0, isReported: true });
  await owner.store("other", sampleBytes(100_000));
  assertEquals(owner.ring.bodies().temporary, []);
});

Deno.test("a patch counts with the size of its file against the quota", permissions, async () => {
  await using owner = await LargeOwner.start({ server: { bytesMax: large.length + 1000 } });
  await owner.store("a", large);
  owner.write("a", large);
  await assertRefused(() => owner.run("put ~/a --as copy"), "noSpace", { limit: "quota" });
});

for (const fault of ["damaged", "purged"] as const) {
  Deno.test(`a file is sent whole if its base is ${fault} meanwhile`, permissions, async () => {
    await using owner = await LargeOwner.start();
    await owner.store("a", large);
    owner.write("a", edited);
    using _ = replaceMethod(RingClient.prototype, "pieces", (pieces) =>
      async function (this: RingClient, content) {
        const listed = await pieces.call(this, content);
        if (fault === "damaged") damage(owner.bodyPath(large));
        else await owner.ask((client) => client.purge("a"));
        return listed;
      });
    await owner.succeed("put ~/a");
    await owner.assertStored("a", edited);
  });
}

Deno.test("servers fetch only the pieces that they lack", permissions, async () => {
  await using owner = await LargeOwner.start({ size: 2 });
  await owner.store("a", large);
  owner.write("site/a", edited);
  owner.write("site/b", Uint8Array.of(1));
  using wholes = new Wholes();
  // The staging area has no file of the same name.
  await owner.succeed("sync ~/site/");
  assertEquals(wholes.count, 0);
  assertEquals(sha256(Deno.readFileSync(owner.bodyPath(edited, 1))), sha256(edited));
  const third = edited.slice().fill(7, 3_000_000, 3_000_010);
  owner.write("site/a", third);
  await owner.succeed("put ~/site/a");
  assertEquals(wholes.count, 0);
  assertEquals(sha256(Deno.readFileSync(owner.bodyPath(third, 1))), sha256(third));
});

Deno.test("a server whose only base is damaged fetches a whole body", permissions, async () => {
  await using owner = await LargeOwner.start({ size: 2 });
  await owner.store("a", large);
  // The server cuts this body into pieces while it is intact.
  await owner.ask((client) => client.pieces({ item: "a", sha256: sha256(large), size: large.length }), 1);
  damage(owner.bodyPath(large, 1));
  owner.write("a", edited);
  using wholes = new Wholes();
  await owner.succeed("put ~/a");
  assertEquals(sha256(Deno.readFileSync(owner.bodyPath(edited, 1))), sha256(edited));
  // The repair of the base may send another one.
  assert(wholes.count >= 1);
});

Deno.test("a server that returns fetches only the pieces that have changed", permissions, async () => {
  await using owner = await LargeOwner.start({ size: 2 });
  const { ring } = owner;
  await owner.store("a", large);
  await ring.server(1).stop();
  await owner.store("a", edited);
  using wholes = new Wholes();
  const dataDirectory = () => ring.directories[1] ?? "";
  ring.servers[1] = await startServer({ ip, port: 0, previous: ring.server().address, dataDirectory });
  await untilAlive(ring.server(1).address, 2);
  assertEquals(sha256(Deno.readFileSync(owner.bodyPath(edited, 1))), sha256(edited));
  assertEquals(wholes.count, 0);
});

Deno.test("a key uses only files that it may read, and learns nothing about others", permissions, async () => {
  await using owner = await LargeOwner.start({ hasSecret: true });
  const { line } = owner;
  await owner.store("secret/a", large);
  const password = await owner.addKey({ name: "ann", write: ["docs/"], read: [] });
  owner.write("a", edited);
  await putPart(owner, line);
  owner.logIn(password);
  const hidden = { sha256: sha256(large), size: large.length };
  const unknown = { ...hidden, sha256: "0".repeat(64) };
  const transfer = "1".repeat(64);
  const answersFor = (content: typeof hidden, item: string) =>
    owner.context().ask(async (client) => {
      const base = { ...content, item };
      const copies = [{ at: 0, from: 0, length: content.size }];
      const patch = { ...content, offset: 0, copies, base };
      const refusal = async (request: Promise<unknown>) => String(await assertRejects(() => request));
      return [
        await client.offer("docs/b", { length: content.size, transfer }),
        await client.offer("docs/b", { length: content.size, transfer, sha256: content.sha256 }),
        await refusal(client.pieces(base)),
        await refusal(Array.fromAsync(client.read(base, [{ start: 0, end: 10 }]))),
        await refusal(client.put("docs/b", { size: 0, body: new Uint8Array(), transfer, patch })),
      ];
    });
  for (const item of ["secret/a", "docs/b"]) {
    const answers = await answersFor(hidden, item);
    assertEquals(answers, await answersFor(unknown, item));
    assertEquals(answers[0], { type: "OFFER", status: 200, received: 0 });
  }
  // The owner's part of the same file is of no use to the key.
  assert(await line.count(() => owner.succeed("put ~/a --as docs/a")) > edited.length);
  assert(await line.count(() => owner.succeed("put ~/a --as docs/copy")) < 30_000);
  owner.write("a", large);
  assert(await line.count(() => owner.succeed("put ~/a --as docs/a")) < fewBytes);
  await owner.assertStored("docs/a", large);
});

Deno.test("a patch with wrong bytes, or without its first part, stores nothing", permissions, async () => {
  await using owner = await LargeOwner.start();
  await owner.store("a", large);
  const base = { item: "a", sha256: sha256(large), size: large.length };
  const copies = [{ at: 1, from: 1, length: large.length - 1 }];
  const patch = { size: large.length, sha256: base.sha256, offset: 0, copies, base };
  const attempts = [
    { body: Uint8Array.of(~(large[0] ?? 0)), patch },
    { body: new Uint8Array(), patch },
    { body: new Uint8Array(), patch: { ...patch, offset: 1 } },
  ];
  await owner.ask(async (client) => {
    for (const { body, patch } of attempts) {
      const options = { size: body.length, body, patch, transfer: "1".repeat(64) };
      await assertRejects(() => client.put("b", options), PatchError);
    }
    assertEquals((await Array.fromAsync(client.list())).map(({ name }) => name), ["a"]);
  });
});

Deno.test("a link that only adds files is told nothing about its folder", permissions, async () => {
  await using owner = await LargeOwner.start({ hasSecret: true });
  await owner.store("docs/a", Uint8Array.of(1));
  const rights = { write: [], read: [], add: ["docs/"], isLink: true } as const;
  owner.logIn(await owner.addKey({ name: "guest", ...rights }));
  await owner.context().ask(async (client) => {
    const offer = { length: 1, transfer: "1".repeat(64) };
    await assertRejects(() => client.offer("docs/a", offer), Error, "may not write");
  });
});

/** Counts the large bodies that are sent whole in this process. */
class Wholes implements Disposable {
  count = 0;
  readonly #replaced = replaceMethod(FrameConnection.prototype, "sendBody", (sendBody) => {
    const note = () => this.count++;
    return function (this: FrameConnection, size, chunks) {
      if (size > fewBytes) note();
      return sendBody.call(this, size, chunks);
    };
  });

  [Symbol.dispose](): void {
    this.#replaced[Symbol.dispose]();
  }
}
