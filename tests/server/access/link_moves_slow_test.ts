/**
 * Links that follow their folders, at real servers. `../../histories/links.ts` has the same rules for random histories.
 */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { keyFileOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { decodeLinkNote, linkNoteOf } from "../../../lib/protocol/internal_files/link_note.ts";
import type { CommandKind } from "../../../lib/protocol/records/command_kind.ts";
import { readText } from "../../../lib/sync/ring_files.ts";
import { testWithNet } from "../../support/permission.ts";
import { Home } from "./link_home.ts";

testWithNet("every kind of link follows its folder, and an undo and its undo take it along", async () => {
  await using home = await Home.start([], 2);
  const moves = [
    ["folder=a/b/&kind=read", "MOVE a/b/ c/", "c/"],
    ["folder=d/b/&kind=write", "MOVE d/ e/", "e/b/"],
    ["folder=f/b/&kind=album", "MOVE f/b/ f/B%C3%A4r/", "f/Bär/"],
    ["folder=g/empty/&kind=add", "MOVE g/ h/", "h/empty/"],
    ["file=i/b/1&kind=read", "MOVE i/ j/", "j/b/1"],
  ] as const;
  for (const [query, move, to] of moves) {
    const [, from = "", top] = /=((\w).*?)&/.exec(query) ?? [];
    // A folder beside it has equal files.
    for (const folder of ["b", "twin"]) await home.do(`PUT ${top}/${folder}/1`, { body: "same" });
    const guest = await home.share(`${query}&private`);
    let { id, news } = await home.do(move);
    assertEquals([await home.placeOf(guest), news], [to, `The share link to "${from}" now opens "${to}"`]);
    for (const place of [from, to, from]) {
      ({ id } = await home.do(`POST _ring/undo?id=${id}`));
      assertEquals([move, await home.placeOf(guest)], [move, place]);
    }
  }
});

testWithNet("a link that has moved opens nothing at its old name, and nothing that its new name had", async () => {
  await using home = await Home.start(["a/1", "b/tax"]);
  const deleted = await home.do("DELETE b/");
  const guest = await home.share("folder=a/&kind=write&private");
  await home.do("MOVE a/ b/");
  await home.do("PUT a/later");
  const statuses = ["b/1", "a/later", "_ring/versions.json?name=b/tax"].map((path) => home.send(`GET ${path}`, guest));
  assertEquals((await Promise.all(statuses)).map(({ status }) => status), [200, 403, 404]);
  const { shares: [share] } = await home.json("GET _ring/shares.json");
  assertEquals(share.write, ["b/"]);
  // Older servers read only this note, and the old name in the key.
  await home.ask(async (client) => {
    const note = decodeLinkNote(
      await readText(client, linkNoteOf("Oma")),
      home.stores[0]?.look(keyFileOf("Oma"))?.stamp ?? "",
    );
    assertEquals(typeof note?.ended, "string");
  });
  const { news } = await home.do(`POST _ring/undo?id=${deleted.id}`);
  assertEquals([await home.placeOf(guest), news], [undefined, 'The share link to "b/" no longer works']);
});

testWithNet("a link ends, and the answer says why, if its folder gets a name that is used or public", async () => {
  await using home = await Home.start(["used/other", "public/1"]);
  await home.do("MKCOL empty/");
  await home.share("folder=inbox/sub/&kind=add&private");
  for (const [from, to] of [["a/", "used/"], ["b/", "empty/"], ["c/", "inbox/"], ["public/", "open/"]]) {
    await home.do(`PUT ${from}1`);
    const guest = await home.share(`folder=${from}&kind=read${from === "public/" ? "" : "&private"}`);
    const { news } = await home.do(`MOVE ${from} ${to}`);
    assertEquals([to, await home.placeOf(guest)], [to, undefined]);
    assertStringIncludes(news, `The share link to "${from}" no longer works: a link follows a move only if its whole`);
  }
});

testWithNet("a link does not follow a copy, single files, or a change that brings other files along", async () => {
  await using home = await Home.start(["a/1", "b/1", "tax"]);
  const [guest, other] = [
    await home.share("folder=a/&kind=read&private"),
    await home.share("folder=b/&kind=read&private"),
  ];
  await home.do("COPY a/ copy/");
  await home.do("MOVE a/1 copy/2");
  assertEquals(await home.placeOf(guest), "a/");
  await home.do("POST _ring/access?folder=copy/&acl=private");
  const move = (from: string, name: string) => {
    const { sha256 = "", size = 0 } = home.stores[0]?.look(from) ?? {};
    return [
      { name, sha256, size, contentType: "text/plain" },
      { name: from, moved: true, more: '{"removes":1}' } as const,
    ];
  };
  await home.ask((client) => client.change([...move("b/1", "copy/new/1"), ...move("tax", "copy/new/tax")]));
  assertEquals(await home.placeOf(other), undefined);
});

testWithNet("a link follows a stated move only as far as the lines of the change confirm it", async () => {
  const move = (from: string, to: string): CommandKind => ({ type: "move", from, to });
  // The old and the new name of each file, the stated kind, and where the link to a/ leads afterwards.
  const cases: readonly [string, CommandKind | undefined, string | undefined][] = [
    ["a/1 b/1", undefined, "b/"],
    ["a/1 b/1", move("a/", "c/"), "b/"],
    ["a/1 b/1", move("a/", "tax/"), "b/"],
    ["a/1 b1", move("a/", "b"), undefined],
    ["a/1 b/2", move("a/", "b/"), undefined],
    ["twin/1 b/1", move("a/", "b/"), "a/"],
    // Only a statement tells equal folders apart: a mirror may have paired their files in any way.
    ["a/1 b/1, twin/1 c/1", undefined, undefined],
    ["a/1 b/1, twin/1 c/1", move("a/", "b/"), "b/"],
  ];
  for (const [pairs, kind, expected] of cases) {
    await using home = await Home.start([]);
    for (const name of ["a/1", "twin/1", "tax/1"]) await home.do(`PUT ${name}`, { body: "same" });
    await home.do("POST _ring/access?folder=twin/&acl=private");
    const guest = await home.share("folder=a/&kind=read&private");
    const { sha256 = "", size = 0 } = home.stores[0]?.look("a/1") ?? {};
    const lines = pairs.split(", ").map((pair) => pair.split(" ")).flatMap(([from = "", name = ""]) => [
      { name, sha256, size, contentType: "text/plain" },
      { name: from, moved: true, more: '{"removes":1}' } as const,
    ]);
    await home.ask((client) => client.change(lines), { command: "m3xk2j9a0b", what: "move a/ b/", kind });
    assertEquals(await home.placeOf(guest), expected, JSON.stringify([pairs, kind]));
  }
});

testWithNet("the log has the kind that the page states, and ignores an invalid one", async () => {
  await using home = await Home.start(["a/1"]);
  const kind = { type: "move", from: "a/", to: "ä/" };
  await home.do("MOVE a/ %C3%A4/", { "ring-command-kind": encodeURIComponent(JSON.stringify(kind)) });
  await home.do("PUT b", { "ring-command-kind": "%7B%ff" });
  await home.do("PUT c", { "ring-command": "" });
  const { commands } = await home.json("GET _ring/log.json");
  const kinds = commands.map((command: { kind?: CommandKind }) => command.kind);
  assertEquals(kinds.slice(0, 3), [{ type: "program" }, undefined, kind]);
});

testWithNet("an undo takes a link back although a guest has added a file, and never after End", async () => {
  await using home = await Home.start(["a/1"]);
  const guest = await home.share("folder=a/&kind=album&private");
  const moved = await home.do("MOVE a/ b/");
  assertEquals((await home.send("PUT _ring/add/2", guest)).status, 201);
  const undone = await home.do(`POST _ring/undo?id=${moved.id}`);
  assertEquals([await home.placeOf(guest), (await home.send("GET b/2", guest)).status], ["a/", 403]);
  await home.do("POST _ring/unshare?name=Oma");
  const again = await home.do(`POST _ring/undo?id=${undone.id}`);
  assertEquals([await home.placeOf(guest), again.news], [undefined, ""]);
  // A later link of the same name has nothing of the earlier one.
  await home.do("PUT c/1");
  assertEquals(await home.placeOf(await home.share("folder=c/&kind=read")), "c/");
  assertEquals(await home.placeOf(guest), undefined);
});

testWithNet(
  "a link follows its folder back to a former name, and stays if the undo of an earlier move is refused",
  async () => {
    await using home = await Home.start(["a/1"]);
    const guest = await home.share("folder=a/&kind=read&private");
    const first = await home.do("MOVE a/ b/");
    await home.do("MOVE b/ c/");
    await home.do("MOVE c/ b/");
    assertEquals(await home.placeOf(guest), "b/");
    await home.do("MOVE b/ d/");
    await assertRejects(() => home.do(`POST _ring/undo?id=${first.id}`), Error, "undo the later move first");
    assertEquals(await home.placeOf(guest), "d/");
  },
);

testWithNet("a revert to a version from before a link ends it only if that is of another folder", async () => {
  for (const isOther of [false, true]) {
    await using home = await Home.start(isOther ? ["b/1", "a/1"] : ["b/1"]);
    const stamp = home.stores[0]?.look("b/1")?.stamp;
    await home.do("PUT b/1");
    for (const line of isOther ? ["MOVE b/ c/", "MOVE c/ b/", "DELETE b/"] : ["MOVE b/ a/"]) await home.do(line);
    const guest = await home.share("folder=a/&kind=read&private");
    await home.do("MOVE a/ b/");
    assertEquals(await home.placeOf(guest), "b/");
    await home.do(`POST _ring/restore?name=b/1&stamp=${stamp}`);
    assertEquals(await home.placeOf(guest), isOther ? undefined : "b/");
  }
});
