/** The place of a mirror: private folders, and what a mirror says about who can read its files. */
import { assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { choosePath, type MirroredPath } from "../../../../lib/features/mirror/start/mirrored_path.ts";
import { toName } from "../../../../lib/protocol/records/name.ts";
import { testWithoutSite } from "../../../cli/owner.ts";

Deno.test("flags, the last start and the secret choose the place", () => {
  const [whole, open] = [{ prefix: toName(""), isPrivate: false }, { prefix: toName("a/"), isPrivate: false }];
  const [own, other] = [{ prefix: toName("Docs/"), isPrivate: true }, { prefix: toName("a/"), isPrivate: true }];
  const rows: readonly [
    given: { from?: string; isPrivate?: true; before?: MirroredPath; hasSecret?: false },
    chosen: MirroredPath | string,
  ][] = [
    [{ isPrivate: true }, own],
    [{ isPrivate: true, from: "a/" }, other],
    [{}, own],
    [{ hasSecret: false }, whole],
    [{ from: "" }, whole],
    [{ from: "a/" }, open],
    [{ from: "e\u0301/", before: { ...open, prefix: toName("\u00e9/") } }, { ...open, prefix: toName("\u00e9/") }],
    [{ before: whole }, whole],
    [{ before: open }, open],
    [{ before: open, isPrivate: true }, other],
    [{ before: other }, other],
    [{ before: other, isPrivate: true }, other],
    [{ before: other, from: "a/" }, other],
    [{ before: open, from: "a/", isPrivate: true }, other],
    [{ before: other, from: "" }, "is a mirror of a/"],
    [{ before: whole, isPrivate: true }, "is a mirror of /"],
    [{ isPrivate: true, from: "" }, "needs a folder"],
  ];
  for (const [{ before, hasSecret = true, ...flags }, chosen] of rows) {
    const choose = () =>
      choosePath(
        { folder: "/home/ada/Docs/", isPrivate: false, ...flags },
        { before, hasSecret },
      );
    if (typeof chosen === "string") assertThrows(choose, Error, chosen);
    else assertEquals(choose(), chosen);
  }
});

testWithoutSite("a first mirror without flags is private", async (owner) => {
  owner.save({ "Documents/diary.txt": "a" });
  await owner.mirrorOnce("~/Documents");
  await owner.assertFiles({ private: ["Documents/diary.txt"] });
});

testWithoutSite("a private mirror reaches the next machine, also if it starts without its flag", async (owner) => {
  owner.save({ "a/Documents/.obsidian/app.json": "a" });
  await owner.mirrorOnce("~/a/Documents --private");
  owner.save({ "a/Documents/a.kdbx": "b" });
  assertMatch(await owner.mirrorOnce("~/a/Documents"), /is the private folder Documents\//);
  await owner.assertFiles({ private: ["Documents/.obsidian/app.json", "Documents/a.kdbx"] });
  await owner.mirrorOnce("~/Documents --private");
  assertEquals(Deno.readTextFileSync(owner.path("Documents/a.kdbx")), "b");
  await owner.mirrorOnce("~/other --to Documents/");
  assertEquals(Deno.readTextFileSync(owner.path("other/a.kdbx")), "b");
});

testWithoutSite("a private mirror closes a public folder only if it has mirrored it", async (owner) => {
  owner.save({ "old/a.txt": "a", "old/.env": "secret", "blog/draft.txt": "b" });
  assertMatch(await owner.mirrorOnce("~/old --to blog/"), /Everybody can read the files of \S+ at http/);
  await assertRejects(() => owner.mirror("~/blog --private"), Error, "ring private blog/");
  await owner.assertFiles({ public: ["blog/a.txt"] });
  await owner.mirrorOnce("~/old --to blog/ --private");
  await owner.assertFiles({ private: ["blog/.env", "blog/a.txt"] });
});

testWithoutSite("a private mirror uploads nothing after its folder was opened", async (owner) => {
  owner.save({ "docs/a.txt": "a" });
  await using mirror = await owner.mirror("~/docs --private");
  await owner.mark("docs/", "public-read");
  owner.save({ "docs/.env": "secret" });
  await mirror.says(/Nothing is uploaded, as everybody can read the folder docs\//);
  await owner.assertFiles({ public: ["docs/a.txt"] });
});

testWithoutSite("a dry run of a private mirror makes no folder private", async (owner) => {
  owner.save({ "docs/.gitignore": "a" });
  assertEquals((await owner.run("mirror ~/docs --private --dry-run")).json.put, [".gitignore"]);
  await owner.send({ method: "PUT", target: "/docs/a.txt", body: "a" });
  await owner.assertFiles({ public: ["docs/a.txt"] });
});

testWithoutSite("with a key, a private mirror needs a folder of that key", async (owner) => {
  owner.logIn(await owner.addKey({ name: "ada", write: ["ada/"], read: [] }));
  owner.save({ "docs/a.kdbx": "a" });
  await assertRejects(() => owner.mirror("~/docs --private"), Error, "--to NAME/");
  await owner.mirrorOnce("~/docs --private --to ada/docs/");
  await owner.assertFiles({ private: ["ada/docs/a.kdbx"] });
});

testWithoutSite("a ring without a secret has no private mirror", async (owner) => {
  owner.save({ "docs/a.txt": "a" });
  await assertRejects(() => owner.mirror("~/docs --private"), Error, "This ring has no secret");
  assertEquals(await owner.names(), []);
}, { hasSecret: false });
