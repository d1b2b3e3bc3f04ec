/** `ring grade`, as students and teachers use it. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { fileURLToPath } from "node:url";
import { runtimeFlags } from "../../../lib/build/permissions.ts";
import { decodeFilm } from "../../../lib/teaching/grade/film.ts";
import { languages } from "../../../lib/teaching/grade/languages.ts";
import { tasks } from "../../../lib/teaching/grade/tasks.ts";
import { eventually } from "../../support/eventually.ts";
import { bugs } from "../../teaching/grade/bugs.ts";
import { solution } from "../../teaching/grade/script_program.ts";
import { ringProgram } from "../ring_bundle.ts";
import type { Machine } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram } from "../web_front.ts";

const tools: Readonly<Record<string, string>> = { python: "python3", javascript: "node", java: "javac", go: "gofmt" };

/** Writes files into the machine's folder, and makes their folders. */
async function writeFiles(machine: Machine, files: Readonly<Record<string, string>>) {
  for (const [name, text] of Object.entries(files)) {
    await Deno.mkdir(machine.path(name, ".."), { recursive: true });
    await Deno.writeTextFile(machine.path(name), text, { mode: text.startsWith("#!") ? 0o755 : 0o644 });
  }
}

function sourceOfTask(number: number): string {
  return bugs.find(({ task }) => task === number)?.source ?? "";
}

for (const { name, file } of languages) {
  testOnMachine(`in ${name}, the template gets a story, and the solution holds`, async (machine) => {
    const written = await machine.run(["grade", "--template", name]);
    assertEquals([written.code, written.stderr], [0, ""]);
    assertStringIncludes(written.stdout, `ring grade ${file}`);
    const first = await machine.run(["grade", file]);
    assertEquals([first.code, first.stderr], [1, ""]);
    assertStringIncludes(first.stdout, "3.00 s  reader1 asks A: GET dog.txt → null\n");
    assertStringIncludes(first.stdout, `file://${machine.path("ring-lab.html")}\n`);

    // As an editor on Windows saves it, and under the name of a student.
    const path = fileURLToPath(new URL(`../../teaching/grade/solutions/${file}`, import.meta.url));
    const copy = file.replace(/^node/i, "Zoë Smith_test");
    const text = await Deno.readTextFile(path);
    await Deno.writeTextFile(machine.path(copy), `\ufeff${text.replaceAll("\n", "\r\n")}`);
    const last = await machine.run(["grade", copy, "--runs", "2"]);
    assertEquals([last.code, last.stderr], [0, ""]);
    assertStringIncludes(last.stdout, "All ten tasks hold.");
    const left = [...Deno.readDirSync(machine.directory)].map(({ name }) => name);
    assertEquals(left.sort(), [copy, file, "ring-lab.html"].sort());
  }, needsProgram(tools[name] ?? name));
}

testOnMachine("the manual shows the real story of its example", async (machine) => {
  const manual = await Deno.readTextFile(new URL("../../../docs/grade.md", import.meta.url));
  const [, shown = ""] = /^\$ ring grade node.py\n([^]*?)file:/m.exec(manual) ?? [];
  await machine.run(["grade", "--template", "python"]);
  assertEquals((await machine.run(["grade", "node.py"])).stdout.split("file:")[0], shown);
  const words = manual.replaceAll(/\s+/g, " ");
  for (const { title, goal } of tasks) assertStringIncludes(words, `**${title}.** ${goal}`);
}, needsProgram("python3"));

testOnMachine("only the first broken task is told at length", async (machine) => {
  await writeFiles(machine, { "a.js": sourceOfTask(2) });
  const args = ["grade", "--task", "1-3", "--lab", "https://example.edu/lab/"];
  const first = await machine.run([...args, "--", "node", "a.js"]);
  const all = await machine.run([...args, "--all", "a.js"]);
  assertEquals([first.code, all.code], [1, 1]);
  assertMatch(first.stdout, /^ 1 .* holds in 10 runs\n 2 .* BROKEN[^]*edu\/lab\/#run=\S+\n\n$/);
  assert(all.stdout.startsWith(first.stdout));
  assertMatch(
    all.stdout.slice(first.stdout.length),
    /^ 3 .* BROKEN in run 1\n +The way along NEXT .*\n\n1 of 3 tasks hold.\n$/,
  );
}, needsProgram("node"));

testOnMachine("a request without an answer gets a hint of its own", async (machine) => {
  await writeFiles(machine, { "a.sh": "#!/bin/sh\nwhile read -r line; do echo []; done\n" });
  const { code, stdout } = await machine.run(["grade", "a.sh"]);
  assertEquals(code, 1);
  assertMatch(stdout, /has waited 10 seconds[^]*A hint: Which message was the server waiting for/);
});

testOnMachine("a class gets a line for each student, in a table or as JSON", async (machine) => {
  await writeFiles(machine, {
    "ada/node.js": solution,
    "bob.js": sourceOfTask(2),
    "cem/notes.txt": "",
    "dan.sh": "#!/bin/sh\nread -r line; printf '\\033[2Jhello\\n'",
    "eva.txt": "",
  });
  await Deno.symlink("nowhere", machine.path("fay.py"));
  const names = ["ada", "bob.js", "cem", "dan.sh", "eva.txt", "fay.py"];
  const args = ["grade", ...names, "--task", "1,2", "--seed", "s"];
  const table = await machine.run(args);
  assertEquals([table.code, table.stderr], [1, ""]);
  assertEquals(table.stdout.split("\n").map((line) => line.slice(0, 80)), [
    "program  1  2  holds  first problem",
    "ada      +  +    2/2",
    "bob.js   +  X    1/2  2: The way along NEXT is A → A. It never reaches B.",
    "cem      -  -    0/2  The folder has no executable, and no program in .py, .js, ",
    "dan.sh   X  X    0/2  1: A printed a line that is not JSON: `\\u{1b}[2Jhello`. St",
    "eva.txt  -  -    0/2  The file is not executable, and its name ends in none of .",
    "fay.py   -  -    0/2  It cannot be read: No such file or directory.",
    "",
  ]);

  const { stdout } = await machine.run([...args, "--json"]);
  const [ada, bob, cem] = stdout.trimEnd().split("\n").map((line) => JSON.parse(line));
  const holding = [1, 2].map((task) => ({ task, verdict: "holds", runs: 10 }));
  assertEquals(ada, { program: "ada", seed: "s", holds: 2, tasks: holding });
  const { rule, reason, story, link } = bob.tasks[1];
  assertEquals([bob.holds, rule, story[0]], [1, "circle", " 0.00 s  A starts."]);
  assertEquals(fileURLToPath(link), machine.path("ring-lab.html"));
  assertEquals((await decodeFilm(new URL(link).hash.slice(1))).verdict, reason);
  assertMatch(cem.error, /^The folder has no /);
}, needsProgram("node"));

/** The shortest programs that answer each line, with a part of the standard library, and a file that would hide it. */
const neighbours = [
  {
    tool: "python3",
    source: "import copy, json, sys\nfor line in sys.stdin: print(json.dumps([]))\n",
    files: ["ada.py", "json.py", "org.py", "bob/json.py"],
    names: ["ada.py", "json.py", "bob"],
  },
  {
    tool: "javac",
    source: `import java.util.*;
class A { public static void main(String[] a) {
  for (Scanner s = new Scanner(System.in); s.hasNextLine(); s.nextLine()) System.out.println("[]");
} }`,
    files: ["ada.java", "Scanner.java"],
    names: ["ada.java"],
  },
  {
    tool: "gofmt",
    source: `package main
import ("bufio"; "fmt"; "os")
func main() { for s := bufio.NewScanner(os.Stdin); s.Scan(); { fmt.Println("[]") } }`,
    files: ["ada.go", "go.mod", "fmt.go"],
    names: ["ada.go"],
  },
];

for (const { tool, source, files, names } of neighbours) {
  testOnMachine(`a submission named ${files[1]} costs nobody's points`, async (machine) => {
    await writeFiles(machine, Object.fromEntries(files.map((name) => [name, source])));
    const { stdout } = await machine.run(["grade", ...names, "--line", "--task", "1"]);
    assertEquals(stdout.match(/has waited 10 seconds/g)?.length, names.length, stdout);
  }, needsProgram(tool));
}

testOnMachine("a Python program finds its own modules, and crashes in its own file", async (machine) => {
  await writeFiles(machine, {
    "ada/main.py": "import queue\nraise ValueError(queue.own)\n",
    "ada/queue.py": "own = 'ada'\n",
    "bob.py": "import mine\nraise ValueError(mine.own + __name__)\n",
    "mine.py": "own = 'bob'\n",
  });
  assertStringIncludes((await machine.run(["grade", "ada"])).stdout, "ValueError: ada");
  const { stdout } = await machine.run(["grade", "bob.py"]);
  assertStringIncludes(stdout, "ValueError: bob__main__");
  assert(stdout.includes('bob.py", line 2') && !stdout.includes("run_python"), stdout);
}, needsProgram("python3"));

testOnMachine("a program gets none of the user's secrets", async (machine) => {
  const script = 'read -r line; echo "secret=$RING_SECRET own=$OWN"';
  const { stdout } = await machine.run(["grade", "--line", "--", "OWN=1", "sh", "-c", script], {
    env: { RING_SECRET: "hidden" },
  });
  assertStringIncludes(stdout, "`secret= own=1`");
});

testOnMachine("Ctrl-C ends the programs and their children, and removes all files", async (machine) => {
  await writeFiles(machine, { "tmp/keep": "" });
  const pidOf = () => Deno.readTextFile(machine.path("pid")).catch(() => "");
  const { code, stdout } = await machine.run(["grade", "--", "sh", "-c", "sleep 600 & echo $! >pid; wait"], {
    env: { TMPDIR: machine.path("tmp") },
    until: eventually(async () => (await pidOf()).endsWith("\n")).then(() => {}),
  });
  assertEquals([code, stdout], [130, ""]);
  assertEquals([...Deno.readDirSync(machine.path("tmp"))].length, 1);
  const ps = new Deno.Command("ps", { args: ["-o", "stat=", "-p", (await pidOf()).trim()] });
  await eventually(async () => /^(Z.*)?$/.test(new TextDecoder().decode((await ps.output()).stdout).trim()));
}, needsProgram("ps"));

testOnMachine("mistakes on the command line get one sentence", async (machine) => {
  await writeFiles(machine, { "node.py": "mine", "two/node.py": "", "two/node.go": "" });
  for (
    const [args, code, expected] of [
      [[], 2, "ring grade --template python"],
      [["python3", "node.py"], 2, "for a command, write: ring grade -- python3 node.py"],
      [["node.py", "--", "python3"], 2, "either files, or one command"],
      [["node.py", "--task", "11"], 2, "numbers from 1 to 10"],
      [["node.py", "--lab", "lab"], 2, "must be an address"],
      [["--template", "cobol"], 2, "one of python, javascript, java, go"],
      [["--template", "python"], 1, "node.py exists already"],
      [["--", "no-such-program"], 1, "no-such-program is not installed"],
      [["two"], 1, "both node.py and node.go"],
    ] as const
  ) {
    const result = await machine.run(["grade", ...args]);
    assertEquals([result.code, result.stdout, result.stderr.split("\n").length], [code, "", 2]);
    assertStringIncludes(result.stderr, expected);
  }
  assertEquals(await Deno.readTextFile(machine.path("node.py")), "mine");
});

testOnMachine("the errors of a compiler are shown with the name of the student's file", async (machine) => {
  await writeFiles(machine, { "ada.go": "package main\n\nfunc main() { missing() }\n" });
  const { code, stderr } = await machine.run(["grade", "ada.go"]);
  assertEquals(code, 1);
  assertMatch(stderr, /^ring: Cannot start ada.go. go failed: ada.go:3:.* undefined: missing/);
}, needsProgram("gofmt"));

testOnMachine("a build with fixed permissions names the way out", async (machine) => {
  const program = [Deno.execPath(), "run", "--no-config", ...runtimeFlags(), `${ringProgram()}/start.js`];
  const { code, stderr } = await machine.run(["grade", "--", "cat"], { program });
  assertEquals(code, 1);
  assertStringIncludes(stderr, "without --fixed");
});
