/** The files in which a server saves its due records on a full disk. */
import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import type { DueEntry } from "../../../lib/ring/repair/due_set.ts";
import { stampZero } from "../../../lib/ring/stamp.ts";
import { DueSpace, logBytes } from "../../../lib/storage/disk/due_space.ts";
import { idOf, memberOf, recordOf, sha256 } from "../../ring/sample.ts";
import { replaceMethod } from "../../server/double.ts";
import { needs } from "../../support/permission.ts";

function testWithSpace(name: string, body: (space: DueSpace, directory: string) => void): void {
  Deno.test(name, needs("read", "write"), () => {
    using stack = new DisposableStack();
    const directory = stack.adopt(Deno.makeTempDirSync(), (path) => Deno.removeSync(path, { recursive: true }));
    body(new DueSpace(directory), directory);
  });
}

function entryOf(name: string): DueEntry {
  return { name, confirmed: recordOf(name, name) };
}

/** Entries whose names cannot be compressed, and that take more than so many bytes. */
function entriesOver(bytes: number): DueEntry[] {
  const nameOf = (index: number) => Array.from({ length: 14 }, (_, part) => sha256(`${index} ${part}`)).join("/");
  return Array.from({ length: Math.ceil(bytes / (14 * 32)) }, (_, index) => entryOf(`www/${nameOf(index)}`));
}

function save(space: DueSpace, ...entries: DueEntry[]): void {
  const members = [memberOf("A"), memberOf("B")];
  space.save({ incarnation: 1, members, stampCeiling: stampZero, due: { entries, omittedAt: [] } }, idOf("A"));
}

function loadedNames(directory: string): readonly string[] | undefined {
  return new DueSpace(directory).load()?.entries.map(({ name }) => name);
}

/** No file can grow until the result is disposed of. */
function withFullDisk(): Disposable {
  return replaceMethod(Deno.FsFile.prototype, "writeSync", (write) =>
    function (this: Deno.FsFile, bytes) {
      const room = this.statSync().size - this.seekSync(0, Deno.SeekMode.Current);
      if (room <= 0) throw Object.assign(new Error("No space left on device"), { code: "ENOSPC" });
      return write.call(this, bytes.subarray(0, room));
    });
}

testWithSpace("a ring without a site folder gets no files", (space, directory) => {
  save(space);
  assertEquals([[...Deno.readDirSync(directory)], space.load(), space.isUnsaved], [[], undefined, false]);
});

testWithSpace("records and bodies are saved on a full disk, and can end there", (space, directory) => {
  assert(space.allocate());
  using _ = withFullDisk();
  save(space, entryOf("www/a"), entryOf("www/b"));
  save(space, { name: "www/a" }, entryOf("www/c"));
  space.addBody(Buffer.from("body"));
  const next = new DueSpace(directory);
  assertEquals(next.load(), { entries: [entryOf("www/b"), entryOf("www/c")], omittedAt: [] });
  assertEquals([next.loadBodies().map((body) => Buffer.from(body).toString()), space.isUnsaved], [["body"], false]);
  save(next, { name: "www/b" }, { name: "www/c" });
  assertEquals(loadedNames(directory), undefined);
});

testWithSpace("a crash at any byte of a save leaves the state before it, or after it", (space, directory) => {
  space.allocate();
  save(space, entryOf("www/a"));
  const paths = ["due.0", "due.1"].map((name) => `${directory}/${name}`);
  const readStarts = () => paths.map((path) => Deno.readFileSync(path).subarray(0, 600));
  // The first one is appended, and the second one begins a new log.
  for (const changes of [[entryOf("www/b")], [{ name: "www/a" }, { name: "www/b" }]]) {
    const [before, namesBefore] = [readStarts(), loadedNames(directory)];
    save(space, ...changes);
    const [after, namesAfter] = [readStarts(), loadedNames(directory)];
    for (let done = 0; done <= 600; done += 5) {
      for (const [index, path] of paths.entries()) {
        Deno.writeFileSync(path, Buffer.concat([after[index]!.subarray(0, done), before[index]!.subarray(done)]));
      }
      assert([namesBefore, namesAfter].map(String).includes(String(loadedNames(directory))), `${done}`);
    }
  }
});

testWithSpace(
  "too many records for a full disk leave the permissions, and the mark of an omission",
  (space, directory) => {
    space.allocate();
    const entries = [entryOf("www/_headers"), ...entriesOver(logBytes)];
    {
      using _ = withFullDisk();
      save(space, ...entries);
      assertEquals(new DueSpace(directory).load(), { entries: [entryOf("www/_headers")], omittedAt: [idOf("B")] });
      assertEquals(space.isUnsaved, true);
    }
    assert(space.allocate());
    const { entries: loaded, omittedAt } = new DueSpace(directory).load() ?? {};
    assertEquals([loaded?.length, omittedAt, space.isUnsaved], [entries.length, [], false]);
  },
);

testWithSpace("a disk that was full from the start saves nothing, and closes nothing", (space, directory) => {
  {
    using _ = withFullDisk();
    assertEquals(space.allocate(), false);
    save(space, entryOf("www/a"));
    assertEquals([space.isUnsaved, loadedNames(directory)], [true, undefined]);
  }
  assertEquals([space.allocate(), loadedNames(directory)], [true, ["www/a"]]);
});

testWithSpace("a body that is not kept any more is erased", (space, directory) => {
  space.allocate();
  for (const text of ["kept", "a purged secret"]) space.addBody(Buffer.from(text));
  space.replaceBodies([Buffer.from("kept")]);
  assertEquals(Buffer.from(Deno.readFileSync(`${directory}/due.bodies`)).includes("secret"), false);
  assertEquals(new DueSpace(directory).loadBodies().length, 1);
});
