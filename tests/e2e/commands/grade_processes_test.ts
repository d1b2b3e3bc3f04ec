/** Programs as real processes: the ways in which they print, fail and exceed their limits. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { grade } from "../../../lib/teaching/grade/grade.ts";
import { type Limits, Processes } from "../../../lib/teaching/grade/processes.ts";
import { tellStory } from "../../../lib/teaching/grade/story.ts";
import { tasks } from "../../../lib/teaching/grade/tasks.ts";
import { edit } from "../../teaching/grade/script_program.ts";
import solution from "../../teaching/grade/solutions/node.py" with { type: "text" };
import { needsProgram } from "../web_front.ts";

const programs = needsProgram("python3", "ps");

const generous: Limits = { totalMs: 600_000, answerMs: 60_000, memoryBytes: 2 ** 30 };
const answer = "print(json.dumps(outbox), flush=True)";
const store = "    def store(self, name, file):\n";

/** Plays the first two tasks with a changed solution. Returns for each its verdict, or its story and reason. */
async function gradeChanged(
  change: readonly [string, string],
  limits: Partial<Limits> = {},
): Promise<readonly string[]> {
  const words = ["python3", "-c", edit(solution, change)];
  await using program = new Processes({ words }, { ...generous, ...limits });
  const options = { tasks: tasks.slice(0, 2), seed: "ring", runs: 1, shrinks: false };
  return (await Array.fromAsync(grade(program, options))).map((result) => {
    if (result.verdict !== "broken") return result.verdict;
    const { text, error } = result.violation;
    return [...tellStory(result), text, ...error?.details ?? []].join("\n");
  });
}

/** The change that runs a statement whenever a server stores a file. */
function onStore(statement: string): readonly [string, string] {
  return [store, `${store}        ${statement}\n`];
}

Deno.test("answers may have a BOM, CRLF, empty lines and spaces, and come in pieces", programs, async () => {
  const pieces = '["\\ufeff", " \\r\\n ", json.dumps(outbox)[:1], json.dumps(outbox)[1:], " \\r\\n\\n"]';
  const printed = `for piece in ${pieces}: sys.stdout.buffer.write(piece.encode()); sys.stdout.flush()`;
  assertEquals(await gradeChanged([answer, printed]), ["holds", "holds"]);
});

Deno.test("a program may print any amount to stderr", programs, async () => {
  const change = onStore('print("é" * 1000000, file=sys.stderr)');
  assertEquals(await gradeChanged(change), ["holds", "holds"]);
});

for (
  const [what, statement, expected] of [
    ["prints a note to stdout", 'print("storing", name)', /not JSON: `storing dog.txt`.*stderr/],
    ["prints a second list", 'print("[]")', /printed more lines than it got/],
    ["prints a line without end", 'print("x" * 200000, end="")', /more than 100000 characters/],
    ["exits", "sys.exit()", /exited without an answer/],
    ["is killed", "import os; os.kill(os.getpid(), 9)", /crashed with SIGKILL/],
    [
      "raises an exception",
      "self.files[name]",
      /B fails on the line {"from":"client1","type":"PUT".*\nB crashed: KeyError: 'dog.txt'\nTraceback/,
    ],
    [
      "prints a note to stderr before it fails",
      'print("storing", name, file=sys.stderr); send("nobody")',
      /B prints: storing dog.txt\n.*B fails on the line/,
    ],
  ] as const
) {
  Deno.test(`a program that ${what} is told so, and plays the next task`, programs, async () => {
    const [first = "", second] = await gradeChanged(onStore(statement));
    assertMatch(first, expected);
    assertEquals(second, "holds");
  });
}

for (
  const [what, statement, limits, expected] of [
    ["does not answer", "sys.stdin.read()", { answerMs: 3_000 }, "seconds of real time"],
    ["takes too long in all", "sys.stdin.read()", { totalMs: 1_000 }, "used up its 1 seconds"],
    [
      "needs too much memory in a child process",
      `import subprocess; subprocess.run([sys.executable, "-c", "x = b'x' * 10**8; input()"])`,
      { memoryBytes: 64 * 2 ** 20 },
      "more than 64 MiB of memory",
    ],
  ] as const
) {
  Deno.test(`a program that ${what} is stopped, and skips the other tasks`, programs, async () => {
    const [first = "", second] = await gradeChanged(onStore(statement), limits);
    assertStringIncludes(first, expected);
    assertEquals(second, "skipped");
  });
}
