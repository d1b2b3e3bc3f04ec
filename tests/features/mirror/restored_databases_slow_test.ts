/** Mirrors know that a restore changes a database together with its logs. These are real databases. */
import { assertEquals } from "@std/assert";
import { testAsOwner } from "../../cli/owner.ts";
import { crashIn, openAndAdd, rowsIn } from "./real_databases.ts";

// The key of a folder gets only the first word of a command's text.
for (const login of ["the secret", "the key of a folder"]) {
  testAsOwner(`a mirror with ${login} keeps the log of a database that comes back from a backup`, async (owner) => {
    crashIn(owner, "a", { row: "1" });
    await owner.mirrorOnce("~/a --to d/");
    await owner.run("backup ~/backup");
    openAndAdd(owner, ".", { row: "mistake" }).close();
    Deno.copyFileSync(owner.path("x.db"), owner.path("a/x.db"));
    await owner.mirrorOnce("~/a --to d/");
    await owner.run("restore d/x.db --from ~/backup --yes");
    if (login !== "the secret") owner.logIn(await owner.addKey({ name: "ben", read: [], write: ["d/"] }));
    await owner.mirrorOnce("~/a --to d/");
    assertEquals(rowsIn(owner, "a"), ["x.db: 1"]);
  });
}

testAsOwner("a mirror deletes a restored log when an upload replaces its database", async (owner) => {
  crashIn(owner, "d", { row: "1" });
  for (const line of ["put ~/d", "backup ~/backup", "delete d/", "restore d/ --from ~/backup"]) await owner.run(line);
  await owner.mirrorOnce("~/a --to d/");
  openAndAdd(owner, ".", { row: "other" }).close();
  await owner.run("put ~/x.db --to d/");
  await owner.mirrorOnce("~/a --to d/");
  assertEquals(rowsIn(owner, "a"), ["x.db: other"]);
});
