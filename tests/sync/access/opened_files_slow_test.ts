/** `ring public` of a folder with a person's files. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { setAcl } from "../../../lib/cli/access/private.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { testWithoutSite } from "../../cli/owner.ts";

testWithoutSite(
  "ring public refuses a folder with secrets until each is marked or named, and lists what it opens",
  async (owner) => {
    const names = [".env", ".ssh/config", "a.kdbx", "a.txt", "inner/a.txt", "sub/b.txt"];
    owner.save(Object.fromEntries(names.map((name) => [`docs/${name}`, name])));
    owner.save({ "docs/note.txt": Secret.generate() });
    await owner.mark("docs/");
    await owner.mark("docs/inner/");
    await owner.run("put ~/docs --all");
    await assertRejects(
      () => owner.set("public docs/"),
      Error,
      '"docs/.env", "docs/.ssh/", "docs/a.kdbx", "docs/note.txt"',
    );
    await owner.set("private docs/.ssh/ docs/a.kdbx docs/note.txt");
    const context = owner.context();
    await setAcl(context, ["docs/", "docs/.env"], "public-read");
    await owner.assertFiles({
      public: ["docs/.env", "docs/a.txt", "docs/sub/b.txt"],
      private: ["docs/.ssh/config", "docs/a.kdbx", "docs/inner/a.txt", "docs/note.txt"],
    });
    assertEquals(context.output.split("\n"), [
      ...["public docs/", "public docs/.env"],
      ...["Everybody can now read 3 files:", "  docs/.env", "  docs/a.txt", "  docs/sub/b.txt"],
      'No visitor can read 4 files: "docs/.ssh/config", "docs/a.kdbx", "docs/inner/a.txt", "docs/note.txt"',
      "Not everything is public: publish a private file or folder with `ring public NAME`, or remove a password from _headers",
      "",
    ]);
  },
);

testWithoutSite("the switch on the page refuses secrets by their names", async (owner) => {
  owner.save({ "docs/.ssh/config": "a", "docs/a.kdbx": "b", "docs/a.txt": "c" });
  await owner.mirrorOnce("~/docs --private");
  const open = () => owner.send({ method: "POST", target: "/_ring/access?folder=docs/&acl=public" });
  assertEquals(await open(), 409);
  await owner.set("private docs/.ssh/ docs/a.kdbx");
  assertEquals(await open(), 200);
  await owner.assertFiles({ public: ["docs/a.txt"], private: ["docs/.ssh/config", "docs/a.kdbx"] });
});

testWithoutSite("ring undo after ring public or ring private of a folder leaves the earlier put", async (owner) => {
  owner.save({ "docs/a.txt": "a" });
  await owner.run("put ~/docs");
  for (const [verb, opposite] of [["private", "public"], ["public", "private"]]) {
    await owner.set(`${verb} docs/`);
    const error = await owner.run("undo --yes").then(({ output }) => output, String);
    assertStringIncludes(error, `which you can undo with \`ring ${opposite} docs/\``);
    assertEquals(await owner.names(), ["docs/a.txt"]);
  }
  owner.save({ "docs/b.txt": "b" });
  await owner.run("put ~/docs");
  await owner.run("undo --yes");
  assertEquals(await owner.names(), ["docs/a.txt"]);
});

testWithoutSite("ring public opens a folder with its past, but a purged file stays away", async (owner) => {
  owner.save({ "docs/a.txt": "a", "docs/b.txt": "b" });
  await owner.mark("docs/");
  await owner.run("put ~/docs");
  const time = new Date().toISOString();
  await owner.run("delete docs/a.txt");
  await owner.run("purge docs/b.txt");
  await owner.set("public docs/");
  await owner.run(`restore docs/ --at ${time}`);
  await owner.assertFiles({ public: ["docs/a.txt"] });
});
