/** Handing in: the link with a student's work, and its review. */
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { bugHunts } from "../../../lib/teaching/lab/bug_hunts.ts";
import { LinkError, writeLink } from "../../../lib/teaching/lab/experiment.ts";
import { lessons } from "../../../lib/teaching/lab/lessons.ts";
import { reviewLesson } from "../../../lib/teaching/lab/review.ts";
import {
  decodeWork,
  mergeLesson,
  noWork,
  readWorkLink,
  type Work,
  writeWorkLink,
} from "../../../lib/teaching/lab/work.ts";
import { anyText } from "../../protocol/any_text.ts";
import fc from "../../support/property.ts";
import { play, solutions } from "./solutions.ts";

/** The work of a student who has solved every lesson. */
function solveAll(): Work {
  return lessons.reduce((work, lesson, index) => {
    const { answers, solution } = play(lesson, solutions[index] ?? { answer: "", steps: [] }).attempt;
    assert(solution !== undefined);
    return mergeLesson(work, { title: lesson.title, answers, link: writeLink(solution) });
  }, { ...noWork, name: "Ada" });
}

Deno.test("a link below 2,000 characters hands in all lessons, and the review confirms each", async () => {
  const link = await writeWorkLink(solveAll());
  assert(link.length < 2000, `${link.length}`);
  const work = await readWorkLink(link);
  const verdicts = lessons.map((lesson, index) => reviewLesson(lesson, work.lessons[index]).type);
  assertEquals(verdicts, lessons.map(() => "solved"));
});

Deno.test("names and notes arrive as they were typed", async () => {
  const text = anyText({ maxLength: 10 });
  await fc.assert(
    fc.asyncProperty(text, text, async (name, note) => {
      const work = { ...noWork, name, experiments: [{ note, link: "ring=3" }] };
      const link = await writeWorkLink(work);
      assert(/^work=[\w-]+$/.test(link));
      assertEquals(await readWorkLink(link), work);
    }),
    { numRuns: 20 },
  );
});

Deno.test("the review believes the run, and not the link", () => {
  const [lesson] = lessons;
  assert(lesson !== undefined);
  const actions = "do=1.put.A.index.html~3000.get.B.index.html";
  const verdictOn = (link: string, answers = ["All four"]) => {
    const verdict = reviewLesson(lesson, { title: lesson.title, answers, link });
    return verdict.type === "solved" ? verdict.tries : verdict.type;
  };
  assertEquals(verdictOn(`${actions}&at=5000`), 1);
  assertEquals(verdictOn(`${actions}&at=5000`, ["One", "All four"]), 2);
  // In another version, the answer to the read may come a little later.
  assertEquals(verdictOn(`${actions}&at=3001`), 1);
  assertEquals(verdictOn(`${actions}&at=5000`, ["One"]), "unconfirmed");
  assertEquals(verdictOn(`ring=5&${actions}&at=5000`), "unconfirmed");
  assertEquals(verdictOn("do=1.put.A.index.html&at=5000"), "unconfirmed");
  assertEquals(verdictOn(""), "unsolved");
  assertEquals(reviewLesson(lesson, undefined).type, "untouched");
});

Deno.test("the review of a hidden bug counts the actions, and names the bug for the teacher", () => {
  const [hunt] = bugHunts;
  assert(hunt !== undefined);
  const verdict = reviewLesson(hunt, {
    title: hunt.title,
    answers: ["A confirmed write is on every live disk"],
    link: "bug=1&do=1.get.A.x~1000.put.A.x&at=3000",
  });
  assert(verdict.type === "solved");
  assertEquals([verdict.actions, verdict.moment.experiment.bug], [2, "hasty"]);
});

Deno.test("another attempt keeps the first answer and the shortest solution", () => {
  const work = [
    { answers: ["a"], link: "" },
    { answers: ["b"], link: "do=1.mend~2.mend" },
    { answers: ["b"], link: "do=1.mend" },
    { answers: ["c", "b"], link: "do=1.mend~2.mend~3.mend" },
    { answers: ["a"], link: "" },
  ].reduce((work, attempt) => mergeLesson(work, { title: "T", ...attempt }), noWork);
  assertEquals(work.lessons, [{ title: "T", answers: ["a", "b", "c"], link: "do=1.mend" }]);
});

Deno.test("a link survives a mail program, and one that is cut off says so", async () => {
  const work = { ...noWork, name: "Ada" };
  const link = await writeWorkLink(work);
  assertEquals(await readWorkLink(`${link.slice(0, 20)}%20${link.slice(20)}.`), work);
  for (let length = "work=".length; length < link.length / 2; length++) {
    await assertRejects(() => readWorkLink(link.slice(0, length)), LinkError, "cut off or damaged");
  }
});

Deno.test("work beyond the limits, or in another form, is refused", async () => {
  const experiments = Array.from({ length: 21 }, () => ({ note: "", link: "" }));
  for (
    const [work, message] of [
      [{ ...noWork, name: "a".repeat(2_000_000) }, "more than 2 MB"],
      [{ ...noWork, experiments }, "20 experiments"],
      [{ ...noWork, experiments: [{ note: "", link: "ring=9" }] }, "from 1 to 7"],
    ] as const
  ) await assertRejects(async () => readWorkLink(await writeWorkLink(work)), LinkError, message);
  assertThrows(() => decodeWork('{"format":2}'), LinkError, "newer version");
  for (const json of ["", "null", "[]", '{"format":1,"name":1,"lessons":[],"experiments":[]}']) {
    assertThrows(() => decodeWork(json), LinkError, "damaged");
  }
});
