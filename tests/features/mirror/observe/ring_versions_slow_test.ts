/** A deleted or purged file does not return from a mirror. */
import { assertEquals, assertRejects } from "@std/assert";
import { findPurge } from "../../../../lib/features/mirror/observe/ring_versions.ts";
import { MemoryStore } from "../../../../lib/storage/memory/memory_store.ts";
import { replaceMethod } from "../../../server/double.ts";
import { testWithoutSite } from "../../../cli/owner.ts";

for (const who of ["the secret", "a key"]) {
  testWithoutSite(`a mirror with ${who} deletes a file that was purged while it was away`, async (owner) => {
    const key = await owner.addKey({ name: "ada", write: ["ada/"], read: [] });
    const password = who === "a key" ? key : undefined;
    owner.save({ "a/password.txt": "password", "a/other.txt": "other" });
    owner.logIn(password);
    await owner.mirrorOnce("~/a --to ada/");
    owner.logIn();
    await owner.send({ method: "PUT", target: "/bob/a.txt", body: "a" });
    for (const line of ["purge ada/password.txt", "purge bob/a.txt", "gc"]) await owner.run(line);
    owner.logIn(password);
    await owner.mirrorOnce("~/a");
    assertEquals(await owner.names(), ["ada/other.txt"]);
    await assertRejects(() => Deno.stat(owner.path("a/password.txt")), Deno.errors.NotFound);
    const purge = await owner.context().ask((client) => findPurge(client, "bob/a.txt"));
    assertEquals(purge !== undefined, password === undefined);
  });
}

testWithoutSite("a deleted file does not return after ring gc, even without a version", async (owner) => {
  owner.save({ "a/deleted.txt": "deleted", "a/changed.txt": "old", "a/same.txt": "same" });
  await owner.mirrorOnce("~/a --to a/");
  for (const name of ["deleted.txt", "changed.txt"]) {
    await owner.send({ method: "DELETE", target: `/a/${name}` });
  }
  await owner.run("gc");
  // The versions of the deleted file have ended.
  using _ = replaceMethod(MemoryStore.prototype, "recordsOf", (read) =>
    function (this: MemoryStore, names) {
      return read.call(this, names.filter((name) => name !== "a/deleted.txt"));
    });
  owner.save({ "a/changed.txt": "changed" });
  await owner.mirrorOnce("~/a");
  assertEquals(await owner.names(), ["a/changed.txt", "a/same.txt"]);
  await assertRejects(() => Deno.stat(owner.path("a/deleted.txt")), Deno.errors.NotFound);
});
