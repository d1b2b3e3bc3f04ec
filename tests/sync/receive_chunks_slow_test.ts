/** Downloads of large files: only changes travel, and a download goes on after a break. */
import { assert, assertEquals } from "@std/assert";
import { RingClient } from "../../lib/client/client.ts";
import { chunkedBytesMin } from "../../lib/protocol/chunks.ts";
import { ChunkRequests } from "../../lib/server/ports/chunk_requests.ts";
import { keptPathIn } from "../../lib/sync/folder/part_files.ts";
import { sampleBytes, sha256 } from "../e2e/sample.ts";
import { replaceMethod } from "../server/double.ts";
import { damage, edited, fewBytes, large, LargeOwner, permissions } from "./large_files.ts";

function assertSaved(owner: LargeOwner, path: string, bytes: Uint8Array): void {
  assertEquals(sha256(Deno.readFileSync(owner.path(path))), sha256(bytes), path);
}

/** The incomplete files in a folder. */
function partsIn(owner: LargeOwner, folder: string): readonly string[] {
  return [...Deno.readDirSync(owner.path(folder))].map(({ name }) => name).filter((name) => name.endsWith(".part"));
}

/** Commands that save the file `docs/a`, and its path then. */
const commands = [
  ["get docs/a -o ~/got/", "got/a"],
  ["get docs/ -o ~/got", "got/a"],
  ["backup ~/got", "got/docs/a"],
] as const;

for (const [command, path] of commands) {
  Deno.test(`${command} goes on after breaks, and later gets only changes`, permissions, async () => {
    await using owner = await LargeOwner.start();
    const { line } = owner;
    const longer = sampleBytes(chunkedBytesMin + 2_000_000);
    await owner.store("docs/a", longer);
    await owner.store("docs/b", Uint8Array.of(1));
    // The line goes down after three breaks.
    let breaks = 0;
    Object.assign(line, { breaksAfter: 1_500_000, onBreak: () => line.isDown = ++breaks === 3 });
    const bytes = await line.count(async () => {
      assert(await owner.fails(command));
      assertEquals(partsIn(owner, "got").length, 1);
      line.isDown = false;
      await owner.succeed(command);
    });
    assert(bytes < longer.length + fewBytes, `${bytes}`);
    assertSaved(owner, path, longer);
    assertEquals(partsIn(owner, "got"), []);
    await owner.store("docs/a", edited);
    assert(await line.count(() => owner.succeed(command)) < fewBytes);
    assertSaved(owner, path, edited);
  });
}

Deno.test("a mirror gets and puts only changes, and copies no file twice", permissions, async () => {
  await using owner = await LargeOwner.start();
  const { line } = owner;
  await owner.store("a", large);
  await owner.mirrorOnce("~/m --to /");
  await owner.store("a", edited);
  assert(await line.count(() => owner.mirrorOnce("~/m --to /")) < fewBytes);
  await owner.store("copy", edited);
  owner.write("m/own copy", edited);
  assert(await line.count(() => owner.mirrorOnce("~/m --to /")) < 50_000);
  assertSaved(owner, "m/copy", edited);
  await owner.assertStored("own copy", edited);
  owner.write("m/a", large);
  assert(await line.count(() => owner.mirrorOnce("~/m --to /")) < fewBytes);
  await owner.assertStored("a", large);
});

for (const [command, path] of [commands[0], ["mirror", "got/docs/a"]] as const) {
  Deno.test(`${command} goes on after it was killed`, permissions, async () => {
    await using owner = await LargeOwner.start();
    const { line } = owner;
    const run = () => command === "mirror" ? owner.mirrorOnce("~/got --to /") : owner.succeed(command);
    await owner.store("docs/a", large);
    let part: { path: string; bytes: Uint8Array } | undefined;
    {
      // A download renames its part when it ends. Until then, a kill leaves the file as it is.
      using _ = replaceMethod(Deno, "renameSync", (rename) => (from, to) => {
        const bytes = Deno.readFileSync(from);
        if (bytes.length === large.length) part ??= { path: `${from}`, bytes };
        rename(from, to);
      });
      await run();
    }
    assert(part);
    const longer = sampleBytes(large.length + 300_000);
    await owner.store("docs/a", Uint8Array.of(1));
    await run();
    Deno.writeFileSync(part.path, part.bytes);
    await owner.store("docs/a", longer);
    assert(await line.count(run) < 300_000 + fewBytes);
    assertSaved(owner, path, longer);
    assertEquals(partsIn(owner, command === "mirror" ? "got/.ring/tmp" : "got"), []);
  });
}

Deno.test("two downloads of one file at the same time both succeed", permissions, async () => {
  await using owner = await LargeOwner.start();
  await owner.store("a", large);
  await Promise.all([owner.succeed("get a -o ~/a"), owner.succeed("get a -o ~/a")]);
  assertSaved(owner, "a", large);
  assertEquals(partsIn(owner, ""), []);
});

Deno.test("the part of an interrupted download is never uploaded", permissions, async () => {
  await using owner = await LargeOwner.start();
  owner.write("got/b", Uint8Array.of(1));
  Deno.writeFileSync(keptPathIn(owner.path("got"), "a"), Uint8Array.of(2));
  await owner.succeed("put ~/got/");
  await owner.succeed("sync ~/got/");
  await owner.mirrorOnce("~/got --to /");
  assertEquals(await owner.names(), ["b"]);
});

const faults: Readonly<Record<string, (owner: LargeOwner) => unknown>> = {
  "its older copy changes": (owner) => damage(owner.path("got/a")),
  "its older copy is cut off": (owner) => Deno.truncateSync(owner.path("got/a"), 1000),
  "it is purged and put again": async (owner) => {
    await owner.ask((client) => client.purge("docs/a"));
    await owner.store("docs/a", large);
  },
};

for (const [fault, cause] of Object.entries(faults)) {
  Deno.test(`a file is got whole if ${fault} meanwhile`, permissions, async () => {
    await using owner = await LargeOwner.start();
    for (const [command] of commands.slice(0, 2)) {
      await owner.store("docs/a", edited);
      owner.write("got/a", large);
      using _ = replaceMethod(
        RingClient.prototype,
        "read",
        (read) =>
          async function* (this: RingClient, content, ranges) {
            await cause(owner);
            yield* read.call(this, content, ranges);
          },
      );
      await owner.succeed(command);
      await owner.assertStored("docs/a", Deno.readFileSync(owner.path("got/a")));
    }
  });
}

Deno.test("wrong pieces of a server do not get into a file", permissions, async () => {
  await using owner = await LargeOwner.start();
  await owner.store("a", edited);
  owner.write("a", large);
  using _ = replaceMethod(ChunkRequests.prototype, "pieces", (pieces) =>
    async function (this: ChunkRequests, request) {
      const answer = await pieces.call(this, request);
      return answer.type === "PIECES" ? { ...answer, pieces: answer.pieces.toReversed() } : answer;
    });
  await owner.succeed("get a -o ~/a");
  assertSaved(owner, "a", edited);
});

Deno.test("a key that only reads gets changes, and never a replaced content", permissions, async () => {
  await using owner = await LargeOwner.start({ hasSecret: true });
  const { line } = owner;
  await owner.store("docs/a", edited);
  owner.logIn(await owner.addKey({ name: "bob", write: [], read: ["docs/"] }));
  owner.write("got/a", large);
  assert(await line.count(() => owner.succeed("get docs/ -o ~/got")) < fewBytes);
  assertSaved(owner, "got/a", edited);
  Deno.removeSync(owner.path("got/a"));
  line.breaksAfter = 1_500_000;
  line.onBreak = () => {
    line.breaksAfter = Infinity;
    return owner.store("docs/a", large);
  };
  await owner.succeed("get docs/ -o ~/got");
  assertSaved(owner, "got/a", large);
});
