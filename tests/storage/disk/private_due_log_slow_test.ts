/** The file in which a server saves the due records of private files. */
import { assert, assertEquals } from "@std/assert";
import { PrivateDueLog } from "../../../lib/storage/disk/private_due_log.ts";
import { idOf, recordOf } from "../../ring/sample.ts";
import { replaceMethod } from "../../server/double.ts";
import { needs } from "../../support/permission.ts";

const marks = { holders: [idOf("B")], named: [idOf("B")], incarnation: 1 };

function testWithLog(name: string, body: (log: PrivateDueLog, directory: string) => void): void {
  Deno.test(name, needs("read", "write"), () => {
    using stack = new DisposableStack();
    const directory = stack.adopt(Deno.makeTempDirSync(), (path) => Deno.removeSync(path, { recursive: true }));
    body(new PrivateDueLog(directory), directory);
  });
}

function entriesOf(...names: string[]) {
  return names.map((name) => ({ name, confirmed: recordOf(name, name) }));
}

/** The names that the next run finds, and whether they are marked as all. */
function loaded(directory: string): string {
  const { entries = [], named = [] } = new PrivateDueLog(directory).load() ?? {};
  return [...entries.map(({ name }) => name), ...named.length > 0 ? ["(all)"] : []].join(" ");
}

function withFullDisk(): Disposable {
  return replaceMethod(Deno.FsFile.prototype, "writeSync", () => () => {
    throw Object.assign(new Error("No space left on device"), { code: "ENOSPC" });
  });
}

testWithLog("the log has the last entry of each name, and is gone with the last record", (log, directory) => {
  log.write({ ...marks, entries: entriesOf("a", "b") });
  log.write({ ...marks, entries: [{ name: "a" }, ...entriesOf("c")] });
  assertEquals(loaded(directory), "b c (all)");
  log.write({ ...marks, entries: entriesOf("c"), areAll: true });
  assertEquals(loaded(directory), "c (all)");
  using _ = withFullDisk();
  log.write({ ...marks, entries: [], areAll: true });
  assertEquals([...Deno.readDirSync(directory)], []);
});

testWithLog("a log without space keeps its records, and loses its mark until it is rewritten", (log, directory) => {
  log.write({ ...marks, entries: entriesOf("a") });
  {
    using _ = withFullDisk();
    log.write({ ...marks, entries: entriesOf("b") });
    log.write({ ...marks, entries: entriesOf("a", "b"), areAll: true });
  }
  log.write({ ...marks, entries: entriesOf("c") });
  assertEquals([log.isBroken, loaded(directory)], [true, "a"]);
  log.write({ ...marks, entries: entriesOf("a", "b", "c"), areAll: true });
  assertEquals([log.isBroken, loaded(directory)], [false, "a b c (all)"]);
});

testWithLog("a power cut at any byte of a long write leaves no mark on a part of its records", (log, directory) => {
  log.write({ ...marks, entries: entriesOf("a") });
  const path = `${directory}/due.private`;
  const start = Deno.statSync(path).size;
  log.write({ ...marks, entries: Array.from({ length: 501 }, () => entriesOf("b")).flat() });
  const bytes = Deno.readFileSync(path);
  for (let end = start + 1; end < bytes.length; end += end < bytes.length - 400 ? 97 : 1) {
    Deno.writeFileSync(path, bytes.subarray(0, end));
    assert(["a", "a b"].includes(loaded(directory)), `at ${end}`);
  }
});
