import { assertEquals } from "@std/assert";
import { FileVersions } from "../../../lib/server/driver/file_versions.ts";
import { recordOf } from "../../storage/sample.ts";
import { testWithNet } from "../../support/permission.ts";
import { Folder } from "../../features/webdav/folder.ts";

const fileOf = (name: string) => ({ name, isFile: true });

Deno.test("a change of some files leaves the others unchanged", () => {
  const versions = new FileVersions();
  const before = versions.current;
  versions.noteChange([fileOf("a"), fileOf("b")]);
  const since = (version: number) => ["a", "b", "c"].filter((name) => versions.hasChanged(name, version));
  assertEquals(since(before), ["a", "b"]);
  assertEquals(since(versions.current), []);
  versions.noteChange([fileOf("b")]);
  assertEquals(since(before), ["a", "b"]);
  assertEquals(since(versions.current - 1), ["b"]);
});

Deno.test("after a change without names any file may have changed", () => {
  const versions = new FileVersions();
  const before = versions.current;
  versions.noteChange();
  assertEquals(versions.hasChanged("a", before), true);
  assertEquals(versions.hasChanged("a", versions.current), false);
});

Deno.test("a written file is known until it is deleted, or until any file may have changed", () => {
  const versions = new FileVersions();
  assertEquals(versions.isKnownFile("a"), false);
  versions.noteChange([fileOf("a")]);
  assertEquals(versions.isKnownFile("a"), true);
  versions.noteChange([{ name: "a", isFile: false }]);
  assertEquals(versions.isKnownFile("a"), false);
  versions.noteChange([fileOf("a")]);
  versions.noteChange();
  assertEquals(versions.isKnownFile("a"), false);
});

Deno.test("a record is read again only after its file may have changed", () => {
  const versions = new FileVersions();
  const read: string[] = [];
  const recall = (name: string) => versions.recall(name, () => void read.push(name));
  for (const name of ["a", "b", "a", "b"]) recall(name);
  versions.noteChange([fileOf("b")]);
  for (const name of ["a", "b", "b"]) recall(name);
  assertEquals(read, ["a", "b", "b"]);
  versions.noteChange();
  for (const name of ["a", "a"]) recall(name);
  assertEquals(read, ["a", "b", "b", "a"]);
});

Deno.test("a record that was read is replaced by the one that is stored, and others are not kept", () => {
  const versions = new FileVersions();
  versions.recall("a", () => undefined);
  const body = new Uint8Array(1);
  const [a, b] = [recordOf("a", { body }), recordOf("b", { body })];
  versions.noteChange([fileOf("a"), fileOf("b")]);
  for (const record of [a, b]) versions.refresh(record);
  assertEquals(["a", "b"].map((name) => versions.recall(name, () => undefined)), [a, undefined]);
  versions.noteChange([fileOf("a")]);
  assertEquals(versions.recall("a", () => undefined), undefined);
});

Deno.test("the records of a change of many files outlast those of single requests", () => {
  const versions = new FileVersions();
  const names = Array.from({ length: 3000 }, (_, index) => `${index}`);
  let reads = 0;
  const look = () => void reads++;
  for (const name of names) versions.recallListed(name, look);
  for (const name of names) versions.recall(`other ${name}`, look);
  for (const name of names) versions.recall(name, look);
  assertEquals(reads, 6000);
  versions.noteChange([fileOf("0")]);
  versions.recallListed("0", look);
  versions.recall("other 0", look);
  assertEquals(reads, 6002);
});

Deno.test("no change is missed when there are too many to remember", () => {
  const versions = new FileVersions();
  const before = versions.current;
  for (let i = 0; i < 10_000; i++) versions.noteChange([fileOf(`${i}`)]);
  for (let i = 0; i < 10_000; i += 99) assertEquals(versions.hasChanged(`${i}`, before), true);
  assertEquals(versions.hasChanged("9999", versions.current), false);
});

testWithNet("a file is new at once under each form of its name, at every server", async () => {
  await using folder = await Folder.open();
  const [composed, decomposed] = ["%C3%A9.txt", "e%CC%81.txt"];
  for (const body of ["1", "2", "3"]) {
    await folder.ask("PUT", composed, { body });
    // A server keeps a file from the second time on.
    for (let i = 0; i < 3; i++) {
      assertEquals(await folder.get(composed), body);
      assertEquals(await folder.get(decomposed), body);
      assertEquals((await folder.ask("GET", decomposed)).text, body);
    }
  }
});

Deno.test("listed records are not read again, unless a file has changed during the list or since", () => {
  const versions = new FileVersions();
  const [a, b] = [recordOf("a", { body: new Uint8Array() }), recordOf("b", { body: new Uint8Array() })];
  const recall = (name: string) => versions.recall(name, () => undefined);
  const listedAt = versions.current;
  versions.rememberListed([a], listedAt);
  assertEquals(recall("a"), a);
  versions.noteChange([fileOf("a"), fileOf("b")]);
  versions.rememberListed([b], listedAt);
  assertEquals([recall("a"), recall("b")], [undefined, undefined]);
});
