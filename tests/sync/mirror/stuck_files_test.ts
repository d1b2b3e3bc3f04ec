/** Nothing stays behind in silence. */
import { assertEquals } from "@std/assert";
import { testAsOwner } from "../../cli/owner.ts";

const [composed, decomposed] = ["B\u00fcro", "Bu\u0308ro"];

testAsOwner("a name in a second encoding replaces and deletes nothing", async (owner) => {
  owner.save({ [`a/${composed}/a.txt`]: "first", [`a/${composed}.txt`]: "first" });
  await owner.mirrorOnce("~/a");
  owner.save({ [`a/${decomposed}/b.txt`]: "second", [`a/${decomposed}.txt`]: "second" });
  const { json } = await owner.run("mirror ~/a --dry-run");
  assertEquals([json.put, json.deletedInRing], [[], []]);
});
