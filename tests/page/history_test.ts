/// <reference lib="dom" />
/** The history in words. */
import { assertEquals } from "@std/assert";
import { authorOf } from "../../lib/page/history/authors.ts";
import { describeChanges, describeCommands } from "../../lib/page/history/history.ts";
import { sittingsOf, sumUp } from "../../lib/page/history/sittings.ts";

type Command = Parameters<typeof describeCommands>[0][number];
type Change = Parameters<typeof describeChanges>[0][number];

/** A command, the `index`th before now. */
function command(index: number, change: Partial<Command>): Command {
  return {
    id: `${index}`.padStart(10, "0"),
    by: "10.0.0.7",
    from: change.until ?? new Date(-index).toISOString(),
    until: new Date(-index).toISOString(),
    put: 0,
    deleted: 0,
    names: [],
    ...change,
  };
}

Deno.test("describeCommands() says what was put and deleted, and where", () => {
  const commands = [
    command(0, { put: 1, names: ["a.css"] }),
    command(1, { deleted: 31, names: ["photos/1.jpg", "photos/old/2.jpg"], folder: "photos/" }),
    command(2, { put: 2, deleted: 1, names: ["a", "b/c", "d"] }),
    command(3, { put: 300, pictures: 300, names: ["trip/day1/1.jpg"], folder: "trip/" }),
    command(4, { put: 300, pictures: 299, names: ["trip/1.jpg"] }),
    command(5, { put: 2, folder: "trip/", what: "restore trip/ --deleted" }),
    command(6, { put: 1, names: ["a.css"], what: "restored a.css from backup" }),
    command(7, { put: 1, names: ["a.css"], what: "undo 0000000099" }),
  ];
  assertEquals(describeCommands(commands, true).map(({ text }) => text), [
    "added a.css",
    "deleted 31 files in photos/",
    "added 2 files and deleted 1 file",
    "added 300 photos to trip/",
    "added 300 files",
    "restored 2 files in trip/",
    "restored a.css",
    "undid a change: restored a.css",
  ]);
});

Deno.test("describeCommands() tells edits from new files, and names empty folders", () => {
  const commands = [
    { put: 1, replaced: 1, names: ["a.txt"] },
    { put: 3, replaced: 2, folder: "docs/" },
    { madeFolders: ["a/"] },
    { removedFolders: ["a/", "b/"] },
    { madeFolders: ["b/"], removedFolders: ["a/"], what: "rename a/ to b/" },
  ].map((change, index) => command(index, change));
  const deeds = describeCommands(commands, true);
  assertEquals(deeds.map(({ text }) => text), [
    "changed a.txt",
    "added 1 file and changed 2 files in docs/",
    "made the folder a/",
    "deleted the folders a/, b/",
    "moved the folder a/ to b/",
  ]);
  assertEquals([deeds, deeds.slice(2)].flatMap(sittingsOf).map((sitting) => sumUp(sitting).text), [
    "added 1 file and changed 3 files",
    "made the folder a/",
  ]);
});

Deno.test("describeCommands() calls a move a move, also with spaces in its names", () => {
  const texts = ["rename trip/ to Our trip/", "move trip/ Our trip/", "move trip Our trip", "move …"].map((what) =>
    describeCommands([command(0, { put: 2, deleted: 2, names: ["Our trip/a"], what })], true)[0]?.text
  );
  const whole = "moved trip/ to Our trip/";
  assertEquals(texts, [whole, whole, "moved trip to Our trip", "moved 2 files"]);
});

Deno.test("describeCommands() calls no moved file added or deleted", () => {
  const commands = [
    { put: 1, deleted: 1, moved: 1, move: { from: "a", to: "b/a", files: 1 } },
    { put: 24, deleted: 24, moved: 24, move: { from: "a/", to: "", files: 24 } },
    { put: 3, deleted: 3, moved: 3, move: { from: "a/", to: "b/", files: 2 } },
    { put: 5, deleted: 4, moved: 3 },
  ].map((change, index) => command(index, { ...change, by: "laptop" }));
  assertEquals(describeCommands(commands, true).map(({ by, text }) => `${by} ${text}`), [
    "laptop moved a to b/a",
    "laptop moved 24 files from a/ to /",
    "laptop moved 3 files",
    "laptop added 2 files, moved 3 files and deleted 1 file",
  ]);
});

Deno.test("a sitting has the changes of one person up to a pause of half an hour, and sums up those in effect", () => {
  const minute = 60_000;
  const save = { by: "Tom", put: 1, names: ["a.txt"] };
  const mistake = command(4 * minute, { by: "Anna", deleted: 9 });
  const commands = [
    command(0, { by: "Anna", put: 2, pictures: 2, folder: "trip/day 1/" }),
    command(minute, save),
    command(2 * minute, { by: "Anna", put: 9, what: `undo ${mistake.id}` }),
    command(3 * minute, save),
    mistake,
    command(34 * minute, { by: "Anna", put: 3, pictures: 3, folder: "trip/day 2/" }),
    command(65 * minute, { by: "Anna", deleted: 2 }),
  ];
  const sittings = sittingsOf(describeCommands(commands, true));
  assertEquals(sittings.map((sitting) => [sitting.length, sumUp(sitting).by, sumUp(sitting).text]), [
    [4, "Anna", "added 5 photos to trip/"],
    [2, "Tom", "added a.txt"],
    [1, "Anna", "deleted 2 files"],
  ]);
});

Deno.test("authorOf() says You only for this login, its computer and its key", () => {
  const attic = { id: "a", incarnation: 1, status: "alive", position: "0", name: "attic" } as const;
  const members = [{ ...attic, address: "10.0.0.1:4043" }];
  const client = "10.0.0.7";
  const all = [
    { by: client, login: "mine" },
    { by: client, computer: "laptop" },
    { by: client, login: "other" },
    { by: client, login: "third", computer: "desk" },
    { by: "10.0.0.1" },
    { by: "Anna" },
  ];
  const authors = (status: Parameters<typeof authorOf>[1]["status"], hasSecret = true) =>
    all.map((author) => authorOf(author, { status, members, hasSecret }));
  assertEquals(authors({ client, login: "mine", computer: "laptop" }), ["You", "You", client, "desk", "attic", "Anna"]);
  assertEquals(authors({ client, login: "mine" }), ["You", "laptop", client, "desk", "attic", "Anna"]);
  assertEquals(authors({ client, user: "Anna" }), [client, "laptop", client, "desk", "attic", "You"]);
  assertEquals(authors({ client }, false), ["You", "You", "You", "You", "attic", "Anna"]);
});

Deno.test("describeCommands() offers Undo, except for undone commands and purges", () => {
  const done = { deleted: 1, names: ["a"] };
  const [undoOfUndo, undo, deletion, purge, unnamed, other] = [
    command(0, { ...done, what: "undo 0000000001" }),
    command(1, { put: 1, names: ["a"], what: "undo 0000000002" }),
    command(2, done),
    command(3, { ...done, what: "purge a" }),
    command(4, { ...done, id: "" }),
    command(5, done),
  ];
  const undoable = (commands: readonly Command[]) =>
    describeCommands(commands, true).map(({ undo }) => undo !== undefined);
  assertEquals(undoable([undo, deletion, purge, unnamed, other]), [true, false, false, false, true]);
  // The deletion is in effect again.
  assertEquals(undoable([undoOfUndo, undo, deletion]), [true, false, true]);
  assertEquals(describeCommands([other], false)[0]?.undo, undefined);
});

Deno.test("describeChanges() names a forgotten hidden server by its address in its own network", () => {
  const change: Change = { at: 0, id: "1", address: "192.168.1.10.c2f54653.hidden:4043", status: "dead" };
  assertEquals(describeChanges([change], new Map()).map(({ text }) => text), ["192.168.1.10:4043 stopped answering"]);
});

Deno.test("describeChanges() groups servers that have changed at the same time", () => {
  const change = (at: number, id: string, status: Change["status"]): Change => ({
    at,
    id,
    address: `10.0.0.${id}:4043`,
    status,
  });
  const names = new Map([["1", "10.0.0.1"], ["2", "10.0.0.2"]]);
  const minute = 60_000;
  const changes = [...[change(0, "1", "dead"), change(9, "2", "dead"), change(minute, "1", "joining")], ...[
    { ...change(minute + 5, "1", "alive"), isWithoutOthers: true } as const,
    change(9 * minute, "3", "joining"),
  ]];
  assertEquals(describeChanges(changes, names).map(({ text }) => text), [...[
    "2 servers stopped answering",
    "10.0.0.1 came back",
    "10.0.0.1 is ready",
  ], "10.0.0.3:4043 joined"]);
  assertEquals(describeChanges([change(0, "1", "alive")], names).map(({ text }) => text), ["10.0.0.1 caught up"]);
  const restarts = [change(0, "1", "joining"), change(5, "2", "joining"), change(9, "1", "joining")];
  assertEquals(describeChanges(restarts, names).map(({ text, more }) => `${text}: ${more}`), [
    "2 servers joined: 10.0.0.1, 10.0.0.2",
  ]);
});
