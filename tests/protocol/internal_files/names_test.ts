import { assertEquals } from "@std/assert";
import { internalNames, kindOf, placeOf, type Subject, subjectOf } from "../../../lib/protocol/internal_files/names.ts";

const id = "0".repeat(29);
const subjects: readonly (readonly [string, Subject])[] = [
  ["a/b.txt", { type: "file", name: "a/b.txt" }],
  ["_ring/folders/a/b", { type: "path", name: "a/b" }],
  ["_ring/properties/a/b.txt", { type: "path", name: "a/b.txt" }],
  ["_ring/locks/a", { type: "path", name: "a" }],
  ["_ring/keys/docs/612f2f62", { type: "object", name: "docs/a//b" }],
  ["_ring/keys/_ring/ann", { type: "ring", name: "" }],
  ["_ring/keys/_ring/mounts/films", { type: "ring", name: "" }],
  [`_ring/uploads/docs/${id}`, { type: "bucket", name: "docs/" }],
  [`_ring/parts/${id}/00001`, { type: "upload", name: "" }],
  ["_ring/parts/", { type: "ring", name: "" }],
  ["_ring/purged/a", { type: "ring", name: "" }],
  ["_ring/of-a-later-version/a", { type: "ring", name: "" }],
];

for (const [name, subject] of subjects) {
  Deno.test(`${name} is about ${subject.name || `the ${subject.type}`}`, () => {
    assertEquals(subjectOf(name), subject);
  });
}

Deno.test("a copy of a folder gets its properties and its marker, but not its locks", () => {
  const isCopied = (name: string) => kindOf(name) && kindOf(name)?.isCopied === true;
  assertEquals(["folders", "properties", "locks"].map((folder) => isCopied(`_ring/${folder}/a`)), [...[
    true,
    true,
    false,
  ]]);
});

Deno.test("clients cannot put files of a kind that only later versions know", () => {
  const isReserved = (name: string) => kindOf(name)?.isReserved === true;
  assertEquals(["a", "_ring/locks/a", "_ring/later/a"].map(isReserved), [false, false, true]);
});

Deno.test("the marker of a folder has the place of the folder, and other own files have none", () => {
  const names = ["a/b", "_ring/folders/a/b", "_ring/locks/a/b", "_ring/of-a-later-version/a"];
  assertEquals(names.map(placeOf), ["a/b", "a/b/", undefined, undefined]);
});

Deno.test("the names that released servers have stored stay the same", () => {
  const notices = "names/ links/ link-times/ private/ logins/ used-codes/ logouts/ separate-page deploys.json " +
    "mirrors.json told.json";
  const others = "folders/ properties/ locks/ keys/ keys/_ring/ keys/_ring/mounts/ uploads/ parts/ parts/open/ " +
    "parts/bytes/ parts/done/ certificates/ purged/ beside/";
  const stored = [...notices.split(" ").map((name) => `notices/${name}`), ...others.split(" ")];
  assertEquals(stored.filter((name) => !Object.values(internalNames).includes(`_ring/${name}`)), []);
});
