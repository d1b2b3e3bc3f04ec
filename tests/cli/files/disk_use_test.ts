/** The figures of the disk, the clients that get them, and the purge of a folder. */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { replaceMethod } from "../../server/double.ts";
import { testWithoutSite } from "../owner.ts";

const film = "a".repeat(200_000);

testWithoutSite("older versions have a figure, but not for strangers of a private folder", async (owner) => {
  owner.save({ "films/a": film, "films/b": "b", "films/c": "cc" });
  await owner.run("put ~/films");
  await owner.run("delete films/a");
  assertMatch((await owner.run("status")).output, /2 files, 3 B\nolder +20\d kB .*\nlog +\d/);
  assertMatch((await owner.run("list --long")).output, /2 B .* films\/c\n +3 B +in 2 files\n$/);
  const read = async (path: string, headers = {}) =>
    await (await fetch(new URL(`_ring/${path}`, owner.ring.server().web), { headers })).text();
  const figure = /^ring_version_bytes 20\d{4}$/m;
  assertMatch(await read("metrics"), figure);

  await owner.mark("films/");
  assert(!/version_bytes|pastBytes/.test(await read("metrics") + await read("status.json")));
  assertMatch(await read("metrics", { Authorization: `Bearer ${owner.secret?.reveal()}` }), figure);
  owner.logIn(await owner.addKey({ name: "ada", write: ["docs/"], read: [] }));
  assert(!/older/.test((await owner.run("status")).output));
});

testWithoutSite("a folder is purged with the files that it has had, after a question", async (owner) => {
  using _ = replaceMethod(Deno.stdin, "isTerminal", () => () => false);
  owner.save({ "films/old/a": film, "films/b": "b", "films-2": "c" });
  await owner.run("put ~/films ~/films-2");
  await owner.run("delete films/old/a");
  await owner.run("gc");
  await assertRejects(() => owner.run("purge films/"), Error, "add --yes");
  assertEquals(
    (await owner.run("purge films/ --dry-run")).output,
    "would purge films/b: 1 version, 1 B\nwould purge films/old/a: 1 version, 200 kB\n",
  );
  assertEquals(await owner.names(), ["films-2", "films/b"]);
  assertMatch((await owner.run("purge films/ --yes")).output, /^purged films\/old\/a, 1 server$/m);
  assertEquals(await owner.names(), ["films-2"]);
  assertMatch((await owner.run("status")).output, /^older +\d+ B /m);
  await assertRejects(() => owner.run("purge music/ --yes"), Error, "no such folder");
});
