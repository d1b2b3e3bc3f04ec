/** A mirror of many files works in short turns. These tests count work, not time. */
import { assert, assertEquals } from "@std/assert";
import { CommandContext } from "../../../lib/cli/context.ts";
import { RingClient } from "../../../lib/client/client.ts";
import { backlogFilesMin } from "../../../lib/features/mirror/report/backlog_progress.ts";
import { LocalTree } from "../../../lib/features/mirror/notice/local_tree.ts";
import { MirroredFolder, slicedNames } from "../../../lib/features/mirror/notice/mirrored_folder.ts";
import { MirroredRing } from "../../../lib/features/mirror/notice/mirrored_ring.ts";
import { Transfers } from "../../../lib/features/mirror/act/transfers.ts";
import { plannedFilesMax } from "../../../lib/features/mirror/wait/turn_budget.ts";
import { noProgress } from "../../../lib/sync/report.ts";
import { testWithoutSite } from "../../cli/owner.ts";
import { replaceMethod } from "../../server/double.ts";
import { manyTexts, PlayedMirrors } from "./played_mirrors.ts";

testWithoutSite("a first download is planned in parts, and a scan goes on in slices", async (owner) => {
  const count = plannedFilesMax + 500;
  await using mirrors = await PlayedMirrors.start(owner);
  const { a, b } = mirrors;
  await b.stop();
  owner.save(manyTexts("a/many", count));
  await mirrors.pass(2000);
  let plannedMax = 0;
  using _adding = replaceMethod(Transfers.prototype, "add", (add) =>
    function (this: Transfers, batches) {
      add.call(this, batches);
      plannedMax = Math.max(plannedMax, this.fileCount);
    });
  b.slowLine = { ms: 60_000, bytesMin: 100 };
  await b.start(0);
  await mirrors.pass(2000);
  owner.save({ "a/news.txt": "news" });
  await mirrors.pass(2000);
  mirrors.assertTexts({ "b/news.txt": "news", "b/many/0.txt": undefined });
  assertEquals(plannedMax, plannedFilesMax + 1);
  await Array.fromAsync(b.run({ ms: 600_000 }));
  mirrors.assertTexts(manyTexts("b/many", count));

  let [looks, looksMax] = [0, 0];
  using _looking = replaceMethod(LocalTree.prototype, "look", (look) =>
    function (this: LocalTree, name) {
      if (name.endsWith(".txt")) looks++;
      return look.call(this, name);
    });
  using _finding = replaceMethod(
    MirroredFolder.prototype,
    "findChanges",
    (find) =>
      async function (this: MirroredFolder) {
        looks = 0;
        await find.call(this);
        looksMax = Math.max(looksMax, looks);
      },
  );
  // Only a scan finds this rename, and its two halves in different slices.
  a.change(() => Deno.renameSync(owner.path("a/many/7.txt"), owner.path("a/seven.txt")), "never");
  const { ino } = Deno.statSync(owner.path("b/many/7.txt"));
  await Array.fromAsync(a.run({ ms: 60_000 }));
  assert(looksMax > slicedNames / 2 && looksMax <= slicedNames + 2, `${looksMax} files between two turns`);
  await mirrors.pass(5000);
  mirrors.assertTexts({ "b/many/7.txt": undefined, "b/seven.txt": "7" });
  assertEquals(Deno.statSync(owner.path("b/seven.txt")).ino, ino);
});

testWithoutSite("a mirror shows a bar while many files wait, and ends it when they have arrived", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const bars: { totalFiles: number | undefined; totalBytes: number; files: number; bytes: number; ends: number }[] = [];
  using _ = replaceMethod(CommandContext.prototype, "progress", () => (_label, { totalFiles, totalBytes }) => {
    const bar = { totalFiles, totalBytes, files: 0, bytes: 0, ends: 0 };
    bars.push(bar);
    const add = (bytes: number, files = 0) => [bar.bytes, bar.files] = [bar.bytes + bytes, bar.files + files];
    return { ...noProgress, add, end: () => bar.ends++ };
  });
  owner.save({ "a/one.txt": "one" });
  await mirrors.pass(2000);
  assertEquals(bars, []);
  const texts = manyTexts("a/many", backlogFilesMin);
  owner.save(texts);
  await mirrors.pass(2000);
  const [files, bytes] = [backlogFilesMin, Object.values(texts).join("").length];
  const whole = { totalFiles: files, totalBytes: bytes, files, bytes, ends: 1 };
  assertEquals(bars, [whole, whole]);
});

testWithoutSite("no further batch begins when a mirror is told to end", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  let transfers: Transfers | undefined;
  using _ = replaceMethod(Transfers.prototype, "add", (add) =>
    function (this: Transfers, batches) {
      add.call(transfers = this, batches);
    });
  owner.save({ "a/one.txt": "one" });
  await mirrors.pass(2000);
  await mirrors.a.stop();
  await mirrors.b.stop();
  assert(transfers !== undefined);
  transfers.add([{ to: "folder", steps: [], bytes: 1, run: () => Promise.resolve() }]);
  assertEquals([transfers.fileCount, transfers.isReceiving], [1, false]);
});

testWithoutSite(
  "a mirror plans nothing in the middle of a change, also after an answer without files",
  async (owner) => {
    const rings: MirroredRing[] = [];
    using _following = replaceMethod(
      MirroredRing.prototype,
      "follow",
      (follow) =>
        function (this: MirroredRing, ...words) {
          rings.push(this);
          return follow.apply(this, words);
        },
    );
    await using mirrors = await PlayedMirrors.start(owner);
    owner.save(manyTexts("a/old", 100));
    await mirrors.pass(2000);
    await mirrors.a.stop();
    // Each part of a change is followed by an empty answer, whose cursor differs only by a leading zero.
    let last: "whole" | "part" | "empty" = "whole";
    const readiness: unknown[] = [];
    using _watching = replaceMethod(
      RingClient.prototype,
      "watch",
      (watch) =>
        async function (this: RingClient, prefix, after, options) {
          if (after === "") return await watch.call(this, prefix, after, options);
          if (last === "part") {
            last = "empty";
            return { type: "WATCH", status: 200, files: [], next: after.replace("-", "-0") };
          }
          if (last === "empty") readiness.push(rings.at(-1)?.isReady);
          const answer = await watch.call(this, prefix, after, options);
          last = answer.files.length > 0 && answer.digest === undefined ? "part" : "whole";
          return answer;
        },
    );
    assertEquals(await owner.send({ method: "MOVE", target: "/old/", headers: { destination: "/new/" } }), 201);
    await mirrors.pass(5000);
    mirrors.assertTexts(manyTexts("b/new", 100));
    assertEquals(new Set(readiness), new Set([false]));
  },
);
