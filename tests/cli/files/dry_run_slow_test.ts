/** `--dry-run` prints what a command would do, and changes neither the ring nor a folder. */
import { assertEquals, assertMatch } from "@std/assert";
import { existsSync } from "node:fs";
import { moveFiles } from "../../../lib/cli/files/move.ts";
import { testAsOwner, testWithoutSite } from "../owner.ts";

testWithoutSite("a dry run prints the steps of each command, and takes none", async (owner) => {
  owner.save({ "site/a.txt": "a", "site/css/b.css": "bb", "new.txt": "new" });
  await owner.run("sync ~/site/");
  await owner.run("backup ~/backup");
  await owner.run("backup ~/nights --keep 1");
  owner.save({ "site/a.txt": undefined, "site/c.txt": "ccc" });
  const { json: { id } } = await owner.run("sync ~/site/ --preview");
  await owner.run("put ~/new.txt");
  await owner.run("delete css/b.css");
  const digest = async () => (await owner.context().status()).digest;
  const before = await digest();
  for (
    const [line, expected] of [
      ["put ~/site --to www/", /^would put www\/site\/c.txt 3 B\nwould put www\/site\/css\/b.css/],
      ["delete a.txt", /^would delete a.txt\n$/],
      ["delete /", /^would delete a.txt\nwould delete new.txt\n$/],
      ["get a.txt -o ~/got", /^would get a.txt 1 B\n$/],
      ["get / -o ~/got", /^would get a.txt 1 B\nwould get new.txt 3 B\n$/],
      [`publish ${id}`, /^would put c.txt 3 B\nwould delete a.txt\n$/],
      ["backup ~/backup", /^would get new.txt 3 B\nwould delete css\/b.css\n$/],
      ["backup ~/nights --keep 1", /^would get new.txt 3 B\nwould delete .*nights\/20.*\n$/],
      ["backup ~/got", /^would get a.txt 1 B\nwould get new.txt 3 B\n$/],
    ] as const
  ) {
    const { output, exitCode, json } = await owner.run(`${line} --dry-run`);
    assertMatch(output, expected);
    assertEquals([exitCode, json.dryRun], [0, true]);
  }
  const context = owner.context();
  await moveFiles(context, { from: "a.txt", to: "b.txt", dryRun: true });
  assertEquals(context.output, "would move a.txt to b.txt 1 B\n");
  assertEquals((await owner.run("delete none.txt --dry-run")).exitCode, 3);
  assertEquals(await digest(), before);
  const paths = ["got", "backup/new.txt", "backup/css/b.css"];
  assertEquals(paths.map((path) => existsSync(owner.path(path))), [false, false, true]);
});

testWithoutSite("--to names the ring's folder, and a moved file stays private", async (owner) => {
  owner.save({ "a.txt": "a", "photos/b.jpg": "b" });
  await owner.mark("docs/");
  await owner.run("put ~/a.txt ~/photos --to docs");
  await owner.run("put ~/photos/ --to site/");
  await moveFiles(owner.context(), { from: "docs/a.txt", to: "site/c.txt" });
  await owner.assertFiles({ public: ["site/b.jpg"], private: ["docs/photos/b.jpg", "site/c.txt"] });
});

testAsOwner("the dry run of a deploy gives a script all files that would lose their password", async (owner) => {
  // Together, the names are too long for the server's answer.
  const names = Array.from({ length: 260 }, (_, index) => `club/${`${"x".repeat(200)}/`.repeat(4)}${index}`);
  owner.save(Object.fromEntries(names.map((name) => [`site/${name}`, ""])));
  owner.save({ "site/index.html": "", "site/_headers": "/club/*\n  Basic-Auth: ada:secret\n" });
  await owner.run("sync ~/site/");
  owner.save({ "site/_headers": "/club/*\n  ! Basic-Auth\n" });
  const { json } = await owner.run("sync ~/site/ --dry-run --json");
  assertEquals([json.opened].flat().sort(), names.map((name) => `www/${name}`).sort());
});

testAsOwner("a dry run foresees that a key may not delete a file that it cannot see", async (owner) => {
  owner.save({ "a.txt": "a" });
  await owner.run("put ~/a.txt --to other/");
  owner.logIn(await owner.addKey({ name: "ci", read: [], write: ["own/"] }));
  const exitOf = async (name: string) => (await owner.run(`delete ${name} --dry-run`)).exitCode;
  assertEquals([await exitOf("other/a.txt"), await exitOf("other/none.txt"), await exitOf("own/none.txt")], [1, 1, 3]);
});
