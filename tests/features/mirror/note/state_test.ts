import { assertEquals } from "@std/assert";
import { openSqlite } from "../../../../lib/runtime/system/sqlite.ts";
import { MirrorState } from "../../../../lib/features/mirror/note/state.ts";
import { testInDirectory } from "../../../storage/in_directory.ts";

const facts = { size: 1, modified: 2, changed: 3 };
const file = { sha256: "x", stamp: "1", facts, isExecutable: true, isOwn: true };

testInDirectory("the state lists the same files before and after it is saved", (directory) => {
  const state = new MirrorState(`${directory}/mirror.db`);
  const many = Array.from({ length: 2500 }, (_, index) => `a/${index}`);
  for (const name of [...many, "a.txt", "a0", "b/gone", "b/forgotten"]) state.noteFile(name, file);
  state.save();
  state.noteDeleted("b/gone", "2");
  state.forget("b/forgotten");
  state.noteFile("a/new", file);
  state.noteFile("a/7", file);
  state.noteFact("digest", "old");
  for (const _ of ["unsaved", "saved"]) {
    assertEquals([...state.names("a")].sort(), [...many, "a/new"].sort());
    assertEquals([state.fileCount, [...state.names()].length], [2503, 2503]);
    assertEquals([state.hasFolder("b"), state.find("b/gone")], [false, { stamp: "2" }]);
    assertEquals(state.findFile("a/new"), file);
    state.save();
  }
  assertEquals(state.fact("digest"), "");
  state.close();
});

testInDirectory("a state that is saved in parts lists all files, and saves the inodes last", (directory) => {
  const state = new MirrorState(`${directory}/mirror.db`);
  state.noteInode("a", "7");
  for (const name of ["a/1", "a/2", "a/3"]) state.noteFile(name, file);
  state.save({ namesMax: 2 });
  assertEquals([state.hasUnsaved, [...state.names("a")].sort()], [true, ["a/1", "a/2", "a/3"]]);
  state.close();
  const next = new MirrorState(`${directory}/mirror.db`);
  assertEquals([[...next.names("a")], next.inodesOf("a")], [["a/1", "a/2"], []]);
  next.close();
});

testInDirectory("a state from before executable bits keeps its files", (directory) => {
  const path = `${directory}/mirror.db`;
  const old = openSqlite(path);
  old.exec(`
    CREATE TABLE files (
      name TEXT PRIMARY KEY, sha256 TEXT, stamp TEXT, size INTEGER, modified INTEGER, changed INTEGER
    ) WITHOUT ROWID;
    INSERT INTO files VALUES ('a', 'x', '1', 1, 2, 3);`);
  old.close();
  const state = new MirrorState(path);
  assertEquals(state.findFile("a"), { ...file, isExecutable: false, isOwn: false });
  state.close();
});

testInDirectory("a state with its private folders by their inodes keeps them", (directory) => {
  const path = `${directory}/mirror.db`;
  const old = new MirrorState(path);
  old.noteFact("privateFolders", JSON.stringify({ 17: "diary", 4: 'a/"b"' }));
  old.close();
  for (let start = 0; start < 2; start++) {
    const state = new MirrorState(path);
    assertEquals(JSON.parse(state.fact("privateFolders")), ['a/"b"', "diary"]);
    state.close();
  }
});
