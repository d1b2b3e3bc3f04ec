/** Bugs that a link plants without their names. */
import { assert, assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { action } from "../../../lib/teaching/lab/action.ts";
import { bugHunts } from "../../../lib/teaching/lab/bug_hunts.ts";
import { findBug, huntedBugs } from "../../../lib/teaching/lab/bugs.ts";
import { freshRing, LinkError, readLink, writeLink } from "../../../lib/teaching/lab/experiment.ts";
import { answerIn } from "../../../lib/teaching/lab/lesson.ts";
import { Run } from "../../../lib/teaching/lab/run.ts";
import { needs } from "../../support/permission.ts";
import { readTeachersPage } from "./manual.ts";
import { play, stepsOf } from "./solutions.ts";

/** Longer than any bug needs to break a promise, in milliseconds. */
const longMs = 20_000;

/** The bug of each number, and the guarantee that it breaks. */
const known = [
  ["hasty", "A confirmed write is on every live disk"],
  ["deaf", "All servers know within seconds who is alive"],
  ["tombstones", "Deleted files stay deleted"],
  ["twice", "Every request gets one answer in time"],
  ["forgetful", "A server that returns gets its place back"],
  ["blind", "Every server returns the confirmed version, or a newer one"],
  ["reborn", "A server that returns gets its place back"],
] as const;

for (const [index, { shortest }] of huntedBugs.entries()) {
  const hunt = bugHunts[index];
  const [key, answer] = known[index] ?? [];
  assert(hunt !== undefined && answer !== undefined);

  Deno.test(`hidden bug ${index + 1} is solved by its shortest experiment and its guarantee`, () => {
    assertEquals(findBug(`${index + 1}`)?.key, key);
    // A race needs luck, so the student tries at several moments.
    const found = [0, 100, 200, 300, 400].values().map((wait) =>
      play(hunt, { answer, steps: [wait, ...stepsOf(shortest), longMs] })
    ).find(({ attempt }) => attempt.phase === "observe");
    assert(found !== undefined, "No guarantee breaks");
    const { attempt, timeline } = found;
    assertEquals(answerIn(hunt, timeline.run), answer);
    attempt.answer(answer);
    assertEquals(attempt.solution?.experiment.actions.length, hunt.actionsMin);
  });

  Deno.test(`the shortest experiment for hidden bug ${index + 1} needs the bug, and every action`, () => {
    const shorter = shortest.map((_, at) => ({ ...hunt.experiment, actions: shortest.toSpliced(at, 1) }));
    for (const experiment of [...shorter, { ...freshRing(), actions: shortest }]) {
      const run = new Run(experiment);
      run.advance(longMs);
      assertEquals(run.broken, undefined);
    }
  });
}

Deno.test({
  name: "the teachers' page names each hidden bug",
  ...needs("read"),
  async fn() {
    const page = await readTeachersPage();
    for (const [index, { bug }] of huntedBugs.entries()) {
      assertStringIncludes(page, `| \`#bug=${index + 1}\` | ${bug.name} `);
    }
  },
});

Deno.test("a link to an experiment with a hidden bug does not name the bug", () => {
  const experiment = { ...readLink("bug=3").experiment, actions: [{ at: 5, action: action("mend") }] };
  assertEquals(writeLink({ experiment, at: 9 }), "ring=4&seed=1&bug=3&do=5.mend&at=9");
  for (const link of ["bug=0", "bug=8", "bug=03"]) {
    assertThrows(() => readLink(link), LinkError, "the hidden ones are 1 to 7");
  }
});
