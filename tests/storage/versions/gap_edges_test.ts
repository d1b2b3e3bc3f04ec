/** The notes beside dropped versions. Only a full disk drops versions without a body. */
import { assertEquals } from "@std/assert";
import { stampMillis } from "../../../lib/ring/stamp.ts";
import { GapEdges } from "../../../lib/storage/versions/gap_edges.ts";
import { splitIntoFiles } from "../../../lib/storage/versions/named_files.ts";
import { Gaps, MissingVersions } from "../../../lib/storage/versions/version_gaps.ts";
import { bytesOf, inline } from "../sample.ts";

Deno.test("a file keeps its first content when the empty one before it is dropped", () => {
  const records = [0, 10, 0, 20, 30]
    .map((size, index) => inline("photo", { stamp: 1000 + index, body: bytesOf(size, index) }).record);
  const versions = { keepAtLeastMs: 1, recordsOf: () => records.toReversed(), versionBefore: () => undefined };
  const missing = new MissingVersions(new Gaps({ until: 0 }));
  const edges = new GapEdges(versions, { notes: new Map(), missing });
  const dropOldest = () => {
    const [oldest, next] = records;
    if (oldest === undefined || next === undefined) throw new Error("No version is left");
    edges.noteDropping(oldest, "room");
    missing.noteDropped(stampMillis(next.stamp), oldest.name);
    records.shift();
    return splitIntoFiles(versions.recordsOf()).some((file) => edges.hasFirstContent(file));
  };
  assertEquals([dropOldest(), dropOldest(), dropOldest()], [true, false, false]);
});
