import { assert, assertEquals } from "@std/assert";
import { BucketTags } from "../../../lib/sync/folder/bucket_tags.ts";
import { testInDirectory } from "../../storage/in_directory.ts";

testInDirectory("BucketTags: later commands know a tag, and other users do not", (cache) => {
  new BucketTags(cache).noteTag("hash", "tag");
  const tags = new BucketTags(cache);
  assertEquals(["hash", "tag", "other"].map((tag) => tags.hasTag("hash", tag)), [true, true, false]);
  assertEquals(Deno.statSync(`${cache}/ring`).mode, 0o40700);
  assertEquals(Deno.statSync(`${cache}/ring/known-files`).mode, 0o100600);
});

testInDirectory("BucketTags: a cache that cannot be written knows nothing", (folder) => {
  Deno.writeTextFileSync(`${folder}/file`, "");
  for (const cache of [`${folder}/file`, ""]) {
    new BucketTags(cache).noteTag("hash", "tag");
    assertEquals(new BucketTags(cache).hasTag("hash", "tag"), false, cache);
  }
});

testInDirectory("BucketTags: a cache that has grown too large loses its older half", (cache) => {
  const path = `${cache}/ring/known-files`;
  const others = `${"x".repeat(99)}\n`.repeat(170_000);
  Deno.mkdirSync(`${cache}/ring`);
  Deno.writeTextFileSync(path, `${others}hash tag\n`);
  assert(new BucketTags(cache).hasTag("hash", "tag"));
  assert(Deno.statSync(path).size < others.length / 2 + 1000);
});
