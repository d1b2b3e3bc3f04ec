import { assert, assertEquals } from "@std/assert";
import { inlineBytesMax } from "../../../../lib/ring/file_record.ts";
import { keptBytesMax } from "../../../../lib/sync/folder/read_file.ts";
import { KeptContents } from "../../../../lib/features/mirror/act/kept_contents.ts";
import { testWithoutSite } from "../../../cli/owner.ts";
import { manyTexts, PlayedMirrors } from "../played_mirrors.ts";

Deno.test("kept bytes are found only with their hash", () => {
  const kept = new KeptContents();
  const body = new Uint8Array(1);
  kept.keep("a", { sha256: "1", body });
  assertEquals([kept.find("a", "1"), kept.find("a", "2"), kept.find("b", "1")], [body, undefined, undefined]);
});

Deno.test("kept bytes are limited, and a dropped file makes room", () => {
  const kept = new KeptContents();
  const file = { sha256: "1", body: new Uint8Array(inlineBytesMax) };
  const names = Array.from({ length: 2 * keptBytesMax / inlineBytesMax }, (_, index) => `${index}`);
  for (const name of names) kept.keep(name, file);
  const found = names.filter((name) => kept.find(name, "1"));
  assert(found.length > 0 && found.length * inlineBytesMax <= keptBytesMax, `${found.length}`);
  kept.drop("0");
  kept.keep("last", file);
  assertEquals(kept.find("last", "1"), file.body);
});

testWithoutSite("a mirror reads each of many new files once", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  await mirrors.b.stop();
  const texts = manyTexts("a/many", 20);
  owner.save(texts);
  const { readFileSync } = Deno;
  const read: string[] = [];
  Deno.readFileSync = (path) => {
    if (`${path}`.includes("/a/many/")) read.push(`${path}`.replace(/.*\/(?=a\/many\/)/, ""));
    return readFileSync(path);
  };
  await mirrors.pass(1000).finally(() => Deno.readFileSync = readFileSync);
  assertEquals((await owner.names()).length, 20);
  assertEquals(read.toSorted(), Object.keys(texts).toSorted());
});
