/** The undo of a site's deploy: whole or not at all, by a key, and at a server that is catching up. */
import { basename } from "node:path";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { lineOfStep } from "../../../lib/protocol/change_list.ts";
import { MissedVersions } from "../../../lib/server/repair/missed_versions.ts";
import { Fetcher } from "../../../lib/server/peers/bodies/fetcher.ts";
import { startServer } from "../../../lib/server/server.ts";
import { replaceMethod } from "../../server/double.ts";
import { ip, untilAlive } from "../../server/ring.ts";
import { assertRefused } from "../../support/refusals.ts";
import { ask } from "../../web/exchange.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../owner.ts";

type Site = Readonly<Record<string, string>>;

const first = { "index.html": "loads 1", "about.html": "loads 1", "1.js": "1" };
const second = { "index.html": "loads 2", "about.html": "loads 2", "2.js": "2" };
const third = { ...second, "index.html": "news, loads 2" };

/** Deploys exactly these files. Returns the ID. */
async function deploy(owner: Owner, site: Site, flags = ""): Promise<string> {
  owner.save({ "site/x": "" });
  owner.save({ site: undefined });
  owner.save(Object.fromEntries(Object.entries(site).map(([name, text]) => [`site/${name}`, text])));
  const { json, exitCode, output } = await owner.run(`sync ~/site/ --yes${flags}`);
  assertEquals(exitCode, 0, output);
  return `${json?.undo ?? json?.id}`;
}

/** The files of a folder, as the owner reads them. */
async function read(owner: Owner, folder = "www/"): Promise<Site> {
  const out = Deno.makeTempDirSync({ dir: owner.home });
  await owner.run(`get ${folder || "/"} -o ~/${basename(out)}/`);
  const names = (await owner.names()).filter((name) => name.startsWith(folder)).map((name) =>
    name.slice(folder.length)
  );
  return Object.fromEntries(names.map((name) => [name, Deno.readTextFileSync(`${out}/${name}`)]));
}

function visit(owner: Owner, path: string) {
  return ask(Number(new URL(owner.ring.server().web ?? "").port), path);
}

for (const [test, folder] of [[testAsOwner, "www/"], [testWithoutSite, ""]] as const) {
  test(`a later deploy blocks the undo of "${folder}", until it is undone itself`, async (owner) => {
    await deploy(owner, first);
    const [earlier, later] = [await deploy(owner, second), await deploy(owner, third)];
    for (const flags of ["", " --dry-run"]) {
      const { message } = await assertRejects(() => owner.run(`undo ${earlier}${flags}`), Error, later);
      assertStringIncludes(message, "ring publish ID");
    }
    assertEquals(await owner.send({ method: "POST", target: `/_ring/undo?id=${earlier}` }), 409);
    assertEquals(await read(owner, folder), third);
    assertEquals(await owner.send({ method: "POST", target: `/_ring/undo?id=${later}` }), 200);
    assertEquals([(await owner.run(`undo ${earlier}`)).exitCode, await read(owner, folder)], [0, first]);
  });
}

testAsOwner("a restore to a deploy brings back the earlier site", async (owner) => {
  await deploy(owner, first);
  const id = await deploy(owner, second);
  await owner.run(`publish ${await deploy(owner, third, " --preview")}`);
  await assertRejects(() => owner.run(`undo ${id}`), Error);
  await owner.run(`restore www/ --at ${id}`);
  assertEquals(await read(owner), first);
});

testAsOwner("an undo of a deploy is a deploy: it blocks, and is blocked", async (owner) => {
  await deploy(owner, first);
  const [earlier, later] = [await deploy(owner, second), await deploy(owner, third)];
  const undo = `${(await owner.run(`undo ${later}`)).json?.undo}`;
  const redo = `${(await owner.run(`undo ${undo}`)).json?.undo}`;
  await assertRejects(() => owner.run(`undo ${earlier}`), Error, later);
  const last = await deploy(owner, { ...third, "news.html": "new" });
  await assertRejects(() => owner.run(`undo ${redo}`), Error, last);
});

testAsOwner("a deploy between the plan of an undo and its change is noticed", async (owner) => {
  await deploy(owner, first);
  const id = await deploy(owner, second);
  const added = { ...second, "news.html": "loads 2" };
  let isDue = true;
  using _ = replaceMethod(RingClient.prototype, "plan", (plan) =>
    async function (this: RingClient, ...args) {
      const planned = await plan.apply(this, args);
      if (!isDue) return planned;
      isDue = false;
      await deploy(owner, added);
      return planned;
    });
  await assertRejects(() => owner.run(`undo ${id}`), Error, "later deploy");
  assertEquals(await read(owner), added);
});

for (const action of ["undo", "restore"]) {
  testAsOwner(`no preview is published over the web UI's ${action} of its site`, async (owner) => {
    await deploy(owner, first);
    const at = new Date().toISOString();
    const id = await deploy(owner, { ...second, "index.html": "loads 1" });
    const preview = await deploy(owner, third, " --preview");
    assertEquals(await owner.send({ method: "POST", target: `/_ring/${action}?id=${id}&folder=www/&at=${at}` }), 200);
    await assertRejects(() => owner.run(`publish ${preview}`), Error, "Make the preview again");
    assertEquals(await read(owner), first);
  });
}

/** Later commands that block no undo, and the files that they leave. */
const harmless: Readonly<Record<string, { run: (owner: Owner) => Promise<unknown>; left: Site }>> = {
  "a put": { run: (owner) => owner.run("put ~/a --as www/about.html"), left: first },
  "a deletion": { run: (owner) => owner.run("delete www/about.html"), left: { "index.html": "loads 1", "1.js": "1" } },
  "a purge": {
    run: (owner) => owner.run("purge www/about.html --yes"),
    left: { "index.html": "loads 1", "1.js": "1" },
  },
  "a purge of a deleted file": {
    run: (owner) => owner.run("purge www/1.js --deleted --yes"),
    left: { "index.html": "loads 1", "about.html": "loads 1" },
  },
  "a folder with the name of a deleted file": {
    run: (owner) => owner.run("put ~/a --to www/1.js/"),
    left: { "index.html": "loads 1", "about.html": "loads 1", "1.js/a": "a" },
  },
  "a deploy that changes nothing": { run: (owner) => deploy(owner, second), left: first },
  "a preview": { run: (owner) => deploy(owner, third, " --preview"), left: first },
  "a deploy of another folder": { run: (owner) => deploy(owner, third, " --to other/"), left: first },
  "a deploy of an inner folder": {
    run: (owner) => deploy(owner, { "a.html": "a" }, " --to www/docs/"),
    left: { ...first, "docs/a.html": "a" },
  },
};

for (const [what, { run, left }] of Object.entries(harmless)) {
  testAsOwner(`${what} does not block the undo of a deploy`, async (owner) => {
    owner.save({ a: "a" });
    await deploy(owner, first);
    const id = await deploy(owner, second);
    await run(owner);
    await owner.run(`undo ${id}`);
    assertEquals(await read(owner), left);
  });
}

testAsOwner("an outer deploy blocks only if it changes the inner folder", async (owner) => {
  const id = await deploy(owner, { "a.html": "a" }, " --to www/docs/");
  await deploy(owner, first);
  assertEquals((await owner.run(`undo ${id} --dry-run`)).exitCode, 0);
  const outer = await deploy(owner, { ...first, "docs/b.html": "b" });
  await assertRejects(() => owner.run(`undo ${id}`), Error, outer);
});

testAsOwner("a sync into a private folder, and a put, are undone file by file", async (owner) => {
  await deploy(owner, first, " --to backup/");
  const id = await deploy(owner, second, " --to backup/");
  await deploy(owner, third, " --to backup/");
  await owner.run(`undo ${id}`);
  assertEquals(await read(owner, "backup/"), { ...first, "index.html": third["index.html"] });
  const put = `${(await owner.run("put ~/site/ --to www/")).json?.undo}`;
  await deploy(owner, second);
  await owner.run(`undo ${put}`);
  assertEquals(await read(owner), { "index.html": second["index.html"] });
});

testAsOwner("a deploy whose older versions did not fit is not undone in part", async (owner) => {
  await deploy(owner, { ...first, "film.mp4": "a".repeat(30_000) });
  const id = await deploy(owner, second);
  owner.save({ photo: "b".repeat(30_000) });
  await owner.run("put ~/photo --to photos/");
  await assertRejects(() => owner.run(`undo ${id}`), Error, `ring restore www/ --at ${id}`);
  assertEquals(await read(owner), second);
}, { server: { bytesMax: 50_000 } });

testAsOwner("a deploy that evicts its own older versions names the restore, and no undo", async (owner) => {
  await deploy(owner, { ...first, "film.mp4": "a".repeat(30_000) });
  owner.save({ "site/film.mp4": "b".repeat(30_000) });
  assertStringIncludes((await owner.run("sync ~/site/")).output, "to undo the rest: ring restore www/ --at");
}, { server: { bytesMax: 50_000 } });

testAsOwner("a key undoes its own deploy by its ID, and nothing else", async (owner) => {
  const ci = await owner.addKey({ name: "ci", read: [], write: ["www/"] });
  const other = await owner.addKey({ name: "other", read: [], write: ["www/"] });
  const ofOwner = await deploy(owner, first);
  owner.logIn(ci);
  await assertRejects(() => owner.run(`undo ${ofOwner}`), Error, "only its own deploys");
  const locked = { ...second, _headers: "/*\n  Basic-Auth: ada:lovelace\n" };
  const id = await deploy(owner, locked);
  await assertRejects(() => owner.run("undo"), Error, "whole ID");
  const put = `${(await owner.run("put ~/site/2.js --as www/3.js")).json?.undo}`;
  await assertRejects(() => owner.run(`undo ${put}`), Error, "only its own deploys");
  await owner.run("delete www/3.js");
  owner.logIn(other);
  await assertRejects(() => owner.run(`undo ${id}`), Error, "only its own deploys");
  owner.logIn(ci);
  assertEquals((await owner.run(`undo ${id} --dry-run`)).json?.refusal, undefined);
  assertEquals([(await owner.run(`undo ${id}`)).exitCode, await read(owner)], [0, first]);
  assertEquals((await visit(owner, "/")).text, "loads 1");
  owner.save({ "site/index.html": "next", "site/_headers": undefined });
  assertStringIncludes((await owner.run("sync ~/site/")).output, "to undo this: ring undo");
});

testAsOwner("a key is told that its undo brings back older passwords", async (owner) => {
  owner.logIn(await owner.addKey({ name: "ci", read: [], write: ["www/"] }));
  await deploy(owner, { ...first, _headers: "/*\n  Basic-Auth: ada:old\n" });
  const id = await deploy(owner, { ...first, _headers: "/*\n  Basic-Auth: ada:new\n" });
  assertStringIncludes((await owner.run(`undo ${id}`)).output, "other passwords, they work again");
});

testAsOwner("a key cannot use its undo to store another content", async (owner) => {
  const ci = await owner.addKey({ name: "ci", read: [], write: ["www/"] });
  owner.save({ diary: "secret" });
  await owner.run("put ~/diary --to private/");
  const [{ sha256 = "" } = {}] = await owner.context().ask((client) => Array.fromAsync(client.list("private/")));
  await deploy(owner, first);
  owner.logIn(ci);
  const undo = await deploy(owner, second);
  await owner.context().ask(async (client) => {
    const lines = (await client.plan({ undo })).steps.map(lineOfStep);
    const forged = lines.map((line) => line.name === "www/1.js" ? { ...line, sha256, size: 6 } : line);
    await assertRejects(() => client.change(forged), Error, "needs the ring's secret");
  });
  assertEquals(await read(owner), second);
});

testAsOwner("the undo of a key does not publish a page whose password has gone since", async (owner) => {
  const ci = await owner.addKey({ name: "ci", read: [], write: ["www/"] });
  const site = { ...first, _headers: "/members/*\n  Basic-Auth: ada:lovelace\n" };
  await deploy(owner, { ...site, "members/list.html": "phone numbers" });
  owner.logIn(ci);
  const id = await deploy(owner, site);
  await owner.run("delete www/_headers");
  await assertRefused(() => owner.run(`undo ${id}`), "losesPassword");
  assertEquals((await visit(owner, "/members/list.html")).status, 404);
});

testWithoutSite("the undo of a key brings back no permission that only the owner gives", async (owner) => {
  const ci = await owner.addKey({ name: "ci", read: [], write: ["docs/"] });
  await deploy(owner, { "a.html": "1" }, " --to docs/");
  await owner.set("private docs/");
  await owner.set("public docs/a.html");
  owner.logIn(ci);
  await owner.run(`undo ${await deploy(owner, { "a.html": "2" }, " --to docs/")}`);
  assertEquals([await read(owner, "docs/"), (await visit(owner, "/docs/a.html")).status], [{ "a.html": "1" }, 401]);
});

for (const lack of ["files", "versions"]) {
  testAsOwner(`undo and log work at a new server that still lacks ${lack}`, async (owner) => {
    owner.save({ photo: "p".repeat(200_000) });
    await owner.run("put ~/photo --to photos/");
    await deploy(owner, first);
    const id = await deploy(owner, second);
    const line = Promise.withResolvers<void>();
    using _fetch = replaceMethod(Fetcher.prototype, "fetch", (fetch) =>
      async function (this: Fetcher, ...args) {
        if (lack === "files" && args[0].record.name === "photos/photo") await line.promise;
        return await fetch.apply(this, args);
      });
    using _versions = replaceMethod(MissedVersions.prototype, "start", () => () => {});
    const { secret, ring } = owner;
    const options = { ip, port: 0, previous: ring.server().address, web: { ip, port: 0 }, ...(secret && { secret }) };
    ring.servers.push(await startServer(options));
    using _line = { [Symbol.dispose]: line.resolve };
    owner.address = ring.server(1).address;
    if (lack === "versions") await untilAlive(owner.address, 2, secret);
    assert((await owner.run("log")).output.includes(id));
    assertStringIncludes((await owner.run(`undo ${id}`)).output, "is catching up");
    owner.address = undefined;
    assertEquals(await read(owner), first);
  });
}
