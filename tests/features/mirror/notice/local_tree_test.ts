import { assert, assertEquals } from "@std/assert";
import { LocalTree } from "../../../../lib/features/mirror/notice/local_tree.ts";
import { needs } from "../../../support/permission.ts";

const onDisk = needs("read", "write");

Deno.test("a folder is not listed again for each file that is deleted", onDisk, () => {
  using stack = new DisposableStack();
  const root = stack.adopt(Deno.makeTempDirSync(), (path) => Deno.removeSync(path, { recursive: true }));
  const names = Array.from({ length: 200 }, (_, index) => `${index}.txt`);
  for (const name of names) Deno.writeTextFileSync(`${root}/${name}`, "");
  const tree = new LocalTree(root, { ignoresCase: false, keepsModes: true });
  let listedCount = 0;
  for (const name of names) {
    Deno.removeSync(`${root}/${name}`);
    assertEquals(tree.hasEntry("", () => ++listedCount > 0), name !== names.at(-1));
  }
  // A list for each file would have 19,900 entries.
  assert(listedCount < 5000, `${listedCount} entries were listed`);
});
