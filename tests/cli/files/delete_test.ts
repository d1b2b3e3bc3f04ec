/** `ring delete` with names that have no file. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { deleteFiles } from "../../../lib/cli/files/delete.ts";
import { testWithoutSite } from "../owner.ts";

testWithoutSite("an empty private folder is found, and its name stays private", async (owner) => {
  await owner.set("private tax/");
  assertMatch((await owner.run("delete tax/")).output, /^tax\/ has no files/);
  owner.save({ "tax/a.txt": "a" });
  await owner.run("put ~/tax/a.txt --to tax/");
  await owner.assertFiles({ private: ["tax/a.txt"] });
});

testWithoutSite(
  "a deletion names the purge for a chunk that visitors still get, and not for a picture",
  async (owner) => {
    const [picture, script] = ["scan.3f9a2c1b.png", "bundle.82217815.min.js"];
    owner.save({ "site/index.html": "page", [`site/${picture}`]: "picture", [`site/${script}`]: "script" });
    await owner.run("sync ~/site/");
    owner.save({ [`site/${script}`]: undefined, [`site/${picture}`]: undefined });
    assertEquals((await owner.run("sync ~/site/ --yes")).output.includes("ring purge"), false);
    for (const name of [script, picture]) {
      const context = owner.context();
      await assertRejects(() => deleteFiles(context, { names: [name], yes: false }), Error, "no server has a file");
      assertEquals(context.output.includes(`\`ring purge ${name}\` removes it at once`), name === script);
    }
  },
);
