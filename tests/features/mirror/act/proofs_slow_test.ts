/** A mirror destroys a file only if the ring has its content, and finds conflicts with restored servers. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { hash } from "node:crypto";
import { cpSync } from "node:fs";
import { startServer } from "../../../../lib/server/server.ts";
import { findPublic } from "../../../../lib/sync/public_paths.ts";
import { type Owner, testWithoutSite } from "../../../cli/owner.ts";
import { ip } from "../../../server/ring.ts";
import { asideTexts, folderTexts } from "../folder_texts.ts";
import { PlayedMirrors } from "../played_mirrors.ts";

/** Lets the owner use a server with its data in this folder, for as long as `act` runs. */
async function withServer(owner: Owner, data: string, act: () => Promise<unknown>): Promise<void> {
  const server = await startServer({
    ip,
    port: Number(owner.address?.split(":")[1] ?? 0),
    dataDirectory: () => owner.path(data),
    web: { ip, port: 0 },
    ...(owner.secret && { secret: owner.secret }),
  });
  owner.address = server.address;
  await act().finally(() => server.stop());
}

/** Mirrors the folder `a`, copies the server's data to `backup`, and then mirrors the changes of a week. */
async function backUpAndWork(owner: Owner, work: () => void): Promise<void> {
  await withServer(owner, "data", () => owner.mirrorOnce("~/a --to /"));
  cpSync(owner.path("data"), owner.path("backup"), { recursive: true });
  work();
  await withServer(owner, "data", () => owner.mirrorOnce("~/a --to /"));
}

testWithoutSite("changes at a restored server replace no newer work", async (owner) => {
  owner.save({ "a/plan.txt": "last week", "a/list.txt": "last week" });
  const week = { "a/plan.txt": "my plan", "a/list.txt": "my list", "a/new.txt": "my new one" };
  await backUpAndWork(owner, () => owner.save(week));
  await withServer(owner, "backup", async () => {
    owner.save({ "plan.txt": "last week, and more", "new.txt": "another new one" });
    for (const line of ["put ~/plan.txt", "put ~/new.txt", "delete list.txt"]) {
      await owner.run(line);
    }
    await owner.mirrorOnce("~/a --to /");
  });
  assertEquals(folderTexts(owner, "a"), {
    "plan.txt": "last week, and more",
    "plan (conflict).txt": "my plan",
    "new.txt": "another new one",
    "new (conflict).txt": "my new one",
    "list.txt": "my list",
  });
});

testWithoutSite("a restored server gets the saves, deletions and renames again", async (owner) => {
  owner.save({ "a/plan.txt": "old", "a/deleted.txt": "1", "a/old.txt": "2", "a/same.txt": "3" });
  await backUpAndWork(owner, () => {
    owner.save({ "a/plan.txt": "new", "a/deleted.txt": undefined });
    Deno.renameSync(owner.path("a/old.txt"), owner.path("a/renamed.txt"));
  });
  await withServer(owner, "backup", async () => {
    assertMatch(await owner.mirrorOnce("~/a --to /"), /The ring lacks the last changes of 4 files/);
    assertEquals(await owner.names(), ["plan.txt", "renamed.txt", "same.txt"]);
  });
  assertEquals(folderTexts(owner, "a"), { "plan.txt": "new", "renamed.txt": "2", "same.txt": "3" });
});

for (const [place, to] of [["/", "/"], ["/", "docs/"], ["docs/", "docs/"], ["docs/tax/", "docs/"]]) {
  testWithoutSite(`a mirror of ${to} closes ${place} again before it refills a restored server`, async (owner) => {
    owner.save({ "a/open.txt": "1" });
    await withServer(owner, "data", () => owner.mirrorOnce(`~/a --to ${to}`));
    cpSync(owner.path("data"), owner.path("backup"), { recursive: true });
    owner.save({ "a/tax/2026.txt": "2" });
    await withServer(owner, "data", async () => {
      await owner.set(`private ${place}`);
      await owner.mirrorOnce("~/a");
    });
    await withServer(owner, "backup", async () => {
      assertMatch(await owner.mirrorOnce("~/a"), /is private again: the servers had lost that/);
      const name = `${to}tax/2026.txt`.replace(/^\//, "");
      assert((await owner.names()).includes(name));
      assertEquals(await owner.context().ask((client) => findPublic(client, [name])), []);
    });
  });
}

testWithoutSite("files whose versions have ended are set aside, and become no copies", async (owner) => {
  const texts = { "deleted.txt": "1".repeat(5000), "purged.txt": "3", "sub/changed.txt": "2".repeat(5000) };
  for (const [name, text] of Object.entries(texts)) owner.save({ [`a/${name}`]: text });
  await owner.mirrorOnce("~/a --to a/");
  await owner.send({ method: "DELETE", target: "/a/deleted.txt" });
  await owner.send({ method: "PUT", target: "/a/sub/changed.txt", body: "new" });
  await owner.run("purge a/purged.txt");
  // New files need the room.
  const versions = (name: string) => owner.context().ask((client) => Array.fromAsync(client.versions(name)));
  const isKept = async (name: string) => (await versions(name)).some(({ size }) => size === 5000);
  for (let count = 0; await isKept("a/deleted.txt") || await isKept("a/sub/changed.txt"); count++) {
    assert(count < 90);
    const body = new Uint8Array(1000).fill(count);
    await owner.context().another("put", { type: "put" }).ask((client) =>
      client.put(`x${count}`, { size: 1000, body })
    );
  }
  const output = await owner.mirrorOnce("~/a");
  assertEquals(output.match(/.*for 30 days/g)?.length, 1, output);
  assertEquals(folderTexts(owner, "a"), { "sub/changed.txt": "new" });
  const [day] = Deno.readDirSync(owner.path("a/.ring/replaced"));
  assertEquals(folderTexts(owner, `a/.ring/replaced/${day?.name}`), texts);
}, { server: { bytesMax: 20_000, keepAtLeastMs: 0 } });

testWithoutSite("running mirrors keep what is purged, and nothing that the ring still has", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const names = ["purged", "renewed", "changed", "deleted", "moved"];
  owner.save({ ...Object.fromEntries(names.map((name) => [`a/${name}`, name])), "a/empty": "" });
  await mirrors.pass(1000);
  await owner.send({ method: "MOVE", target: "/moved", headers: { Destination: "/away" } });
  for (const name of ["purged", "empty", "renewed", "moved"]) await owner.run(`purge ${name}`);
  await owner.run("delete deleted");
  for (const target of ["/renewed", "/changed"]) await owner.send({ method: "PUT", target, body: "new" });
  await mirrors.pass(30_000);
  for (const { name, output } of [mirrors.a, mirrors.b]) {
    assertEquals(asideTexts(name), ["purged: purged", "renewed: renewed"]);
    assertMatch(output, /replaced keeps a copy for 30 days: "(purged|renewed)"/);
  }
  assertEquals(folderTexts(owner, "b"), { renewed: "new", changed: "new", away: "moved" });
});

testWithoutSite("a purge during a long download counts", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const { a } = mirrors;
  const put = () => owner.send({ method: "PUT", target: "/plan.txt", body: "new" });
  owner.save({ "a/plan.txt": "old" });
  await mirrors.pass(1000);
  a.slowLine = { ms: 20_000, bytesMin: 0 };
  await put();
  await mirrors.pass(1000);
  await owner.run("purge plan.txt");
  await put();
  await Array.fromAsync(a.run({ ms: 60_000, isDeaf: true }));
  assertEquals([folderTexts(owner, "a"), asideTexts(a.name)], [{ "plan.txt": "new" }, ["plan.txt: old"]]);
});

testWithoutSite("a save of another mirror is no proof if the server keeps no version of the file", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const [old, other] = ["1".repeat(9000), "2".repeat(9000)];
  owner.save({ "a/film": old });
  await mirrors.pass(1000);
  owner.save({ "a/film": other, "a/more": "3".repeat(9000) });
  await mirrors.pass(30_000);
  assertEquals([folderTexts(owner, "b").film, asideTexts(mirrors.b.name)], [other, [`film: ${old}`]]);
}, { server: { bytesMax: 20_000, keepAtLeastMs: 0 } });

const harms: Readonly<Record<string, (path: string) => void>> = {
  missing: (path) => Deno.removeSync(path),
  "cut off": (path) => Deno.truncateSync(path, 100_000),
  damaged: (path) => Deno.writeFileSync(path, Deno.readFileSync(path).fill(0, 150_000, 150_001)),
};

for (const [harm, act] of Object.entries(harms)) {
  testWithoutSite(`a version whose body is ${harm} is no proof`, async (owner) => {
    const text = "photo".repeat(60_000);
    const sha256 = hash("sha256", text, "hex");
    await withServer(owner, "data", async () => {
      await using mirrors = await PlayedMirrors.start(owner);
      owner.save({ "a/photo.jpg": text });
      await mirrors.pass(1000);
      act(owner.path(`data/bodies/${sha256.slice(0, 2)}/${sha256}`));
      await owner.run("delete photo.jpg");
      await mirrors.pass(30_000);
      assertEquals([folderTexts(owner, "a"), asideTexts(mirrors.a.name)], [{}, [`photo.jpg: ${text}`]]);
    });
  });
}

testWithoutSite("a key that only reads gets no versions, so its mirror keeps three copies", async (owner) => {
  const put = (body: string) => owner.send({ method: "PUT", target: "/docs/plan.txt", body });
  await put("1");
  owner.logIn(await owner.addKey({ name: "ada", write: [], read: ["docs/"] }));
  await using mirror = await owner.mirror("~/a --to docs/");
  for (const text of ["22", "333", "4444", "55555"]) {
    await put(text);
    await mirror.says(new RegExp(`got plan.txt ${text.length} B`));
  }
  await mirror.says(/keeps 3 copies of a name, so the mirror has deleted the oldest copy of 1 file: "plan.txt"/);
  assertEquals(asideTexts(owner.path("a")), ["plan.txt: 22", "plan.txt: 333", "plan.txt: 4444"]);
});

for (const seconds of [-60, 60]) {
  testWithoutSite(`with a key that only reads, a change that is ${seconds} s newer loses`, async (owner) => {
    const put = (body: string) => owner.send({ method: "PUT", target: "/docs/plan.txt", body });
    await put("first");
    owner.logIn(await owner.addKey({ name: "ada", write: [], read: ["docs/"] }));
    await owner.mirrorOnce("~/a --to docs/");
    owner.save({ "a/plan.txt": "mine" });
    Deno.utimeSync(owner.path("a/plan.txt"), new Date(), Date.now() / 1000 + seconds);
    await put("second");
    await using mirror = await owner.mirror("~/a");
    await put("a later one");
    await mirror.says(/got plan\.txt 11 B/);
    assertEquals(folderTexts(owner, "a"), { "plan.txt": "a later one", "plan (conflict).txt": "mine" });
  });
}

testWithoutSite("a file that is moved out of a folder which the key only reads is sent", async (owner) => {
  await owner.send({ method: "PUT", target: "/shared/plan.txt", body: "plan" });
  await owner.mark("shared/");
  owner.logIn(await owner.addKey({ name: "ada", write: ["ada/"], read: ["shared/"] }));
  await using mirror = await owner.mirror("~/a --to /");
  Deno.mkdirSync(owner.path("a/ada"), { recursive: true });
  Deno.renameSync(owner.path("a/shared/plan.txt"), owner.path("a/ada/plan.txt"));
  await mirror.says(/put ada\/plan\.txt/);
  owner.logIn();
  await owner.assertFiles({ private: ["ada/plan.txt", "shared/plan.txt"] });
});

testWithoutSite("a private mirror is told when it loses against one of the whole ring", async (owner) => {
  owner.save({ "docs/plan.txt": "first" });
  await owner.mirrorOnce("~/docs --private");
  await owner.mirrorOnce("~/all --to /");
  owner.save({ "docs/plan.txt": "mine", "all/docs/plan.txt": "newer" });
  Deno.utimeSync(owner.path("all/docs/plan.txt"), new Date(), Date.now() / 1000 + 60);
  for (const folder of ["docs", "all"]) await owner.mirrorOnce(`~/${folder}`);
  assertMatch(await owner.mirrorOnce("~/docs"), /Conflict in plan\.txt: the version of \S+ is newer/);
});
