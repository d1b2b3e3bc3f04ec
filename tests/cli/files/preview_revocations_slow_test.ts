/** Previews can be ended, are all listed, and take any name and label. */
import { assertEquals, assertMatch, assertNotEquals, assertObjectMatch, assertRejects } from "@std/assert";
import type { RingClient } from "../../../lib/client/client.ts";
import { syncCommand } from "../../../lib/cli/files/sync.ts";
import { parseFlags } from "../../../lib/cli/flags/parse_flags.ts";
import { labelOf } from "../../../lib/protocol/records/deploy_names.ts";
import { ServerBackend } from "../../../lib/server/backend/backend.ts";
import { replaceMethod } from "../../server/double.ts";
import { Laptop } from "../access/laptop.ts";
import { type Owner, testAsOwner } from "../owner.ts";
import { sync, visit } from "./deployed_site.ts";

const live = { "index.html": "live" };

async function preview(owner: Owner, text: string, flags = "") {
  const { id, json } = await sync(owner, { ...live, "news/draft.txt": text }, ` --preview${flags}`);
  const read = async (server = 0) => (await visit(owner, "news/draft.txt", { header: json.header, server }))[0];
  return { id, url: `${json.preview}`, name: json.name, read };
}

async function listed(owner: Owner): Promise<readonly string[]> {
  const { previews } = (await owner.run("deploys")).json ?? {};
  return Array.isArray(previews) ? previews.map(({ id }) => id) : [];
}

testAsOwner("ring deploys end takes an ID, a URL or a name, and ends the earlier previews of a name", async (owner) => {
  await owner.ring.add();
  await sync(owner, live);
  const [one, two] = [await preview(owner, "1"), await preview(owner, "2")];
  const [older, newer] = [await preview(owner, "3", " --name fix/a"), await preview(owner, "4", " --name fix/a")];
  const other = await preview(owner, "5", " --name fix-a");
  const all = [one, two, older, newer, other];
  const readAll = (server: number) => Promise.all(all.map(({ read }) => read(server)));
  assertEquals([await readAll(1), await listed(owner)], [["1", "2", "3", "4", "5"], all.map(({ id }) => id).reverse()]);
  assertMatch((await owner.run("deploys")).output, new RegExp(`${older.id} .* replaced fix/a `));
  for (const word of [one.id, two.url]) await owner.run(`deploys end ${word}`);
  assertEquals((await owner.run("deploys end fix/a")).json, { ended: [newer.id, older.id] });
  for (const server of [0, 1]) assertEquals(await readAll(server), [410, 410, 410, 410, "5"]);
  assertEquals(await listed(owner), [other.id]);
  await assertRejects(() => owner.run("undo"), Error, '"deploys end fix/a", which cannot be undone');
  await assertRejects(() => owner.run(`publish ${one.id}`), Error, "was ended");
  await assertRejects(() => owner.run("deploys end fix/a"), Error, "There is no preview");
  const again = await preview(owner, "6", " --name fix/a");
  assertEquals([await again.read(), await newer.read(), await visit(owner, "")], ["6", 410, ["live"]]);
});

testAsOwner("a key ends the previews of its folder, and its own end with it", async (owner) => {
  await sync(owner, live);
  const ci = await owner.addKey({ name: "ci", read: [], write: ["www/"] });
  const blog = await owner.addKey({ name: "blog", read: ["www/"], write: ["www/blog/"] });
  const owners = await preview(owner, "0");
  owner.logIn(ci);
  const [one, two] = [await preview(owner, "1"), await preview(owner, "2")];
  await owner.run(`deploys end ${one.id}`);
  owner.logIn(blog);
  await assertRejects(() => owner.context().ask((client) => client.endPreview(two.id)), Error, "blog");
  owner.logIn();
  assertEquals([await one.read(), await two.read()], [410, "2"]);
  await owner.run("key remove ci");
  await owner.addKey({ name: "ci", read: [], write: ["www/"] });
  assertEquals([await two.read(), await owners.read(), await listed(owner)], [410, "0", [owners.id]]);
});

testAsOwner("the previews of a computer end when it is forgotten, also at a server that joins later", async (owner) => {
  await sync(owner, live);
  const owners = await preview(owner, "0");
  const laptop = await Laptop.join(owner, "laptop");
  owner.save({ "site/news/draft.txt": "1" });
  const { header } = JSON.parse(await laptop.type("sync ~/site/ --preview --json"));
  const read = async (server: number) => (await visit(owner, "news/draft.txt", { header, server }))[0];
  assertEquals(await read(0), "1");
  await owner.run("forget laptop");
  await owner.ring.add();
  assertEquals([await read(0), await read(1), await owners.read(), await listed(owner)], [410, 410, "0", [owners.id]]);
});

testAsOwner("a preview is not ended while a server of the last release would go on showing it", async (owner) => {
  const { id } = await preview(owner, "1");
  using _ = replaceMethod(ServerBackend.prototype, "status", (ask) =>
    function (this: ServerBackend) {
      const status = ask.call(this);
      return { ...status, members: status.members.map((member) => ({ ...member, name: "nas", version: "2.0.0" })) };
    });
  await assertRejects(() => owner.run(`deploys end ${id}`), Error, "upgrade nas first");
});

testAsOwner(
  "the purge of a folder reaches the uploads of previews, also at a server that lacks them",
  async (owner) => {
    await sync(owner, live);
    const [older, newer] = [await preview(owner, "1", " --name a"), await preview(owner, "2", " --name a")];
    await owner.ring.add();
    owner.address = owner.ring.server(1).address;
    assertEquals(await listed(owner), [newer.id, older.id]);
    const { json = {} } = await owner.run("purge www/news/ --dry-run");
    assertObjectMatch(json, { files: [{ name: "www/news/draft.txt", versions: 1 }] });
    await owner.run("purge www/news/ --yes");
    assertEquals([await older.read(), await newer.read(), await newer.read(1)], [404, 404, 404]);
  },
);

testAsOwner("ring deploys lists more previews than one page has", async (owner) => {
  const ids = await owner.context().ask(async (client: RingClient) => {
    const made: string[] = [];
    for (let count = 0; count < 205; count++) {
      const { sha256 = "" } = await client.change([{ name: "www/a" }], { preview: { folder: "www/" } });
      made.push(sha256.slice(0, 12));
    }
    return made;
  });
  await owner.ring.add();
  for (const server of [0, 1]) {
    owner.address = owner.ring.server(server).address;
    assertEquals((await listed(owner)).toSorted(), ids.toSorted());
  }
});

testAsOwner("any branch has a preview of its own, which keeps its URL", async (owner) => {
  const long = "a".repeat(300);
  const branches = [
    "feature/login",
    "feature-login",
    "Feature/login",
    "修正",
    "改善",
    "größe#1",
    `${long}1`,
    `${long}2`,
  ];
  const urls: string[] = [];
  for (const branch of branches) urls.push((await preview(owner, branch, ` --name ${branch}`)).url);
  assertEquals(new Set(urls).size, branches.length);
  const again = await preview(owner, "again", " --name feature/login");
  assertEquals([again.url, again.name], [urls[0], "feature/login"]);
  assertMatch(again.url, /preview\/feature-login-[0-9a-f]{12}-[0-9a-f]{32}\/$/);
  assertNotEquals(again.url, urls[1]);
});

Deno.test("any commit message is a label", () => {
  const table = { command: "ring sync", groups: [{ title: "", flags: syncCommand.flags ?? [] }] };
  const labels = {
    "Mend the menu\r\n\r\nIt was cut off.\n": "Mend the menu",
    "\n- mend\tthe menu\n- and more": "- mend the menu",
    "- mend the menu": "- mend the menu",
    "--yes is the default": "--yes is the default",
    "“Quoted”": "“Quoted”",
    ["😀".repeat(201)]: `${"😀".repeat(199)}…`,
    "": undefined,
    " \n": undefined,
  };
  for (const [text, label] of Object.entries(labels)) {
    assertEquals(labelOf(parseFlags(["--label", text], table, () => undefined).value("label")?.text ?? "?"), label);
  }
});
