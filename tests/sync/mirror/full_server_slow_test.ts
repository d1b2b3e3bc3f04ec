/** Mirrors at a server that is full, and so lacks files. */
import { assertEquals, assertNotMatch } from "@std/assert";
import { exists } from "../../../lib/sync/folder/write_file.ts";
import type { Owner } from "../../cli/owner.ts";
import { large, putAtHome, testAtSmallServer, untilRented } from "../../server/small_server.ts";
import { eventually } from "../../support/eventually.ts";

/** Waits until the mirrored folder has a file with this text. */
async function untilHere(owner: Owner, [name, text]: readonly [string, string]): Promise<void> {
  const path = owner.path(`Notes/${name}`);
  await eventually(() => exists(path) && Deno.readTextFileSync(path) === text, { what: `${name} arrives` });
}

for (const client of ["the secret", "a key"]) {
  testAtSmallServer(`a mirror with ${client} gets the changes that its server cannot store`, async (owner) => {
    await putAtHome(owner, { "Notes/plan.txt": large("Monday") });
    await untilRented(owner, "joining");
    if (client === "a key") owner.logIn(await owner.addKey({ name: "ada", read: [], write: ["Notes/"] }));
    {
      await using mirror = await owner.mirror("~/Notes --to Notes/");
      await putAtHome(owner, { "Notes/plan.txt": large("Tuesday") });
      await untilHere(owner, ["plan.txt", large("Tuesday")]);
      assertNotMatch(mirror.output, /replaced|Cannot/);
    }
    await putAtHome(owner, { "Notes/plan.txt": large("Friday") });
    await owner.mirrorOnce("~/Notes --to Notes/");
    await untilHere(owner, ["plan.txt", large("Friday")]);
  });
}

testAtSmallServer("a mirror sends a file to another server if its own has no space", async (owner) => {
  owner.save({ "Notes/a.txt": large("a") });
  await using mirror = await owner.mirror("~/Notes --to Notes/");
  owner.save({ "Notes/b.txt": large("b") });
  await mirror.says(/put b.txt/);
  assertEquals(await owner.names(), ["Notes/a.txt", "Notes/b.txt"]);
  assertEquals(mirror.output.match(/is full|no room/g), ["is full"]);
});
