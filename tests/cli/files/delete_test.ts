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

testWithoutSite("a deploy and a deletion name the purge for a picture that visitors still get", async (owner) => {
  const [picture, script] = ["scan.3f9a2c1b.png", "app.3f9a2c1b.js"];
  owner.save({ "site/index.html": "page", [`site/${picture}`]: "picture", [`site/${script}`]: "script" });
  await owner.run("sync ~/site/");
  owner.save({ [`site/${script}`]: undefined });
  assertEquals((await owner.run("sync ~/site/")).output.includes("ring purge"), false);
  owner.save({ [`site/${picture}`]: undefined });
  const advice = /visitors may still get .*`ring purge scan.3f9a2c1b.png` removes it at once/;
  assertMatch((await owner.run("sync ~/site/")).output, advice);
  const context = owner.context();
  await assertRejects(() => deleteFiles(context, { names: [picture], yes: false }), Error, "no server has a file");
  assertMatch(context.output, advice);
});
