import { assertEquals, assertThrows } from "@std/assert";
import { systemClock } from "../../../../lib/runtime/clock.ts";
import { FolderWriter, makeOwnFolder, prepareDisk } from "../../../../lib/features/mirror/act/folder_writer.ts";
import { LocalTree } from "../../../../lib/features/mirror/notice/local_tree.ts";
import { replaceMethod } from "../../../server/double.ts";
import { needs } from "../../../support/permission.ts";
import { TempDirectory } from "../../../support/temp_directory.ts";
import { asideTexts } from "../folder_texts.ts";

Deno.test({
  name: "a file counts as placed, even if a program deletes it at once",
  ...needs("read", "write"),
  fn: () => {
    const root = Deno.makeTempDirSync({ prefix: "ring-writer-" });
    const { renameSync } = Deno;
    try {
      makeOwnFolder(root);
      const writer = new FolderWriter(new LocalTree(root, prepareDisk(root)), systemClock);
      const path = writer.newTemporaryPath();
      Deno.writeTextFileSync(path, "abc");
      Deno.renameSync = (from, to) => {
        renameSync(from, to);
        Deno.removeSync(to);
      };
      const record = { name: "a", stamp: "1", sha256: "", size: 3, contentType: "" };
      assertEquals(writer.place(record, { name: "a", path, replaces: undefined })?.size, 3);
    } finally {
      Deno.renameSync = renameSync;
      Deno.removeSync(root, { recursive: true });
    }
  },
});

Deno.test("a file that cannot be replaced stays, and is not set aside", needs("read", "write"), () => {
  using directory = new TempDirectory();
  const root = directory.path;
  makeOwnFolder(root);
  const tree = new LocalTree(root, prepareDisk(root));
  const writer = new FolderWriter(tree, systemClock);
  const path = writer.newTemporaryPath();
  Deno.writeTextFileSync(path, "new");
  Deno.writeTextFileSync(`${root}/a`, "old");
  const record = { name: "a", stamp: "1", sha256: "", size: 3, contentType: "" };
  const facts = tree.findFacts("a");
  using _ = replaceMethod(Deno, "renameSync", (rename) => (from, to) => {
    if (from === path) throw new Deno.errors.PermissionDenied();
    rename(from, to);
  });
  assertThrows(() => writer.place(record, { name: "a", path, replaces: facts && { facts, keptIn: "nowhere" } }));
  assertEquals([Deno.readTextFileSync(`${root}/a`), asideTexts(root), writer.aside.takeLines("")], ["old", [], []]);
});

Deno.test("a file is closed by a folder above it, but not by the mirrored folder", needs("read", "write"), () => {
  using directory = new TempDirectory();
  const root = directory.path;
  Deno.chmodSync(root, 0o700);
  for (const [folder, mode] of [["open", 0o755], ["closed", 0o700]] as const) {
    Deno.mkdirSync(`${root}/${folder}`, { mode });
    Deno.mkdirSync(`${root}/${folder}/in`);
    Deno.writeTextFileSync(`${root}/${folder}/in/a`, "");
  }
  const tree = new LocalTree(root, { ignoresCase: false, keepsModes: true });
  tree.look("");
  assertEquals(["open/in/a", "closed/in/a"].map((name) => tree.findFile(name)?.closedInode !== ""), [false, true]);
});
