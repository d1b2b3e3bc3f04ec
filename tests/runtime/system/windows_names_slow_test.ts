/** A name that Windows cannot have is never deleted in the ring, and never stays behind in silence. */
import { assertEquals, assertMatch } from "@std/assert";
import { system } from "../../../lib/runtime/system/system.ts";
import { windows } from "../../../lib/runtime/system/windows.ts";
import { testWithoutSite } from "../../cli/owner.ts";
import { replaceMethod } from "../../server/double.ts";

/** Gives this machine the names of Windows. */
function withWindowsNames(): Disposable {
  return replaceMethod(system, "allowsName", () => windows.allowsName);
}

testWithoutSite("a mirror on Windows names each file that it cannot get or send", async (owner) => {
  owner.save({ "linux/12:30.txt": "1", "linux/end./a.txt": "2", "linux/plain.txt": "3" });
  await owner.run("put ~/linux/");
  owner.save({ "a/aux.c": "4", "a/why?/a.txt": "5" });
  using _ = withWindowsNames();
  await owner.mirrorOnce("~/a --to /");
  // A restart finds them again.
  const output = await owner.mirrorOnce("~/a");
  assertMatch(output, /equal with the ring, except for 4 that are stuck/);
  for (const name of ["12:30.txt", "end./a.txt"]) {
    assertMatch(output, new RegExp(`${name} stays only in the ring: .* does not allow this name`));
  }
  for (const name of ["aux.c", "why."]) assertMatch(output, new RegExp(`${name} is not uploaded`));
  assertEquals(await owner.names(), ["12:30.txt", "end./a.txt", "plain.txt"]);
});

testWithoutSite("a mirror that is copied to Windows deletes no file that got lost", async (owner) => {
  owner.save({ "a/12:30.txt": "1", "a/plain.txt": "2" });
  await owner.mirrorOnce("~/a --to /");
  owner.save({ "a/12:30.txt": undefined });
  using _ = withWindowsNames();
  assertMatch(await owner.mirrorOnce("~/a"), /12:30.txt stays only in the ring/);
  assertEquals(await owner.names(), ["12:30.txt", "plain.txt"]);
});

testWithoutSite("a sync on Windows deletes no file that its folder cannot have", async (owner) => {
  owner.save({ "a/12:30.txt": "1", "a/old.txt": "2", "a/plain.txt": "3", "b/plain.txt": "3" });
  await owner.run("sync ~/a --to why?/");
  using _ = withWindowsNames();
  assertMatch((await owner.run("sync ~/b --to why?/")).output, /Kept .*: "why\?\/12:30.txt";/);
  assertEquals(await owner.names(), ["why?/12:30.txt", "why?/plain.txt"]);
});
