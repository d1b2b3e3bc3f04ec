import { assertEquals } from "@std/assert";
import { nameError } from "../../../lib/protocol/records/name.ts";
import { keyOfName, nameOfKey, objectToIndex } from "../../../lib/protocol/records/object_key.ts";
import fc from "../../support/property.ts";
import { anyText } from "../any_text.ts";

/** Texts with many special characters. */
const texts = fc.array(
  fc.oneof(
    fc.constantFrom(..."/./\\‛‛␀␟␡＼／．ab89F", "\0", "\x1f", "\x7f", "\x80", "\x9f", "u\u0308", "é"),
    anyText({ maxLength: 3 }),
  ),
  { minLength: 1, maxLength: 12 },
).map((parts) => parts.join("")).filter((text) => text.length > 0);

Deno.test("each key has a valid name, and the name gives the key back", () => {
  fc.assert(fc.property(texts, (key) => {
    const name = nameOfKey(key);
    assertEquals(nameError(name), undefined, JSON.stringify(key));
    assertEquals(keyOfName(name), key);
  }));
});

Deno.test("each valid name has a key, and the key gives the name back", () => {
  fc.assert(fc.property(texts.filter((text) => nameError(text) === undefined), (name) => {
    assertEquals(nameOfKey(keyOfName(name)), name);
  }));
});

Deno.test("the composed name of a key is the name of the composed key", () => {
  fc.assert(fc.property(texts, (key) => {
    assertEquals(nameOfKey(key).normalize(), nameOfKey(key.normalize()));
  }));
});

for (
  const [key, name] of [
    ["2026/a.txt", "2026/a.txt"],
    ["2026//b.txt", "2026/／/b.txt"],
    ["/a", "／/a"],
    ["dir/", "dir/／"],
    ["../.", "．．/．"],
    ["a\\b", "a＼b"],
    ["a＼b", "a‛＼b"],
    ["a\0\x7f\x85", "a␀␡‛85"],
    ["／", "‛／"],
    // These have no other meaning.
    ["a／b", "a／b"],
    ["‛quoted’ …", "‛quoted’ …"],
    [".a/a..", ".a/a.."],
  ] as const
) {
  Deno.test(`the object ${JSON.stringify(key)} is the file ${name}`, () => {
    assertEquals(nameOfKey(key), name);
    assertEquals(keyOfName(name), key);
  });
}

for (
  const [file, key] of [
    [{ name: "data/a.txt" }, undefined],
    [{ name: "a＼b" }, undefined],
    [{ name: "data/a/／/b" }, "a//b"],
    [{ name: "data/é", more: JSON.stringify({ key: "e\u0301" }) }, "e\u0301"],
    // It was moved.
    [{ name: "data/è", more: JSON.stringify({ key: "e\u0301" }) }, undefined],
    [{ name: "data/é", more: JSON.stringify({ meta: { key: "e\u0301" } }) }, undefined],
    [{ name: "_ring/folders/data/a" }, "a/"],
    [{ name: "_ring/folders/data" }, undefined],
    [{ name: "_ring/locks/data/a＼b" }, undefined],
  ] as const
) {
  Deno.test(`S3 finds ${JSON.stringify(file)} ${key === undefined ? "by its name" : `as ${JSON.stringify(key)}`}`, () => {
    assertEquals(objectToIndex(file), key === undefined ? undefined : { bucket: "data", key });
  });
}
