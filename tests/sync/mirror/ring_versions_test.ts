/** A purged file does not return from a mirror. */
import { assertEquals, assertRejects } from "@std/assert";
import { findPurge } from "../../../lib/sync/mirror/ring_versions.ts";
import { testAsOwner } from "../../cli/owner.ts";

for (const who of ["the secret", "a key"]) {
  testAsOwner(
    `a mirror with ${who} deletes a file that was purged while it was away`,
    async (owner) => {
      const key = await owner.addKey({ name: "ada", write: ["ada/"], read: [] });
      const password = who === "a key" ? key : undefined;
      owner.save({ "a/password.txt": "password", "a/other.txt": "other" });
      owner.logIn(password);
      await owner.mirrorOnce("~/a --from ada/");
      owner.logIn();
      await owner.send({ method: "PUT", target: "/bob/a.txt", body: "a" });
      for (const line of ["purge ada/password.txt", "purge bob/a.txt", "gc"]) await owner.run(line);
      owner.logIn(password);
      await owner.mirrorOnce("~/a");
      assertEquals(await owner.names(), ["ada/other.txt"]);
      await assertRejects(() => Deno.stat(owner.path("a/password.txt")), Deno.errors.NotFound);
      const purge = await owner.context().ask((client) => findPurge(client, "bob/a.txt"));
      assertEquals(purge !== undefined, password === undefined);
    },
  );
}
