import { assert, assertEquals } from "@std/assert";
import { BucketTags } from "../../../lib/sync/folder/bucket_tags.ts";
import { needs } from "../../permission.ts";

function testCache(name: string, test: (cache: string) => void): void {
  Deno.test(`BucketTags: ${name}`, needs("read", "write"), () => {
    const cache = Deno.makeTempDirSync({ prefix: "ring-known-" });
    try {
      test(cache);
    } finally {
      Deno.removeSync(cache, { recursive: true });
    }
  });
}

testCache("later commands know a tag, and other users do not", (cache) => {
  new BucketTags(cache).noteTag("hash", "tag");
  const tags = new BucketTags(cache);
  assertEquals(["hash", "tag", "other"].map((tag) => tags.hasTag("hash", tag)), [
    true,
    true,
    false,
  ]);
  assertEquals(Deno.statSync(`${cache}/ring`).mode, 0o40700);
  assertEquals(Deno.statSync(`${cache}/ring/known-files`).mode, 0o100600);
});

testCache("a cache that cannot be written knows nothing", (folder) => {
  Deno.writeTextFileSync(`${folder}/file`, "");
  for (const cache of [`${folder}/file`, ""]) {
    new BucketTags(cache).noteTag("hash", "tag");
    assertEquals(new BucketTags(cache).hasTag("hash", "tag"), false, cache);
  }
});

testCache("a cache that has grown too large loses its older half", (cache) => {
  const path = `${cache}/ring/known-files`;
  const others = `${"x".repeat(99)}\n`.repeat(170_000);
  Deno.mkdirSync(`${cache}/ring`);
  Deno.writeTextFileSync(path, `${others}hash tag\n`);
  assert(new BucketTags(cache).hasTag("hash", "tag"));
  assert(Deno.statSync(path).size < others.length / 2 + 1000);
});
