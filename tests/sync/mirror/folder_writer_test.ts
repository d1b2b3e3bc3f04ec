import { assertEquals } from "@std/assert";
import { systemClock } from "../../../lib/sync/clock.ts";
import {
  FolderWriter,
  makeOwnFolder,
  prepareDisk,
} from "../../../lib/sync/mirror/folder_writer.ts";
import { LocalTree } from "../../../lib/sync/mirror/local_tree.ts";
import { needs } from "../../permission.ts";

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
