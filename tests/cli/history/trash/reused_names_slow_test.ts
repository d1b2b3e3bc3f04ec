/** The trash and the purge, if several files have had one name, or servers have kept different files. */
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { startServer } from "../../../../lib/server/server.ts";
import { dateText } from "../../../../lib/sync/words.ts";
import { ip, untilAlive } from "../../../server/ring.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../../owner.ts";
import { useTerminal } from "../../terminal.ts";
import { askPage, bin, contents, moveOverDav, put } from "./household.ts";

/** Leaves `d/free` with two deleted files, and `d/used` with a deleted and a live one. */
async function useNamesAgain(owner: Owner): Promise<void> {
  await put(owner, { "d/free": "first", "d/used": "wedding" });
  await owner.run("delete d/");
  await put(owner, { "d/free": "second", "d/used": "garden" });
  await owner.run("delete d/free");
}

testAsOwner("list and restore print the download of each deleted file whose name was used again", async (owner) => {
  await useNamesAgain(owner);
  for (const line of ["list --deleted d", "restore d/ --deleted"]) {
    const texts: string[] = [];
    for (const [, command] of (await owner.run(line)).output.matchAll(/ring (get .*) -o/g)) {
      await owner.run(`${command} -o ~/got`);
      texts.push(Deno.readTextFileSync(owner.path("got")));
    }
    assertEquals(texts, ["first", "wedding"]);
  }
  assertEquals(await contents(owner), { "d/free": "second", "d/used": "garden" });
  await assertRejects(() => owner.run("restore d/used --deleted"), Error, "other files now have the names");
});

testAsOwner("a purge of deleted files counts all that it purges, and names what it leaves", async (owner) => {
  await useNamesAgain(owner);
  const { output } = await owner.run("purge d/ --deleted --yes");
  assertMatch(output, /2 deleted files purged, 11 B\nNot purged: 1 deleted file .*"d\/used"/);
  const { files, others } = JSON.parse((await askPage(owner, "GET deleted.json")).text);
  assertEquals([files.length, others.length], [0, 1]);
});

testAsOwner("a purge does not advise purging a name that another file has had", async (owner) => {
  await put(owner, { scan: "passport" });
  for (const line of ["move scan draft", "move draft passport"]) await owner.run(line);
  const time = await put(owner, { scan: "contract" });
  using terminal = useTerminal(false);
  const { output, json } = await owner.run("purge passport");
  assertEquals([json.earlierNames, terminal.questions], [["draft", "scan"], []]);
  assertStringIncludes(output, 'until you purge those, too: "draft"\n');
  const [, until = ""] = /A copy stays until (.*) under .*"scan".* destroy another file/.exec(output) ?? [];
  const [from = "", to = ""] = [8, 10].map((days) => dateText(new Date(Date.parse(time) + days * 86_400_000)));
  assert(from < until && until < to, output);
  await assertRejects(() => owner.run("purge scan"), Error, "2 files");
  assertEquals(await contents(owner), { scan: "contract" });
  await owner.run("purge scan --yes");
  assertEquals([await owner.names(), terminal.questions.length], [[], 1]);
}, { server: { keepVersionsMs: 9 * 86_400_000 } });

testAsOwner(
  "the temporary file of a save is not in the bin, and is purged with its deleted document",
  async (owner) => {
    await put(owner, { "d/doc": "old", "d/new.tmp": "new" });
    await moveOverDav(owner, { from: "d/doc", to: "d/old.tmp" });
    await moveOverDav(owner, { from: "d/new.tmp", to: "d/doc" });
    await owner.send({ method: "DELETE", target: "/d/old.tmp" });
    assertEquals(await bin(owner), []);
    const { output } = await owner.run("purge d/doc --dry-run");
    assertStringIncludes(output, 'until you purge those, too: "d/new.tmp", "d/old.tmp"');
    await owner.run("delete d/doc");
    assertStringIncludes((await owner.run("purge d/ --deleted --yes")).output, "1 deleted file purged");
    assertEquals(await owner.context().ask((client) => Array.fromAsync(client.list("d/", { versions: true }))), []);
  },
);

testWithoutSite("list, restore and purge name a server that has more deleted files", async (owner) => {
  const { address } = owner.ring.server();
  const large = await startServer({ ip, port: 0, previous: address });
  owner.ring.servers.push(large);
  await untilAlive(address, 2);
  await put(owner, { photo: "p".repeat(60_000), note: "n" });
  await owner.run("delete photo note");
  assert(!(await owner.run("list --deleted")).output.includes("more"));
  await put(owner, { film: "f".repeat(60_000) });
  const flags = `--ip ${large.address.replace(":", " --port ")}`;
  for (const line of ["list / --deleted", "restore / --deleted", "purge / --deleted"]) {
    const { output } = await owner.run(line.startsWith("list") ? line : `${line} --yes`);
    assertStringIncludes(output, `has 1 more deleted file: ring ${line} ${flags}\n`);
  }
}, { hasSecret: false, server: { bytesMax: 100_000, keepAtLeastMs: 0 } });

testAsOwner("the whole bin of a key is that of its folders, and --at limits a list", async (owner) => {
  const password = await owner.addKey({ name: "anna", write: ["f/", "d/"], read: ["e/"] });
  await useNamesAgain(owner);
  const time = await put(owner, { "a/secret": "s", "e/secret": "s", "f/own": "o" });
  await owner.run("delete a/ e/ f/");
  owner.logIn(password);
  assertEquals(await bin(owner), ["d/free", "f/own"]);
  const all = JSON.stringify(await owner.run("list --deleted"));
  assertEquals(["d/used", "secret", "delete d/"].map((text) => all.includes(text)), [true, false, false]);
  assertMatch((await owner.run(`list --deleted --at ${time}`)).output, /^.*f\/own\n1 deleted file/);
});

testAsOwner("a restore of a renamed folder names its earlier name, and its undo moves it back", async (owner) => {
  const time = await put(owner, { "trip/a": "a", "trip/b": "b" });
  for (const line of ["backup ~/b", "move trip/ rome/"]) await owner.run(line);
  await assertRejects(() => owner.run(`restore rome/ --at ${time}`), Error, `ring restore trip/ --at ${time}`);
  await assertRejects(() => owner.run("restore rome/ --from ~/b"), Error, "ring restore trip/ --from");
  const key = await owner.addKey({ name: "anna", write: ["rome/"], read: [] });
  assertEquals(JSON.parse((await askPage(owner, `GET at/${time}/rome/`)).text).earlier, "trip/");
  assertEquals(JSON.parse((await askPage(owner, `GET at/${time}/rome/`, key)).text), { folder: "rome/", entries: [] });
  assertStringIncludes((await owner.run("undo")).output, "\n2 files moved back\n");
});

testAsOwner("no action changes anything with dry-run", async (owner) => {
  const database = "SQLite format 3\0";
  const time = await put(owner, { "a": "1", "old": "1", "gone": "1", "x.db": database });
  await owner.run("move old new");
  await put(owner, { "a": "2", "new": "2", "x.db": `${database}2`, "x.db-wal": "rows" });
  await owner.run("delete gone");
  const read = async (path: string) => JSON.parse((await askPage(owner, `GET ${path}`)).text);
  const first = async (name: string) => (await read(`versions.json?name=${name}`)).versions.at(-1).stamp;
  const [{ id, deletion }] = (await read("deleted.json")).files;
  /** The number of restored files, or the status of a refusal. */
  const table = {
    [`undo?id=${id}`]: 1,
    [`restore?at=${time}`]: 4,
    [`restore?name=a&stamp=${await first("a")}`]: 1,
    [`restore?name=x.db&stamp=${await first("x.db")}`]: 1,
    [`restore?name=new&earlier=old&stamp=${await first("old")}`]: 1,
    [`restore?name=a&stamp=${deletion}`]: 404,
    "undelete?name=gone": 1,
    [`empty?up-to=${deletion}`]: undefined,
    "share?file=a&kind=read&name=Ada": 400,
  };
  const { digest } = await owner.context().status();
  for (const [path, expected] of Object.entries(table)) {
    const { status, text } = await askPage(owner, `POST ${path}&dry-run`);
    assertEquals(status === 200 ? JSON.parse(text).restored : status, expected, path);
    assertEquals((await owner.context().status()).digest, digest, path);
  }
});
