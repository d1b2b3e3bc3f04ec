/** The notes of a mirror. */
import { assertEquals } from "@std/assert";
import { systemClock } from "../../../../lib/runtime/clock.ts";
import { batchBytesMax, Transfers } from "../../../../lib/features/mirror/act/transfers.ts";
import { Notes } from "../../../../lib/features/mirror/report/notes.ts";
import { noProgress } from "../../../../lib/sync/report.ts";
import { testWithoutSite } from "../../../cli/owner.ts";
import { replaceMethod } from "../../../server/double.ts";

Deno.test("an alarm blames a mirror's full disk on its computer, and not on the ring", () => {
  const ignore = () => {};
  const lines = { print: ignore, printFile: ignore, warn: ignore, remark: ignore, remarkOnce: ignore };
  const report = { ...lines, explain: String, progress: () => noProgress };
  using notes = new Notes(report, { isPrivate: true, clock: systemClock });
  for (const error of [new Error("database or disk is full"), new Error("No space left on device (os error 28)")]) {
    assertEquals(notes.explain("a", error).code, "diskFull");
  }
});

testWithoutSite("a mirror that ends during a large upload reports no failure", async (owner) => {
  const begun = Promise.withResolvers<void>();
  const ended = Promise.withResolvers<void>();
  let upload = Promise.resolve();
  using _ = replaceMethod(Transfers.prototype, "run", (run) =>
    function (this: Transfers, job) {
      const { run: begin } = job;
      begun.resolve();
      const late = Object.assign(job, { run: () => ended.promise.then(begin) });
      return upload = run.call(this, late);
    });
  const mirror = await owner.mirror("~/a --to /");
  owner.save({ "a/film.mp4": "x".repeat(batchBytesMax + 1) });
  await begun.promise;
  await mirror.interrupt();
  ended.resolve();
  await Promise.allSettled([upload]);
  await owner.mirrorOnce("~/a --to /");
  assertEquals(await owner.names(), ["film.mp4"]);
  assertEquals(mirror.output.match(/.*error.*/i)?.[0], undefined);
});
