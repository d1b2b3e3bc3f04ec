/** `ring public` of a folder with a person's files. */
import { assertEquals } from "@std/assert";
import { setAcl } from "../../../lib/cli/client/private_command.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { testAsOwner } from "../../cli/owner.ts";

testAsOwner("ring public lists what it opens, and keeps secrets private", async (owner) => {
  const names = [".env", ".ssh/config", "a.kdbx", "a.txt", "inner/a.txt", "sub/b.txt"];
  owner.save(Object.fromEntries(names.map((name) => [`docs/${name}`, name])));
  owner.save({ "docs/note.txt": Secret.generate() });
  await owner.mark("docs/");
  await owner.mark("docs/inner/");
  await owner.run("put ~/docs --all");
  const context = owner.context();
  await setAcl(context, ["docs/", "docs/.env"], "public-read");
  await owner.assertFiles({
    public: ["docs/.env", "docs/a.txt", "docs/sub/b.txt"],
    private: ["docs/.ssh/config", "docs/a.kdbx", "docs/inner/a.txt", "docs/note.txt"],
  });
  assertEquals(context.output.split("\n"), [
    "public docs/",
    ...["Everybody can now read 2 files:", "  docs/a.txt", "  docs/sub/b.txt"],
    "These stay private, as they may be secrets; `ring public NAME` opens one:",
    ...["  docs/.ssh/", "  docs/a.kdbx", "  docs/note.txt"],
    'Not everything in "docs/" is public: "docs/inner/". Open each with `ring public NAME`, or remove its password from _headers',
    ...["public docs/.env", ""],
  ]);
});

testAsOwner("the switch on the page keeps secrets private by their names", async (owner) => {
  owner.save({ "docs/.ssh/config": "a", "docs/a.kdbx": "b", "docs/a.txt": "c" });
  await owner.mirrorOnce("~/docs --private");
  await owner.send({ method: "POST", target: "/_ring/access?folder=docs/&acl=public" });
  await owner.assertFiles({ public: ["docs/a.txt"], private: ["docs/.ssh/config", "docs/a.kdbx"] });
});
