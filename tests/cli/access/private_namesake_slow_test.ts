/** Where the site is `/`, the contents of a folder do not become public beside the private folder of that name. */
import { assertEquals, assertRejects } from "@std/assert";
import { LocalError } from "../../../lib/sync/local_error.ts";
import { testWithoutSite } from "../owner.ts";

testWithoutSite("put and sync refuse to publish the contents of a folder whose name is private", async (owner) => {
  owner.save({ "photos/baby.jpg": "baby", "site/index.html": "start" });
  await owner.set("private photos/");
  for (const line of ["put ~/photos/", "put ~/site/ ~/photos/.", "put ~/photos/ --dry-run", "sync ~/photos --yes"]) {
    await assertRejects(() => owner.run(line), LocalError, "add --to photos/; to publish them, --to /");
  }
  assertEquals(await owner.names(), []);
  for (const line of ["put ~/photos", "put ~/photos/ --to photos/", "put ~/site/", "put ~/photos/ --to /"]) {
    assertEquals((await owner.run(line)).exitCode, 0, line);
  }
  await owner.assertFiles({ public: ["baby.jpg", "index.html"], private: ["photos/baby.jpg"] });
});

testWithoutSite("put stores those contents in a ring that is private as a whole", async (owner) => {
  owner.save({ "photos/baby.jpg": "baby" });
  await owner.set("private photos/ /");
  await owner.run("put ~/photos/");
  await owner.assertFiles({ private: ["baby.jpg"] });
});
