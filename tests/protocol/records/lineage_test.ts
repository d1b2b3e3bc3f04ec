import { assertEquals } from "@std/assert";
import { factsBytesMax, withFacts } from "../../../lib/protocol/records/facts.ts";
import { afterOf, findFork, stampBefore, withAfter } from "../../../lib/protocol/records/lineage.ts";
import { stampAt } from "../../../lib/ring/stamp.ts";

interface Written {
  readonly stamp: string;
  readonly more: string;
}

/** A write at the server `a` or `b`, at a time. */
function write(server: string, time: number, replaced?: Written): Written {
  const self = server.repeat(32);
  return { stamp: stampAt(time).slice(0, -32) + self, more: withAfter(undefined, afterOf(replaced, self)) ?? "" };
}

Deno.test("a run of writes on the other side forks without any version, and one on this side does not", () => {
  const base = write("a", 1);
  const edit = write("a", 2, base);
  const facts = { stamp: edit.stamp, versions: [] };
  assertEquals(findFork(write("b", 4, write("b", 3, base)), facts), base.stamp);
  assertEquals(findFork(write("b", 4, write("b", 3, edit)), facts), undefined);
  assertEquals(findFork(write("a", 4, write("a", 3, edit)), facts), undefined);
  assertEquals(findFork(write("b", 3), facts), "");
});

Deno.test("a fact that another server has copied is ignored, as in an undo at 1.4.0", () => {
  const base = write("a", 1);
  assertEquals(stampBefore({ ...write("b", 3), more: base.more }), undefined);
});

Deno.test("a write loses a copied fact, and gets none that does not fit", () => {
  const copied = write("a", 1).more;
  assertEquals(withAfter(copied, undefined), "{}");
  const full = withFacts(undefined, { type: "x".repeat(factsBytesMax - 20) });
  assertEquals(withAfter(full, afterOf(undefined, "a".repeat(32))), full);
});
