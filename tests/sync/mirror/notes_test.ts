/** The notes of a mirror. */
import { assertEquals } from "@std/assert";
import { batchBytesMax, Transfers } from "../../../lib/sync/mirror/act/transfers.ts";
import { testWithoutSite } from "../../cli/owner.ts";
import { replaceMethod } from "../../server/double.ts";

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
  const mirror = await owner.mirror("~/a");
  owner.save({ "a/film.mp4": "x".repeat(batchBytesMax + 1) });
  await begun.promise;
  await mirror.interrupt();
  ended.resolve();
  await Promise.allSettled([upload]);
  await owner.mirrorOnce("~/a");
  assertEquals(await owner.names(), ["film.mp4"]);
  assertEquals(mirror.output.match(/.*error.*/i)?.[0], undefined);
});
