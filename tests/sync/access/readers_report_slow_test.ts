/** A command that closes, opens, moves or deploys says who can read the files now, as the server has answered. */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { moveFiles } from "../../../lib/cli/files/move.ts";
import { setAcl } from "../../../lib/cli/access/private.ts";
import { ReaderMap } from "../../../lib/client/reader_map.ts";
import type { Acl } from "../../../lib/protocol/records/facts.ts";
import { findMeantAmong } from "../../../lib/sync/access/meant_path.ts";
import { type Owner, testWithoutSite } from "../../cli/owner.ts";
import { assertRefused } from "../../support/refusals.ts";

const password = "/members/*\n  Basic-Auth: ada:wonder\n";

/** The lines that `ring private` or `ring public` prints. */
async function linesOf(owner: Owner, acl: Acl, name: string): Promise<readonly string[]> {
  const context = owner.context();
  await setAcl(context, [name], acl);
  return context.output.trimEnd().split("\n");
}

testWithoutSite("ring private counts what it closes, and names links and keys", async (owner) => {
  owner.save({ "site/hr/a.txt": "a", "site/hr/b.txt": "b", "site/c.txt": "c" });
  await owner.run("sync ~/site/");
  await owner.addKey({ name: "ada", read: ["hr/"], write: [] });
  await owner.addKey({ name: "oma", label: "Oma", read: [], write: ["hr/"], isLink: true });
  await owner.addKey({ name: "other", read: ["hr/other/", "www/"], write: [] });
  await owner.addKey({ name: "over", read: ["hr/"], write: [], until: 1 });
  assertEquals(await linesOf(owner, "private", "hr/"), [
    "private hr/",
    "Closed 2 files",
    'No visitor can read 2 files: "hr/a.txt", "hr/b.txt"',
    'People with the link "Oma" or the key "ada" can read 2 files: "hr/a.txt", "hr/b.txt"',
  ]);
  const context = owner.context();
  const { json: { keys, links, closed } } = await moveFiles(context, { from: "c.txt", to: "hr/c.txt" });
  assertEquals([closed, keys, links], [1, ["ada"], ["Oma"]]);
  await moveFiles(context, { from: "hr/a.txt", to: "a.txt" });
  assertEquals(context.output.split("\n").at(-2), "still private: a.txt");
});

testWithoutSite("a key is not told of other keys", async (owner) => {
  owner.save({ "hr/a.txt": "a" });
  await owner.run("put ~/hr");
  owner.logIn(await owner.addKey({ name: "ada", read: [], write: ["hr/"] }));
  assertEquals((await linesOf(owner, "private", "hr/")).slice(1), [
    "Closed 1 file",
    'No visitor can read 1 file: "hr/a.txt"',
  ]);
});

testWithoutSite("a name without files is closed, and the probable one is named", async (owner) => {
  owner.save({ "site/Payroll/a.txt": "a", "site/members/b.txt": "b" });
  await owner.run("sync ~/site/");
  for (const [given, meant] of [["payroll/", "Payroll/"], ["site/members/", "members/"]] as const) {
    assertEquals(await linesOf(owner, "private", given), [
      `private ${given}`,
      `"${given}" has no files yet, so none was made private. Did you mean "${meant}"? Then run: ring private ${meant}`,
    ]);
  }
  await assertRejects(() => linesOf(owner, "private", "payroll/A.txt"), Error, '"Payroll/a.txt"?');
  assertEquals(
    (await linesOf(owner, "private", "new/")).at(-1),
    '"new/" has no files yet, so none was made private. The setting applies to files that come later',
  );
  await owner.run("put ~/site/members/b.txt --to new/");
  await owner.assertFiles({ public: ["Payroll/a.txt", "members/b.txt"], private: ["new/b.txt"] });
});

Deno.test("the place that was meant has most parts in common", () => {
  const names = ["Löhne/a.txt", "old/www/members/a.txt", "www/members/a.txt", "x/y.txt"];
  assertEquals(
    ["lohne/", "members/", "/home/ada/www/Members/", "z/", "y.txt"].map((given) => findMeantAmong(given, names)),
    ["Löhne/", "www/members/", "www/members/", undefined, "x/y.txt"],
  );
});

testWithoutSite("ring public names neither _headers nor files with a password as open", async (owner) => {
  await owner.mark("b/");
  owner.save({ "b/_headers": password, "b/members/a.txt": "a", "b/b.txt": "b" });
  await owner.run("sync ~/b/ --to b/");
  assertEquals(await linesOf(owner, "public-read", "b/"), [
    "public b/",
    ...["Everybody can now read 1 file:", "  b/b.txt"],
    'A password in _headers protects 1 file: "b/members/a.txt"',
    "Not everything is public: publish a private file or folder with `ring public NAME`, or remove a password from _headers",
  ]);
});

for (const line of ["payroll/", "Payroll", "site/payroll/", "~/site/payroll/"]) {
  testWithoutSite(`the line ${line} in .ringprivate closes files that are uploaded`, async (owner) => {
    owner.save({ "site/index.html": "", "site/payroll/a.txt": "a", "site/payroll/b.txt": "b" });
    await owner.run("sync ~/site/");
    owner.save({ "site/.ringprivate": line.replace("~", owner.home) });
    assertEquals((await owner.run("sync ~/site/")).json.closed, 2);
    await owner.assertFiles({ public: ["index.html"], private: ["payroll/a.txt", "payroll/b.txt"] });
    assertStringIncludes((await owner.run("sync ~/site/")).output, "0 put");
  });
}

testWithoutSite("a sync says what a line of .ringprivate leaves open", async (owner) => {
  owner.save({ "site/club/members/a.txt": "a", "site/hr/a.txt": "a", "other.txt": "other" });
  await owner.run("put ~/other.txt --to hr/");
  owner.save({ "site/.ringprivate": "members/\nhr/\n/later/\n" });
  const { output, json, exitCode } = await owner.run("sync ~/site/ --no-delete");
  assertStringIncludes(output, 'matches no file of this upload; did you mean "club/members/"?');
  assertStringIncludes(output, '"later/" is in .ringprivate, but matches no file of this upload\n');
  assertEquals([exitCode, json.stillPublic], [0, ["hr/other.txt"]]);
  owner.save({ "site/.ringprivate": "../hr/" });
  await assertRejects(() => owner.run("sync ~/site/"), Error, "inside the folder of that list");
});

/** Changes of a deployed site with the private places `board/` and `pay.txt`, and whether its next deploy is refused. */
const renames: readonly (readonly [what: string, saved: Record<string, string | undefined>, isRefused: boolean])[] = [
  ["renames a private folder", { "board": undefined, "board-2026/a.txt": "a", "board-2026/b.txt": "edited" }, true],
  ["renames a private file", { "pay.txt": undefined, "pay-2026.txt": "pay" }, true],
  ["lists the new name in .ringprivate", { "board": undefined, "new/a.txt": "a", ".ringprivate": "new/" }, false],
  ["moves a draft to a folder that exists", { "board/a.txt": undefined, "news/a.txt": "a" }, false],
  ["renames a file within its private folder", { "board/a.txt": undefined, "board/sub/a.txt": "a" }, false],
  ["copies a private file", { "copy/a.txt": "a" }, false],
  ["deletes a private folder", { "board": undefined, "more/c.txt": "c" }, false],
  ["renames a public folder", { "news": undefined, "blog/1.txt": "1" }, false],
];

for (const [what, saved, isRefused] of renames) {
  testWithoutSite(`a deploy that ${what} is ${isRefused ? "refused" : "accepted"}`, async (owner) => {
    const files = { "index.html": "", "news/1.txt": "1", "board/a.txt": "a", "board/b.txt": "b", "pay.txt": "pay" };
    const save = (texts: typeof saved) =>
      Object.entries(texts).forEach(([name, text]) => owner.save({ [`site/${name}`]: text }));
    save(files);
    await owner.run("sync ~/site/");
    await owner.set("private board/ pay.txt");
    save(saved);
    for (const flag of ["--dry-run", "--yes"]) {
      const { exitCode, output } = await owner.run(`sync ~/site/ ${flag}`);
      assertEquals([exitCode, output.includes("replaces the private")], [Number(isRefused), isRefused], output);
    }
  });
}

testWithoutSite("ring delete of a _headers is refused while it protects files", async (owner) => {
  owner.save({ "site/_headers": password, "site/members/a.txt": "a" });
  await owner.run("sync ~/site/");
  await assertRefused(() => owner.run("delete _headers"), "losesPassword");
});

testWithoutSite("a download from a private ring stays private", async (owner) => {
  owner.save({ "all/www/index.html": "", "all/docs/a.txt": "a", "all/b.txt": "b" });
  await owner.run("put ~/all/");
  await setAcl(owner.context(), ["www/"], "public-read");
  await owner.run("get / -o ~/copy");
  assertStringIncludes((await owner.run("get b.txt -o ~/b.txt")).output, "not everybody can read");
  await owner.run("sync ~/copy/ --to www/copy/");
  await owner.assertFiles({
    public: ["www/copy/www/index.html", "www/index.html"],
    private: ["b.txt", "docs/a.txt", "www/copy/b.txt", "www/copy/docs/a.txt"],
  });
}, { web: { isPrivate: true } });

Deno.test("a list without readers tells nothing about them", () => {
  const readers = new ReaderMap();
  readers.add("", { type: "LIST", status: 200, files: [] });
  assert(!readers.isKnown);
});
