/** `ring public` has the name of a common flag. */
import { assertEquals } from "@std/assert";
import { testAsOwner } from "../owner.ts";

testAsOwner("ring public takes --public before and after its folder", async (owner) => {
  for (const line of ["public a/ --public", "public --public b/"]) await owner.run(line);
  assertEquals((await owner.context().status()).published?.toSorted(), ["a/", "b/", "www/"]);
});
