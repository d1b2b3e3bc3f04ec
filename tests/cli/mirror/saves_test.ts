/** A mirror takes no save back. */
import { assertEquals } from "@std/assert";
import { isDamaged } from "../../../lib/cli/mirror/due_names.ts";
import { testAsOwner } from "../owner.ts";

Deno.test("a shorter file with its old date is damaged only if no program has changed it", () => {
  const before = { size: 100, modified: 1250, changed: 2000 };
  const cases = [
    // the new facts; damaged after a stop, and after a crash
    [{ size: 50 }, true, true],
    [{ size: 50, changed: 3000 }, false, false],
    [{ size: 50, modified: 2250 }, false, false],
    [{ size: 0, changed: 3000 }, true, true],
    [{ size: 0, modified: 3250, changed: 3000 }, false, true],
    [{ size: 200 }, false, false],
  ] as const;
  for (const [facts, ...expected] of cases) {
    const found = [false, true].map((wasInterrupted) =>
      isDamaged({ ...before, ...facts }, { before, wasInterrupted })
    );
    assertEquals(found, expected, JSON.stringify(facts));
  }
});

testAsOwner("a file that a program shortens without changing its date is sent", async (owner) => {
  const save = (text: string) => {
    owner.save({ photo: text });
    Deno.utimeSync(owner.path("photo"), new Date(), new Date(1_700_000_000_250));
    Deno.renameSync(owner.path("photo"), owner.path("a/photo.jpg"));
  };
  Deno.mkdirSync(owner.path("a"));
  save("place, picture");
  await using mirror = await owner.mirror("~/a");
  save("picture");
  await mirror.says(/put photo\.jpg 7 B/);
  assertEquals(Deno.readTextFileSync(owner.path("a/photo.jpg")), "picture");
});
