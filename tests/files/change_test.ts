/** `changeFiles()`: at one moment where that is possible, one by one where it is not. */
import { assertEquals } from "@std/assert";
import type { ChangeOptions, FileChange } from "../../lib/files/backend.ts";
import { findConflicts } from "../../lib/files/change.ts";
import { internalNames } from "../../lib/protocol/internal_files/names.ts";
import { MemoryStore } from "../../lib/storage/memory/memory_store.ts";
import { bytesOf, recordOf } from "../storage/sample.ts";
import { FakeBackend } from "../web/fake_backend.ts";

/** The line that stores the content of another file under a new name. */
function copyOf(backend: FakeBackend, name: string, content: string): FileChange {
  const { sha256, size, contentType } = backend.put(`from/${name}`, content);
  return { name, replaces: "", sha256, size, contentType };
}

/** The line that deletes a file. */
function deletionOf(backend: FakeBackend, name: string): FileChange {
  return { name, replaces: backend.put(name, name).stamp };
}

/** Changes files. Returns why some were refused, by their names. */
async function change(
  backend: FakeBackend,
  files: readonly FileChange[],
  options?: ChangeOptions,
): Promise<Readonly<Record<string, string | number>>> {
  const { refused } = await backend.changeFiles(files, options);
  return Object.fromEntries([...refused].map(([name, { status, error }]) => [name, error ?? status]));
}

function namesIn(backend: FakeBackend): string {
  return backend.store.scan({ limit: 100, tombstones: false }).map(({ name }) => name).filter((name) =>
    !name.startsWith("from/")
  ).join(" ");
}

/** Whether the ring can change many files at one moment. It cannot in a bucket. */
const ways = [[true, "at one moment"], [false, "one by one"]] as const;

for (const [isAtomic, way] of ways) {
  Deno.test(`a change ${way} leaves out what cannot be changed, and says why`, async () => {
    const backend = new FakeBackend();
    backend.hasBuckets = !isAtomic;
    const files = [
      copyOf(backend, "latest", "1"),
      copyOf(backend, "a.css", "2"),
      deletionOf(backend, "b"),
      deletionOf(backend, "c"),
    ];
    backend.put("latest/notes.txt", "other");
    backend.put("b", "other");
    const refused = await change(backend, files);
    assertEquals(refused["b"], "Somebody else has changed it in the meantime");
    assertEquals(Object.keys(refused).toSorted(), isAtomic ? ["b", "latest"] : ["b"]);
    const found = isAtomic ? "a.css b latest/notes.txt" : "a.css b latest latest/notes.txt";
    assertEquals(namesIn(backend), found);
  });
}

Deno.test("with `isWhole` nothing is changed if one file cannot be", async () => {
  const backend = new FakeBackend();
  const files = [copyOf(backend, "a", "1"), deletionOf(backend, "b")];
  backend.put("a", "other");
  const refused = await change(backend, files, { isWhole: true });
  assertEquals(refused, { a: "Somebody else has changed it in the meantime" });
  assertEquals(namesIn(backend), "a b");
});

Deno.test("one by one, passwords come first, then styles, pages and deletions", async () => {
  const backend = new FakeBackend();
  backend.hasBuckets = true;
  const files = [
    deletionOf(backend, "old.css"),
    deletionOf(backend, "folder"),
    copyOf(backend, "index.html", "1"),
    copyOf(backend, "folder/new.css", "2"),
    copyOf(backend, "folder/_headers", "3"),
  ];
  assertEquals(await change(backend, files), {});
  assertEquals(backend.asked.map(({ type, item }) => `${type} ${item}`), [
    "DELETE folder",
    "PUT folder/_headers",
    "PUT folder/new.css",
    "PUT index.html",
    "DELETE old.css",
  ]);
});

Deno.test("if the ring cannot store the styles, the pages and the old files stay", async () => {
  const backend = new FakeBackend();
  backend.hasBuckets = true;
  const files = [deletionOf(backend, "old.css"), copyOf(backend, "index.html", "1"), copyOf(backend, "new.css", "2")];
  backend.answer = { status: 507, error: "There is no room" };
  const refused = await change(backend, files);
  assertEquals(Object.keys(refused).toSorted(), ["index.html", "new.css", "old.css"]);
  assertEquals(backend.asked.length, 1);
});

Deno.test("an undo leaves out files whose folder is in a bucket now", async () => {
  const backend = new FakeBackend();
  const files = [copyOf(backend, "films/a", "1"), copyOf(backend, "b", "2")];
  Object.assign(backend, { folderOf: (name: string) => ({ hasRecords: !name.startsWith("films/") }) });
  const refused = await change(backend, files, { isInRing: true });
  assertEquals(refused, {
    "films/a":
      '"films/a" is in a bucket, and cannot change together with files of the ring: use a separate command for it',
  });
  assertEquals(namesIn(backend), "b");
});

const conflicts: [why: string, stored: string[], put: string[], deleted: string[], found: string[]][] = [
  ["a file cannot have the name of a folder", ["a/b"], ["a", "c"], [], ["a"]],
  ["of the same list, too", [], ["a", "a/b"], [], ["a", "a/b"]],
  ["a folder whose files are deleted ends", ["a/b"], ["a"], ["a/b"], []],
  ["a folder ends only with its last file", ["a/b", "a/c"], ["a"], ["a/b"], ["a"]],
  ["no file is below another one", ["a"], ["a/b"], [], ["a/b"]],
  ["a file that is deleted can become a folder", ["a"], ["a/b"], ["a"], []],
  ["names may differ in how accents are encoded", ["e\u0301/b"], ["\u00e9"], [], ["\u00e9"]],
  ["a folder that a program has created counts", [`${internalNames.markers}a`], ["a"], [], ["a"]],
  ["also inside a folder that has nothing else", [`${internalNames.markers}a/b`], ["a/b", "a/c", "d/b"], [], ["a/b"]],
  ["an inner folder counts", ["a/b/c"], ["a/b", "a/c"], [], ["a/b"]],
];

for (const [why, stored, put, deleted, found] of conflicts) {
  Deno.test(`findConflicts(): ${why}`, async () => {
    const store = new MemoryStore();
    const body = bytesOf(0);
    store.write(stored.map((name) => ({ record: recordOf(name, { body }), body })));
    const { sha256 } = recordOf("", { body });
    const files = [...put.map((name) => ({ name, sha256 })), ...deleted.map((name) => ({ name }))];
    assertEquals([...(await findConflicts(store, files)).keys()], found);
    store.close();
  });
}
