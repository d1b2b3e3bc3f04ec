/** `ring deploys`, labels, named previews, and `ring publish` of a deploy: what the commands send and print. */
import { assert, assertEquals, assertMatch, assertObjectMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { Pipeline } from "../../../lib/client/pipeline.ts";
import { replaceMethod } from "../../server/double.ts";
import { testAsOwner } from "../owner.ts";
import { sync } from "./deployed_site.ts";

const first = { "index.html": "1", "old.html": "old" };
const second = { "index.html": "2", "new.html": "new" };

testAsOwner("ring deploys lists previews and deploys with their labels, and marks the live ones", async (owner) => {
  assertStringIncludes((await owner.run("deploys")).output, "There are no deploys or previews");
  const one = await sync(owner, first, " --label v1");
  const two = await sync(owner, second);
  const blog = await sync(owner, first, " --to www/blog/ --label post");
  const kept = await sync(owner, { ...second, "a.html": "a" }, " --no-delete --label lost");
  assertStringIncludes(kept.output, "The label is not stored");
  const preview = await sync(owner, first, " --preview --name pr-1 --label v3");
  const { output, json = {} } = await owner.run("deploys");
  const site = owner.ring.server().web;
  // Without the time and the author.
  assertEquals(output.trim().split("\n").map((line) => line.split(/ +/).toSpliced(1, 3).join(" ")), [
    `${preview.id} www/ preview pr-1 v3 ${preview.json.preview}`,
    `${blog.id} www/blog/ live post ${site}blog/`,
    `${two.id} www/ live sync ${owner.home}/site/ --to www/ ${site}`,
    `${one.id} www/ v1`,
  ]);
  assertObjectMatch(json, {
    previews: [{ id: preview.id, name: "pr-1", url: preview.json.preview, header: preview.json.header }],
    deploys: [{ id: blog.id, isLive: true }, { id: two.id, isLive: true }, { id: one.id, isLive: false, label: "v1" }],
  });
  assertMatch((await owner.run("deploys --to www/blog")).output, new RegExp(`^${blog.id} .*\n$`));
});

testAsOwner(
  "ring publish of a deploy prints its files, and how to undo it; a dry run changes nothing",
  async (owner) => {
    const { id } = await sync(owner, first, " --label v1");
    await sync(owner, second);
    const planned = await owner.run(`publish ${id} --dry-run`);
    assertStringIncludes(planned.output, `would delete www/new.html\n${id} (v1): 2 to put, 1 to delete\n`);
    assertEquals(await owner.names(), ["www/index.html", "www/new.html"]);
    const { output, json = {} } = await owner.run(`publish ${id}`);
    assertStringIncludes(output, `deleted www/new.html\n${id} (v1): 2 put, 1 deleted, 1 copy\n`);
    assertStringIncludes(output, `to undo this: ring undo ${json.undo}\n`);
    const files = { files: [{ name: "www/index.html" }, { name: "www/old.html" }], deleted: ["www/new.html"] };
    for (const result of [planned.json ?? {}, json]) {
      assertObjectMatch(result, {
        id,
        ...files,
        opened: ["www/old.html"],
      });
    }
    const again = await owner.run(`publish ${id}`);
    assertEquals([again.output.includes("has these files already"), again.json?.undo], [true, undefined]);
    await owner.run(`undo ${json.undo}`);
    assertEquals(await owner.names(), ["www/index.html", "www/new.html"]);
  },
);

testAsOwner(
  "a rollback whose answer names only some files counts the others, and checks all readers",
  async (owner) => {
    const { id } = await sync(owner, first);
    await sync(owner, second);
    using _ = replaceMethod(Pipeline.prototype, "ask", (ask) =>
      async function (this: Pipeline, ...args) {
        const answer = await ask.apply(this, args);
        return answer.type === "ROLLBACK" ? { ...answer, put: { ...answer.put, names: ["www/index.html"] } } : answer;
      });
    const { output, json = {} } = await owner.run(`publish ${id}`);
    assertStringIncludes(output, "put www/index.html\nput 1 more file\n");
    assertObjectMatch(json, { putCount: 2, opened: ["www/old.html"] });
  },
);

testAsOwner("a rollback warns the owner and a key that older passwords work again", async (owner) => {
  const key = await owner.addKey({ name: "ci", write: ["www/"], read: [] });
  const siteWith = (password: string) => ({ ...first, _headers: `/old.html\n  Basic-Auth: ada:${password}\n` });
  const [one, two] = [await sync(owner, siteWith("first-password")), await sync(owner, siteWith("second-password"))];
  assertStringIncludes((await owner.run(`publish ${one.id} --dry-run`)).output, "would change the passwords of 1 file");
  const { output, json } = await owner.run(`publish ${one.id}`);
  assertEquals([output.includes("older _headers work again"), json?.otherPasswords], [true, 1]);
  owner.logIn(key);
  assertStringIncludes((await owner.run(`publish ${two.id}`)).output, "This brings back the older www/_headers");
});

testAsOwner("ring publish takes the URL of a named preview, and ten digits of a hash", async (owner) => {
  await sync(owner, first);
  const named = await sync(owner, { "a.html": "a", ...first }, " --preview --name pr-1");
  assertMatch(`${named.json.header}`, new RegExp(`^Cookie: ring_preview=${named.id}[0-9a-f]{52}$`));
  const newer = await sync(owner, second, " --preview --name pr-1");
  assertEquals((await owner.run(`publish ${named.json.preview}`)).json?.id, newer.id);
  await assertRejects(() => owner.run(`publish ${named.json.preview}`), Error, "no preview that waits");
  const { id } = await sync(owner, first, " --preview");
  assertEquals((await owner.run(`publish ${id.slice(0, 10)}`)).json?.deleted, ["www/new.html"]);
  await assertRejects(() => owner.run("publish 0123456789"), Error, "deploy");
});

for (const flags of [" --preview", " --to www/blog/ --no-delete --preview --name pr-1 --label v2"]) {
  testAsOwner(`the advice for an outdated preview repeats${flags}`, async (owner) => {
    const { id } = await sync(owner, first, flags);
    await sync(owner, second, flags.replace(/ --preview.*/, ""));
    const { message } = await assertRejects(() => owner.run(`publish ${id}`), Error);
    assert(message.endsWith(`Make the preview again: ring sync FOLDER${flags}`), message);
  });
}

testAsOwner("ring undo names the files whose later edits it reverts", async (owner) => {
  await sync(owner, first);
  const { id } = await sync(owner, second);
  owner.save({ fix: "fixed" });
  await owner.run("put ~/fix --as www/index.html");
  for (const flags of [" --dry-run", ""]) {
    const { output, json } = await owner.run(`undo ${id}${flags}`);
    assertStringIncludes(output, 'reverts later edits of 1 file: "www/index.html"');
    assertEquals(json?.edited, ["www/index.html"]);
  }
});
