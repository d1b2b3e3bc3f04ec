/** The notes of a mirror. */
import { assertEquals } from "@std/assert";
import { apartBytesMin } from "../../../lib/sync/mirror/due_names.ts";
import { RingChanges } from "../../../lib/sync/mirror/ring_changes.ts";
import { testAsOwner } from "../../cli/owner.ts";
import { replaceMethod } from "../../server/double.ts";

testAsOwner("a mirror that ends during a large upload reports no failure", async (owner) => {
  const begun = Promise.withResolvers<void>();
  const ended = Promise.withResolvers<void>();
  let upload = Promise.resolve();
  using _ = replaceMethod(
    RingChanges.prototype,
    "carryOut",
    (carryOut) =>
      function (this: RingChanges, steps, ...rest) {
        if (steps.length === 0) return Promise.resolve();
        begun.resolve();
        return upload = ended.promise.then(() => carryOut.call(this, steps, ...rest));
      },
  );
  const mirror = await owner.mirror("~/a");
  owner.save({ "a/film.mp4": "x".repeat(apartBytesMin + 1) });
  await begun.promise;
  await mirror[Symbol.asyncDispose]();
  ended.resolve();
  await Promise.allSettled([upload]);
  await owner.mirrorOnce("~/a");
  assertEquals(await owner.names(), ["film.mp4"]);
  assertEquals(mirror.output.match(/.*error.*/i)?.[0], undefined);
});
