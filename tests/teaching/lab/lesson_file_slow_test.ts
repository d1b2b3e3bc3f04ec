/** A teacher's lessons, as a file. */
import { assert, assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { action } from "../../../lib/teaching/lab/action.ts";
import { freshRing, writeLink } from "../../../lib/teaching/lab/experiment.ts";
import { goalSentences } from "../../../lib/teaching/lab/lesson_file.ts";
import { item, type Lesson } from "../../../lib/teaching/lab/lesson.ts";
import { decodeLessons, LessonFileError } from "../../../lib/teaching/lab/lesson_file.ts";
import { needs } from "../../support/permission.ts";
import fc from "../../support/property.ts";
import { readExampleLessons, readTeachersPage } from "./manual.ts";
import { play, type Steps } from "./solutions.ts";

const shortest = `Lesson: Größe
Question: Why?
Right: Yes
Wrong: No
Task: Put a file.
Done when: a write is confirmed
`;

function read(text: string | Uint8Array): Lesson {
  const [lesson] = decodeLessons(typeof text === "string" ? new TextEncoder().encode(text) : text);
  assert(lesson !== undefined);
  return lesson;
}

Deno.test({
  name: "the lesson on the teachers' page can be solved, and its right answer is that of the run",
  ...needs("read"),
  async fn() {
    const lesson = read(await readExampleLessons());
    const { attempt, timeline } = play(lesson, {
      answer: "Only the side with three servers",
      steps: [...[action("part", "ABC"), 20_000, action("put", "A", item), 5000], ...[action("put", "E", item), 5000]],
    });
    assertEquals(attempt.phase, "solved");
    assertEquals(timeline.run.watcher.answers.map(({ answer }) => answer.status), [201, 503]);
    assertStringIncludes(lesson.insight, "can have one. The price: the other");
  },
});

Deno.test({
  name: "the teachers' page lists every goal",
  ...needs("read"),
  async fn() {
    const page = await readTeachersPage();
    for (const sentence of goalSentences) assertStringIncludes(page, `\`${sentence}\``);
  },
});

Deno.test("each goal is reached by its steps, and not by waiting", () => {
  const put = action("put", "A", item);
  const cases: readonly (readonly [goal: string, start: string, steps: Steps])[] = [
    ["a write is confirmed", "do=1.put.A.x&at=3000", [put]],
    ["A write is confirmed with 1 copy.", "ring=2", [put, 3000, action("kill", "B"), 3000, put]],
    ["a write fails", "ring=2&copies=2", [action("kill", "B"), 3000, put]],
    ["a deletion is confirmed", "ring=2", [put, 3000, action("delete", "B", item)]],
    ["a read finds the file", "ring=2", [put, 3000, action("get", "B", item)]],
    ["a read finds no file", "ring=2", [action("get", "B", item)]],
    ["1 server runs", "ring=2", [action("kill", "B")]],
    ["there are 2 rings", "ring=2", [action("part", "A")]],
    ["a server is considered dead", "ring=2", [action("stop", "B")]],
    ["the servers have the same files", "do=1.part.AB~9000.put.A.x&at=15000", [action("mend")]],
    ["the servers have different files", "ring=2", [action("part", "A"), put]],
    ["a guarantee is broken", "bug=hasty", [put]],
  ];
  assertEquals(cases.length, goalSentences.length);
  for (const [goal, start, steps] of cases) {
    const lesson = read(`${shortest.replace("a write is confirmed", goal)}Start: ${start}`);
    const phaseAfter = (steps: Steps) => play(lesson, { answer: "Yes", steps: [...steps, 15_000] }).attempt.phase;
    assertEquals([phaseAfter([]), phaseAfter(steps)], ["experiment", "solved"], goal);
  }
});

Deno.test("a lesson starts at the moment of a pasted link, without the actions after it", () => {
  const link = "https://example.edu/lab/?lessons=a.txt#ring=3&seed=1&do=5.kill.B~900.mend&at=800";
  assertEquals(writeLink(read(`${shortest}Start: ${link}`)), "ring=3&seed=1&do=5.kill.B&at=800");
  assertEquals(writeLink(read(`${shortest}Start:\n  #ring=3`)), "ring=3&seed=1&at=0");
  assertEquals(read(shortest).experiment, freshRing());
});

Deno.test("a file is read the same, however an editor has saved it", () => {
  const utf16 = (text: string) => new Uint8Array(Uint16Array.from(text, (letter) => letter.charCodeAt(0)).buffer);
  for (
    const variant of [
      `\ufeff${shortest}`,
      utf16(`\ufeff${shortest}`),
      shortest.replaceAll("\n", "\r\n"),
      shortest.replaceAll("\n", "\r"),
      shortest.replaceAll("\n", " \t\n\n# a comment\n"),
      shortest.replaceAll(/^/gm, "    "),
      shortest.replaceAll(": ", "\u00a0:\u00a0"),
      shortest.replaceAll(/^.*?:/gm, (name) => name.toUpperCase()),
    ]
  ) assertEquals(JSON.stringify(read(variant)), JSON.stringify(read(shortest)));
});

Deno.test("text stays as it was typed", () => {
  const special = fc.constantFrom("<b>&amp;</b>", "no", "007", "a: b # c", '"x\\n"', "Right: $&");
  const line = fc.string({ unit: "grapheme", minLength: 1 }).filter((text) =>
    text === text.trim() && !text.includes("\ufffd")
  );
  fc.assert(
    fc.property(fc.oneof(special, line), (text) => {
      assertEquals(read(`${shortest}Text: ${text}\n  ${text}`).text, `${text} ${text}`);
    }),
    { numRuns: 30 },
  );
});

Deno.test("the error for a bad file names the line, and says what to do", () => {
  const many = Array.from({ length: 51 }, (_, index) => shortest.replace("Größe", `${index}`));
  const wrongs = Array.from({ length: 7 }, (_, index) => `Wrong: ${index}\n`).join("");
  for (
    const [text, message] of [
      ["", "it has no lesson"],
      ["x".repeat(200_001), "it is larger than 200 kB"],
      [Uint8Array.from(shortest, (letter) => letter.charCodeAt(0)), "line 1: this is not UTF-8"],
      ["Task: a", 'line 1: a lesson begins with "Lesson:"'],
      [`${shortest}Qestion: a`, 'line 7: "Qestion: a" does not begin with a field'],
      [`${shortest}and so on`, "If it continues the line before it, indent it"],
      [`${shortest}Text:`, 'line 7: "Text:" needs a text'],
      [`${shortest}Right: Maybe`, 'line 7: this lesson already has "Right:", in line 3'],
      [`${shortest}Wrong: Yes`, 'line 7: the answer "Yes" is there twice'],
      [shortest + wrongs, "line 13: a question has at most 8 answers"],
      [shortest.replace("Wrong: No\n", ""), 'line 1: the lesson "Größe" needs a line "Wrong:"'],
      [shortest.replace("Task", " Task"), "must not be indented further"],
      [`${shortest}Buttons: put, fly`, 'line 7: there is no button "fly"; choose from put, get'],
      [`${shortest}Done when: N servers run`, 'line 7: "N servers run" is not a goal; choose'],
      [shortest.replace("a write is confirmed", "4 servers run"), "line 6: this is true at the"],
      [`${shortest}Start: #ring=9`, 'line 7: the link cannot be read: "ring" must be a number'],
      [`${shortest}Start: #rings=3`, 'line 7: "rings=3" is not a link to a ring'],
      [`${shortest}Start: #sim=plain`, "is not a link to a ring"],
      [`${shortest}Start: #do=5.kill.B`, 'its moment ("at") is before all of them'],
      [`${shortest}Start: #at=300001`, "within the first 300 s"],
      [`${shortest}Start: #bug=1&do=5.put.A.x&at=5000`, "line 1: a guarantee breaks before"],
      [shortest + shortest, 'line 7: there already is a lesson "Größe"'],
      [shortest.replace("Größe", "A split network"), "there already is a lesson"],
      [many.join(""), "line 301: a file has at most 50 lessons"],
    ] as const
  ) assertThrows(() => read(text), LessonFileError, message);
});
