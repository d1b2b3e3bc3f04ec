import { assert, assertEquals } from "@std/assert";
import { BytesReader } from "../../../lib/storage/body.ts";
import { BodyFiles } from "../../../lib/storage/deltas/body_files.ts";
import { writeDelta } from "../../../lib/storage/deltas/delta_file.ts";
import { chainMax } from "../../../lib/storage/deltas/joined_body.ts";
import { testInDirectory } from "../in_directory.ts";
import { bytesOf, readAll, sha256Of } from "../sample.ts";

testInDirectory("a chain of differences has a limit, and is never a circle", async (directory) => {
  const bodies = new BodyFiles(directory);
  const store = async (body: Uint8Array) => {
    const writer = bodies.create({ onArrival() {}, attempts: () => [undefined].values() });
    await writer.write(body);
    return (await writer.commit()).sha256;
  };
  // Each body has a new first byte, and lacks the last one of its base.
  const all = bytesOf(400);
  const bodyAt = (depth: number) => all.subarray(200 - depth, 400 - depth);
  const root = await store(bodyAt(0));
  let base = root;
  for (let depth = 1; depth <= chainMax; depth++) {
    const [sha256, reader] = [sha256Of(bodyAt(depth)), new BytesReader(bodyAt(depth))];
    assert(bodies.mayHaveBase(sha256, base));
    const draft = { path: bodies.draftPath(), size: reader.size, base };
    await writeDelta(draft.path, {
      sha256,
      size: reader.size,
      base,
      copies: [{ at: 1, from: 0, length: 199 }],
      read: (range) => reader.chunks(range),
    });
    bodies.keepDraft(sha256, draft);
    base = sha256;
  }
  assertEquals(await readAll(bodies.open(base)), bodyAt(chainMax));
  const other = await store(bytesOf(10));
  assert(!bodies.mayHaveBase(other, base), "one more at the end");
  assert(!bodies.mayHaveBase(root, other), "one more at the start");
  assert(!bodies.mayHaveBase(root, sha256Of(bodyAt(1))), "a circle");
  bodies.close();
});
