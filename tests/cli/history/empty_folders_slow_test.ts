/** The undo of empty folders. `tests/histories/steps/empty_folders.ts` plays random sequences at two servers. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { markerLine, markerNameOf } from "../../../lib/protocol/internal_files/marker.ts";
import { internalNames, placeOf } from "../../../lib/protocol/internal_files/names.ts";
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import { withFacts } from "../../../lib/protocol/records/facts.ts";
import { findPublic } from "../../../lib/sync/public_paths.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../owner.ts";

/** Sends a request such as `MOVE a/ b/` in a command of its own, as the web UI does. Returns the ID of the command. */
async function click(owner: Owner, request: string): Promise<string> {
  const [method = "", path, to] = request.split(" ");
  const id = commandId(Date.now());
  const headers = {
    "Ring-Command": `${id} ${encodeURIComponent(request.toLowerCase())}`,
    ...(to && { Destination: `/${to}`, Overwrite: "F" }),
  };
  assertEquals([request, await owner.send({ method, target: `/${path}`, headers, body: "" }) < 300], [request, true]);
  return id;
}

/** The folders that exist even without files. */
async function folders(owner: Owner): Promise<readonly (string | undefined)[]> {
  const markers = await owner.context().ask((client) => Array.fromAsync(client.list(internalNames.markers)));
  return markers.map(({ name }) => placeOf(name)).filter((name) => name !== "www/");
}

/** The output of a command, or its error. */
function say(owner: Owner, line: string): Promise<string> {
  return owner.run(line).then(({ output }) => output, String);
}

for (const [test, kind] of [[testAsOwner, "with"], [testWithoutSite, "without"]] as const) {
  test(`the undo of a rename leaves no twin, and the same rename works again, ${kind} a site folder`, async (owner) => {
    owner.save({ "Albums/Lake/1.jpg": "photo" });
    await owner.run("put ~/Albums");
    const id = await click(owner, "MOVE Albums/Lake/ Albums/Pond/");
    await click(owner, `POST _ring/undo?id=${id}`);
    assertEquals([await owner.names(), await folders(owner)], [["Albums/Lake/1.jpg"], []]);
    await click(owner, "MOVE Albums/Lake/ Albums/Pond/");
    const output = await say(owner, "undo");
    assertMatch(output, /^1 file moved back$/m);
    assertEquals([output.includes("_ring"), await folders(owner)], [false, []]);
  }, { onDisk: true });

  test(`the rename of a private folder is undone whole, and opens nothing, ${kind} a site folder`, async (owner) => {
    owner.save({ "tax/a.txt": "a" });
    await owner.run("put ~/tax");
    await owner.set("private tax/");
    await click(owner, "MKCOL tax/empty/");
    const renames = [await click(owner, "MOVE tax/ b/"), await click(owner, "MOVE b/ c/")];
    for (const id of renames.toReversed()) await owner.run(`undo ${id}`);
    assertEquals(await folders(owner), ["tax/", "tax/empty/"]);
    await owner.run("put ~/tax/a.txt --as tax/empty/new.txt");
    assertEquals(await owner.context().ask((client) => findPublic(client, ["tax/a.txt", "tax/empty/new.txt"])), []);
  });
}

testAsOwner("the log and an undo name the folders of a command that has changed no file", async (owner) => {
  await click(owner, "MKCOL a/");
  await click(owner, "MKCOL a/b/");
  await owner.run("move a/ c/");
  assertStringIncludes(await say(owner, "delete c/"), "ring undo");
  assertMatch(
    await say(owner, "log"),
    /delete c\/: deleted c\/\n.*move a\/ c\/: made c\/, deleted a\/\n.*: made a\/b\/\n/,
  );
  assertMatch(await say(owner, "undo --dry-run"), /would restore c\/\n(.*\n)*2 folders to restore\n/);
  assertMatch(await say(owner, "undo"), /restored c\/\n(.*\n)*2 folders restored\n/);
  assertStringIncludes(await say(owner, "undo"), "2 folders restored, 2 folders deleted");
  assertEquals(await folders(owner), ["a/", "a/b/"]);
  assertEquals(await say(owner, "list --deleted").then((output) => output.includes("_ring")), false);
});

testAsOwner("an undo keeps a folder that has gained a file or a folder, or that was made again", async (owner) => {
  const [a, b, c] = [await click(owner, "MKCOL a/"), await click(owner, "MKCOL b/"), await click(owner, "MKCOL c/")];
  for (const request of ["PUT a/x.txt", "MKCOL b/inner/", "DELETE c/", "MKCOL c/"]) await click(owner, request);
  assertStringIncludes(await say(owner, `undo ${a}`), '"a/" stays, as it is not empty');
  assertStringIncludes(await say(owner, `undo ${b}`), '"b/" stays, as it is not empty');
  await say(owner, `undo ${c}`);
  assertEquals(await folders(owner), ["a/", "b/", "b/inner/", "c/"]);
});

testAsOwner("a folder does not come back if a file has taken its name", async (owner) => {
  await click(owner, "MKCOL a/");
  const id = await click(owner, "DELETE a/");
  await click(owner, "PUT a");
  await say(owner, `undo ${id}`);
  assertEquals([await owner.names(), await folders(owner)], [["a"], []]);
});

testAsOwner("sharing an album is no command in the log", async (owner) => {
  owner.save({ "trip/1.jpg": "photo" });
  await owner.run("put ~/trip");
  await click(owner, "POST _ring/share?kind=read&name=Oma&folder=trip/");
  assertEquals([await folders(owner), (await say(owner, "log")).trim().split("\n").length], [["trip/"], 1]);
});

testAsOwner("no undo brings back a folder from before its top folder was published", async (owner) => {
  for (const request of ["MKCOL club/", "MKCOL club/dismissals/"]) await click(owner, request);
  const id = await click(owner, "DELETE club/dismissals/");
  await owner.set("public club/");
  assertStringIncludes(await say(owner, `undo ${id}`), "would become public");
  await click(owner, `POST _ring/undo?id=${id}`);
  assertEquals(await folders(owner), ["club/"]);
});

testWithoutSite("an undo does not bring back a permission that the owner has changed since", async (owner) => {
  await owner.set("private a/");
  const first = await click(owner, "DELETE a/");
  await owner.set("public a/");
  const second = await click(owner, "DELETE a/");
  await owner.run(`undo ${second}`);
  const [{ id = "" } = {}] = await owner.context().ask((client) => Array.fromAsync(client.log()));
  await owner.run(`undo ${id}`);
  await say(owner, `undo ${first}`);
  owner.save({ "x.txt": "x" });
  await owner.run("put ~/x.txt --to a/");
  await owner.assertFiles({ public: ["a/x.txt"] });
});

testWithoutSite(
  "a key moves its empty folders, but changes no other, and sends no undo with a marker",
  async (owner) => {
    for (const request of ["MKCOL ben/", "MKCOL ben/a/", "MKCOL other/"]) await click(owner, request);
    const undoes = await click(owner, "MOVE other/ moved/");
    owner.logIn(await owner.addKey({ name: "ben", read: ["ben/"], write: ["ben/"] }));
    await owner.run("move ben/a/ ben/b/");
    const line = markerLine("ben/b/", "private");
    for (
      const [lines, error] of [
        [[{ name: markerNameOf("moved/") }], "may not"],
        [[{ ...line, more: withFacts(line.more, { restores: { undoes } }) }], "undo needs the ring's secret"],
      ] as const
    ) assertStringIncludes(await owner.context().ask((client) => client.change(lines)).then(() => "", String), error);
    owner.logIn();
    assertEquals(await folders(owner), ["ben/", "ben/b/", "moved/"]);
  },
);

testAsOwner("a key moves the files of one of its folders into another", async (owner) => {
  await click(owner, "PUT in/a.txt");
  owner.logIn(await owner.addKey({ name: "ben", read: ["in/", "done/"], write: ["in/", "done/"] }));
  await owner.run("move in/ done/");
  assertEquals(await owner.names(), ["done/a.txt"]);
});

testAsOwner("a move that the ring refuses leaves its empty folders where they are", async (owner) => {
  owner.save({ "www/_headers": "/members/*\n  Basic-Auth: ada:a-long-password\n", "www/members/a.html": "a" });
  await owner.run("sync ~/www/ --to www/");
  await click(owner, "MKCOL www/members/empty/");
  await say(owner, "move www/members/ www/open/");
  assertEquals([await owner.names(), await folders(owner)], [["www/_headers", "www/members/a.html"], [
    "www/members/empty/",
  ]]);
});
