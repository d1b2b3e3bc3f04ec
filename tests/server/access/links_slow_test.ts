/**
 * The rights of links and their end, at real servers. `../../histories/links.ts` has the same rules for random histories.
 */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { createKey, keyFileOf, passwordOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { linkNoteOf } from "../../../lib/protocol/internal_files/link_note.ts";
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import { LinkTargets } from "../../../lib/server/access/link_targets.ts";
import { eventually } from "../../support/eventually.ts";
import { testWithNet } from "../../support/permission.ts";
import { replaceMethod } from "../double.ts";
import { Home } from "./link_home.ts";
import { ip } from "../ring.ts";

testWithNet("a link makes its place private only on request, and says what it opens", async () => {
  await using home = await Home.start(["www/index.html", "www/css/a.css", "in/tax/a", "b.txt"]);
  await home.do("POST _ring/access?folder=in/tax/&acl=private");
  const placeOf = async (query: string) => (await home.json(`GET _ring/shares.json?${query}`)).place;
  assertEquals(await placeOf("folder=in/"), { isPrivate: false, privateInside: ["in/tax/"] });
  assertEquals((await placeOf("folder=www/")).site, "whole");
  assertEquals((await placeOf("folder=www/css/")).site, "part");
  const made = await home.json("POST _ring/share?folder=in/&kind=read");
  assertEquals([made.isPrivate, made.privateInside], [false, ["in/tax/"]]);

  const adder = await home.share("folder=in/&kind=add&private");
  assertEquals((await home.send("PUT _ring/add/passport.jpg", adder)).status, 201);
  assertEquals((await home.send("GET in/passport.jpg")).status, 401);
  const reader = await home.share("file=b.txt&kind=read&private");
  assertEquals((await home.send("GET b.txt", reader)).status, 200);
  await home.do("POST _ring/unshare?name=Oma-2");
  assertEquals((await home.send("GET b.txt", reader)).status, 401);
});

testWithNet("a link's dialog names a deleted private folder as soon as it has files again", async () => {
  await using home = await Home.start(["in/a", "in/tax/a"]);
  await home.do("POST _ring/access?folder=in/tax/&acl=private");
  await home.do("DELETE in/tax/");
  const findInside = async () => (await home.json("GET _ring/shares.json?folder=in/")).place.privateInside;
  assertEquals(await findInside(), []);
  await home.do("PUT in/tax/b");
  assertEquals(await findInside(), ["in/tax/"]);
});

testWithNet("a link ends with its place at every server, and an undo brings it back", async () => {
  await using home = await Home.start(["used/2"], 2);
  const removals = [
    ["folder=a/b/&kind=read", "MOVE a/b/ used/"],
    ["folder=a/b/&kind=write", "DELETE a/b/"],
    ["folder=a/b/&kind=add", "DELETE a/"],
    ["folder=a/empty/&kind=add", "DELETE a/"],
    ["file=a/b/1&kind=read", "MOVE a/b/1 a/b/2"],
    ["file=a/b/1&kind=read", "DELETE a/b/"],
  ] as const;
  for (const [query, removal] of removals) {
    await home.do("PUT a/b/1");
    const guest = await home.share(`${query}&private`);
    const { id } = await home.do(removal);
    assertEquals([removal, await home.works(guest)], [removal, false]);
    await home.do(`POST _ring/undo?id=${id}`);
    assertEquals([removal, await home.works(guest)], [removal, true]);
    await home.do(removal);
    await home.do("PUT a/b/1");
    await home.ask((client) => client.collect());
    assertEquals([removal, await home.works(guest)], [removal, false]);
  }
  const { shares, ended } = await home.json("GET _ring/shares.json");
  assertEquals([shares.length, ended.length], [0, removals.length]);
});

testWithNet("a link to a file goes on when Word saves it, and opens no other file that takes its name", async () => {
  await using home = await Home.start([]);
  const save = ["PUT ~/new.tmp", "MOVE ~/a.docx ~/old.tmp", "MOVE ~/new.tmp ~/a.docx", "DELETE ~/old.tmp"];
  const cases = [
    [true, [...save, ...save]],
    [false, [...save, "DELETE ~/a.docx", "PUT ~/a.docx"]],
    [false, ["DELETE ~/a.docx", "PUT ~/a.docx", ...save]],
    [false, ["PUT ~/b.docx", "MOVE ~/a.docx ~/old.docx", "MOVE ~/b.docx ~/a.docx"]],
    [false, ["MOVE ~/a.docx ~/old.tmp", "PUT ~/a.docx"]],
  ] as const;
  for (const [index, [works, requests]] of cases.entries()) {
    await home.do(`PUT ${index}/a.docx`);
    const guest = await home.share(`file=${index}/a.docx&kind=read&private`);
    for (const request of requests) await home.do(request.replaceAll("~", `${index}`));
    assertEquals([requests, await home.works(guest)], [requests, works]);
  }
});

testWithNet("a link that an undo has brought back ends again with the undo of that undo", async () => {
  await using home = await Home.start(["a/1", "b/1", "used/2"]);
  for (const [folder, removal] of [["a/", "DELETE a/"], ["b/", "MOVE b/ used/"]] as const) {
    const guest = await home.share(`folder=${folder}&kind=read&private`);
    let { id } = await home.do(removal);
    for (const result of ["works again", "no longer works", "works again", "no longer works"]) {
      const undone = await home.do(`POST _ring/undo?id=${id}`);
      assertStringIncludes(undone.news, `The share link to "${folder}" ${result}`);
      id = undone.id;
    }
    await home.do(`PUT ${folder}tax`);
    assertEquals((await home.send(`GET ${folder}tax`, guest)).status, 401);
  }
});

testWithNet("a link ends when its folder is overwritten, even if no name goes", async () => {
  await using home = await Home.start(["album/1", "taxes/1", "taxes/2"]);
  const guest = await home.share("folder=album/&kind=read&private");
  const replaced = await home.do("MOVE taxes/ album/");
  assertStringIncludes(replaced.news, 'The share link to "album/" no longer works');
  assertEquals((await home.send("GET album/2", guest)).status, 401);
  await home.do(`POST _ring/undo?id=${replaced.id}`);
  assertEquals((await home.send("GET album/1", guest)).status, 200);
});

testWithNet("the undo of an undo does not let a link into the folder that had replaced its own", async () => {
  await using home = await Home.start(["album/1", "taxes/2"]);
  const guest = await home.share("folder=album/&kind=read&private");
  const replaced = await home.do("MOVE taxes/ album/");
  const undone = await home.do(`POST _ring/undo?id=${replaced.id}`);
  assertEquals((await home.send("GET album/1", guest)).status, 200);
  await home.do(`POST _ring/undo?id=${undone.id}`);
  assertEquals((await home.send("GET album/2", guest)).status, 401);
});

testWithNet("an undo does not let a link into a later folder", async () => {
  await using home = await Home.start(["new/for-oma"]);
  const guest = await home.share("folder=new/&kind=write&private");
  const first = await home.do("DELETE new/");
  await home.do("PUT new/other");
  const deleted = await home.do("DELETE new/");
  await home.do(`POST _ring/undo?id=${deleted.id}`);
  assertEquals(await home.works(guest), false);
  await home.do(`POST _ring/undo?id=${first.id}`);
  assertEquals(await home.works(guest), false);
});

testWithNet("a link that a restore has brought back ends again when the later folder returns", async () => {
  await using home = await Home.start(["a/party"]);
  const guest = await home.share("folder=a/&kind=read&private");
  const at = Date.now();
  await eventually(() => Date.now() > at + 1);
  await home.do("DELETE a/");
  await home.do("PUT a/tax");
  let { id } = await home.do(`POST _ring/restore?at=${new Date(at + 1).toISOString()}`);
  for (const works of [true, false, true, false, true]) {
    assertEquals([await home.works(guest), (await home.send("GET a/tax", guest)).status === 200], [works, false]);
    const undone = await home.do(`POST _ring/undo?id=${id}`);
    id = undone.id;
  }
});

testWithNet("a folder that is only emptied keeps its links, unless it goes with its files", async () => {
  await using home = await Home.start(["a/1"]);
  const [reader, adder] = [await home.share("folder=a/&kind=read"), await home.share("folder=a/&kind=add")];
  await home.do("MOVE a/1 1");
  await home.do(`POST _ring/undo?id=${(await home.do("PUT a/wrong")).id}`);
  await home.do("PUT a/sub/2");
  await home.do("DELETE a/sub/");
  await home.do("PUT a/3");
  assertEquals([await home.works(reader), await home.works(adder)], [true, true]);
  // As a mirror or a program for S3 removes a folder.
  await home.ask((client) => client.delete("a/3"));
  await home.do("PUT a/4");
  assertEquals([await home.works(reader), await home.works(adder)], [false, true]);
});

testWithNet("a link ends if a server that did not know it has removed its folder", async () => {
  const sweeps = new Map<LinkTargets, () => Promise<void>>();
  using _ = replaceMethod(LinkTargets.prototype, "run", (run) =>
    function (this: LinkTargets) {
      sweeps.set(this, () => run.call(this));
      return Promise.resolve();
    });
  await using home = await Home.start(["new/for-oma"]);
  const sweep = () => Promise.all(sweeps.values().map((act) => act()));
  const met = home.stores[0]?.look("new/for-oma")?.stamp ?? "";
  await home.ask((client) => client.delete("new/for-oma"));
  await home.do("PUT new/other");
  // The key arrives from the other side of a partition, where the folder still had its file.
  const { key, body } = createKey({ name: "Oma", read: ["new/"], write: [], isLink: true, met });
  await home.ask((client) => client.put(keyFileOf("Oma"), { size: body.length, body }));
  const authorization = `Bearer ${passwordOf(home.secret, key)}`;
  assertEquals(await home.works({ authorization }), false);
  await sweep();
  assertEquals(home.stores[0]?.look(linkNoteOf("Oma")), undefined);
  await sweep();
  // The note ends the link when the records no longer do.
  await home.ask((client) => client.purge("new/for-oma"));
  await home.ask((client) => client.collect());
  assertEquals(await home.works({ authorization }), false);
});

testWithNet("a key of the owner stays with the name of its folder, and keeps its past", async () => {
  await using home = await Home.start(["www/old"]);
  const { key, body } = createKey({ name: "ci", read: [], write: ["www/"] });
  await home.ask((client) => client.put(keyFileOf("ci"), { size: body.length, body }));
  await home.do("DELETE www/");
  await home.do("PUT www/new");
  await home.do("DELETE www/");
  const fields = { authorization: `Bearer ${passwordOf(home.secret, key)}` };
  assertStringIncludes((await home.send("GET _ring/versions.json?name=www/old", fields)).text, ip);
  assertStringIncludes((await home.send("GET _ring/status.json", fields)).text, ip);
});

testWithNet("a link shows nothing that was deleted or replaced before it was made", async () => {
  const asset = "a/app.3f9a2c1b.js";
  await using home = await Home.start(["a/gone", "a/kept", asset]);
  const { versions: [old] } = await home.json("GET _ring/versions.json?name=a/kept");
  const before = new Date().toISOString();
  await eventually(() => new Date().toISOString() > before);
  await home.do("DELETE a/gone");
  await home.do(`DELETE ${asset}`, { "ring-command": `${commandId(Date.now())} sync%20a/` });
  await home.do("PUT a/kept", { body: "second" });
  const guest = await home.share("folder=a/&kind=write&private");
  await home.do("PUT a/kept", { body: "third" });
  const refused = [...["GET _ring/versions.json?name=a/gone", `GET ${asset}`], ...[
    `GET _ring/at/${before}/a/gone`,
    `GET _ring/at/${before}/a/kept`,
  ], `POST _ring/restore?name=a/kept&stamp=${old.stamp}`];
  for (const request of refused) {
    assertEquals([request, (await home.send(request, guest)).status], [request, 404]);
  }
  const read = async (path: string) => JSON.parse((await home.send(`GET ${path}`, guest)).text);
  assertEquals((await read(`_ring/at/${before}/a/`)).entries, []);
  const { versions } = await read("_ring/versions.json?name=a/kept");
  assertEquals(versions.map(({ size }: { size: number }) => size), [5, 6]);
  const restore = `POST _ring/restore?name=a/kept&stamp=${versions[1].stamp}`;
  assertEquals((await home.send(restore, guest)).status, 200);
});

testWithNet("a guest sees no addresses, and gets no events after the end", async () => {
  await using home = await Home.start(["a/1"], 2);
  const guest = await home.share("folder=&kind=write");
  const stream = await fetch(`${home.ring.server(1).web}_ring/events`, { headers: guest });
  await home.do("PUT a/1");
  await home.do("LOCK a/1", {
    body: '<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype>' +
      `<owner>ada@${ip}</owner></lockinfo>`,
  });
  const paths = ["status.json", "locks.json", "log.json", "metrics", "versions.json?name=a/1"];
  for (const request of [...paths.map((path) => `GET _ring/${path}`), "PROPFIND a/1"]) {
    const { text } = await home.send(request, { ...guest, depth: "0" });
    assertEquals([request, text.includes(ip) || text.includes("at home")], [request, false]);
  }
  await home.do("POST _ring/unshare?name=Oma");
  await home.do("PUT a/late");
  const events = await stream.text();
  assertStringIncludes(events, '"name":"a/1"');
  assertEquals([events.includes(ip), events.includes("a/late")], [false, false]);
});

testWithNet("a link gets no events after its time", async () => {
  await using home = await Home.start([]);
  const until = Date.now() + 60_000;
  const { key, body } = createKey({ name: "Oma", read: ["a/"], write: [], isLink: true, until });
  await home.ask((client) => client.put(keyFileOf("Oma"), { size: body.length, body }));
  const headers = { authorization: `Bearer ${passwordOf(home.secret, key)}` };
  const stream = await fetch(`${home.ring.server().web}_ring/events`, { headers });
  await home.do("PUT a/early");
  const { now } = Date;
  Date.now = () => now() + 60_000;
  const events = await home.do("PUT a/late").then(() => stream.text()).finally(() => Date.now = now);
  assertEquals(events.match(/"name":"[^"]*"/g), ['"name":"a/early"']);
});
