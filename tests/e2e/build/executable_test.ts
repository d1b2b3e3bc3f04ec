/**
 * The start of both forms of the executable, with `probe.ts` in place of ring. Building takes seconds, so each form is
 * built once for all checks.
 */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { buildSelfExtracting } from "../../../lib/build/executable.ts";
import { compiledFlags, isolationFlags, runtimeFlags } from "../../../lib/build/permissions.ts";
import { bundleStart, type ProgramFiles, readOutput, writeProgramFiles } from "../../../lib/build/program_files.ts";
import { bundleProgram } from "../../../lib/build/run_deno.ts";
import type { BundleForm } from "../../../lib/cli/start/start.ts";
import { needs } from "../../support/permission.ts";
import { TempDirectory } from "../../support/temp_directory.ts";
import { ringProgram } from "../ring_bundle.ts";
import { isInstalled } from "../web_front.ts";

const needed: { ignore: boolean } = Deno.build.os === "windows"
  ? { ignore: true }
  : needs("run", "read", "write", "env");

const probe = fileURLToPath(new URL("./probe.ts", import.meta.url));
const permissions = runtimeFlags();
const built = { hosts: [], isFixed: false };

/** The expected result of each attempt in `probe.ts`. */
const outcomes: Readonly<Record<string, string>> = {
  "connect to a public address": "NotCapable",
  "connect to a public name": "NotCapable",
  "connect to a metadata service": "NotCapable",
  "ask for a public name": "NotCapable",
  "listen on every interface": "done",
  "listen on loopback": "done",
  "listen on localhost": "done",
  "run a program": "NotCapable",
  "call a foreign function": "NotCapable",
  "read the host's name": "done",
  "list the network interfaces": "done",
  "read an unlisted variable": "NotCapable",
  "read every variable": "NotCapable",
  "read NO_COLOR": "done",
  "read a file": "done",
  "open a database": "done",
};

/** The same after the program has given up its access to all files outside one directory. */
const confinedOutcomes: Readonly<Record<string, string>> = {
  "read by a name": "done",
  "read outside by a name": "NotCapable",
  "read outside by an encoded name": "NotCapable",
  "read outside": "NotCapable",
  "list outside": "NotCapable",
  "look outside": "NotCapable",
  "write": "done",
  "write outside": "NotCapable",
  "remove outside": "NotCapable",
  "make a link to what is outside": "NotCapable",
  "open a database": "done",
  "open a database outside": "NotCapable",
  "ask for more": "NotCapable",
};

interface Run {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

function spawn(output: string, args: readonly string[], program = output): Deno.ChildProcess {
  return new Deno.Command(program, {
    args: [...args],
    clearEnv: true,
    env: { PATH: "/usr/bin:/bin", XDG_CACHE_HOME: join(dirname(output), "cache"), HOME: "/", USER: "ann" },
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
}

async function run(output: string, args: readonly string[], stdin = ""): Promise<Run> {
  const child = spawn(output, args);
  const writer = child.stdin.getWriter();
  try {
    await writer.write(new TextEncoder().encode(stdin));
    await writer.close();
  } catch (error) {
    // A program that reads no input may have ended already.
    if (!(error instanceof Deno.errors.BrokenPipe)) throw error;
  }
  const { code, stdout, stderr } = await child.output();
  const decoder = new TextDecoder();
  return { code, stdout: decoder.decode(stdout), stderr: decoder.decode(stderr) };
}

/** Checks the behaviour that both forms share. */
async function checkExecutable(output: string, t: Deno.TestContext): Promise<void> {
  await t.step("passes every argument exactly", async () => {
    const args = ["a b", "", "--", "--allow-all", "-", "it's", '"', "line\nbreak", "$(id)", "*", ""];
    const { code, stdout, stderr } = await run(output, ["args", ...args]);
    assertEquals([code, stderr], [0, ""]);
    assertEquals(JSON.parse(stdout), args);
  });
  await t.step("brings its npm dependencies", async () => {
    assertEquals((await run(output, ["nearest", "serve"])).stdout, "server\n");
  });
  await t.step("passes the exit code", async () => {
    assertEquals((await run(output, ["exit", "37"])).code, 37);
  });
  await t.step("passes stdin and stdout", async () => {
    assertEquals((await run(output, ["echo"], "some\ntext")).stdout, "some\ntext");
  });
  await t.step("receives the signals sent to its process", async () => {
    const child = spawn(output, ["signal"]);
    const reader = child.stdout.getReader();
    assertEquals(new TextDecoder().decode((await reader.read()).value), "ready\n");
    child.kill("SIGTERM");
    assertEquals((await child.status).code, 42);
    await Promise.all([reader.cancel(), child.stderr.cancel(), child.stdin.close()]);
  });
  await t.step("may do what it needs, no more, and never prompts", async () => {
    const { stdout, stderr } = await run(output, ["attempt"], "y\ny\ny\n");
    assertEquals(JSON.parse(stdout), outcomes);
    assertEquals(stderr, "");
  });
  await t.step("reaches the host that it is given, or all but metadata services", async () => {
    const name = { "connect to a public name": "done", "ask for a public name": "done" };
    const named = await run(output, ["attempt", "--ip", "example.com"]);
    assertEquals(JSON.parse(named.stdout), { ...outcomes, ...name });
    const all = await run(output, ["attempt", "--public"]);
    const address = { "connect to a public address": "done" };
    assertEquals(JSON.parse(all.stdout), { ...outcomes, ...name, ...address });
  });
  await t.step({
    name: "asks questions at a terminal",
    ignore: Deno.build.os !== "linux" || !isInstalled("script"),
    fn: async () => {
      const answers = new Map([["Name?", "Jörg\r"], ["Sure?", "y\r"]]);
      assertStringIncludes(await answerAtTerminal(output, answers), '["Jörg",true]');
    },
  });
  await t.step("reads and writes nothing outside a directory to which it confines itself", async () => {
    const directory = join(dirname(output), "data");
    await Deno.mkdir(directory, { recursive: true });
    await Deno.writeTextFile(join(directory, "inside"), "");
    await Deno.writeTextFile(join(directory, "../outside"), "");
    const { stdout, stderr } = await run(output, ["confined", directory], "y\ny\ny\n");
    assertEquals([JSON.parse(stdout), stderr], [confinedOutcomes, ""]);
    await Deno.remove(directory, { recursive: true });
    await Deno.remove(join(directory, "../outside"));
  });
}

/** Runs `ask` at a terminal, and types each answer when its question appears. Returns all output. */
async function answerAtTerminal(output: string, answers: Map<string, string>): Promise<string> {
  const child = spawn(output, ["-qec", `'${output}' ask`, "/dev/null"], "script");
  const writer = child.stdin.getWriter();
  let text = "";
  for await (const more of child.stdout.pipeThrough(new TextDecoderStream())) {
    text += more;
    for (const [question, answer] of answers) {
      if (!text.includes(question)) continue;
      answers.delete(question);
      await writer.write(new TextEncoder().encode(answer));
    }
  }
  await Promise.all([writer.close(), child.stderr.cancel(), child.status]);
  return text;
}

/** The files of a program that is the probe. */
async function probeFiles(form: BundleForm): Promise<ProgramFiles> {
  const client = await readOutput((output) => bundleProgram({ main: probe, output, form }));
  return new Map([["start.js", await bundleStart(built, form)], ["client.js", client]]);
}

Deno.test("with the flags of deno compile, a command", needed, async (t) => {
  using temporary = new TempDirectory({ prefix: "ring build " });
  const directory = temporary.path;
  const output = join(directory, "ring");
  await writeProgramFiles(await probeFiles("module"), directory);
  const flags = [...compiledFlags(built), ...isolationFlags];
  const words = [Deno.execPath(), "run", ...flags, join(directory, "start.js")];
  const quoted = words.map((word) => `'${word}'`).join(" ");
  await Deno.writeTextFile(output, `#!/bin/sh\nexec ${quoted} "$@"\n`, { mode: 0o700 });
  await checkExecutable(output, t);
});

Deno.test("deno run with these permissions refuses to import modules from URLs", {
  ignore: needed.ignore || needs("net").ignore,
}, async () => {
  let requests = 0;
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, () => {
    requests++;
    return new Response("", { headers: { "Content-Type": "text/javascript" } });
  });
  const tryImport = async (flags: readonly string[]) => {
    const { stdout } = await new Deno.Command(Deno.execPath(), {
      args: [...["run", "--quiet", "--no-lock", ...flags, "--allow-import=127.0.0.1", probe], ...[
        "import",
        `http://127.0.0.1:${server.addr.port}/`,
      ]],
    }).output();
    return JSON.parse(new TextDecoder().decode(stdout));
  };
  assertEquals(await tryImport(permissions), { import: "TypeError" });
  assertEquals(requests, 0);
  const others = permissions.filter((flag) => flag !== "--no-remote");
  assertEquals(await tryImport(others), { import: "done" }, "otherwise the refusal above proves nothing");
});

Deno.test("the self-extracting executable", needed, async (t) => {
  using temporary = new TempDirectory({ prefix: "ring build " });
  const directory = temporary.path;
  const output = join(directory, "ring");
  await buildSelfExtracting({ files: await probeFiles("script"), output });
  assertEquals(namesIn(directory), ["ring"]);
  await t.step("can be started twice at the same time before it is unpacked", async () => {
    const runs = await Promise.all([run(output, ["args", "1"]), run(output, ["args", "2"])]);
    assertEquals(runs.map(({ stdout }) => stdout), ['["1"]\n', '["2"]\n']);
  });
  await checkExecutable(output, t);
  await t.step("keeps compiled code, but not in Deno's cache, which nothing checks", () => {
    const kept = [...namesBelow(join(directory, "cache"))];
    assert(kept.includes("args"));
    assertEquals(kept.filter((name) => name.includes("code_cache")), []);
  });
  await t.step("names the folder to delete if an unpacked file is damaged", async () => {
    const cache = join(directory, "cache/ring");
    const folder = join(cache, ...namesIn(cache));
    for (const path of [join(folder, "client.js"), join(folder, "start.js")]) {
      const zeros = new Uint8Array(Deno.statSync(path).size);
      Deno.removeSync(path);
      Deno.writeFileSync(path, zeros, { mode: 0o500 });
      const { code, stderr } = await run(output, ["args"]);
      assertStringIncludes(stderr, `ring: The program in ${folder}/ seems damaged`);
      assertEquals(code, 1);
    }
  });
});

Deno.test("a file of deno compile has the program and its flags, and is kept only if it works", needed, async () => {
  using temporary = new TempDirectory({ prefix: "ring build " });
  const directory = temporary.path;
  const output = join(directory, "ring");
  await Deno.writeTextFile(output, "the earlier program");
  await writeProgramFiles(await probeFiles("module"), join(directory, "files"));
  const lib = new URL("../../../lib/build/", import.meta.url);
  const build = `
    import { buildCompiled } from "${lib}executable.ts";
    import { tryRing } from "${lib}trial.ts";
    const files = new Map(["start.js", "client.js"].map((name) => [name, Deno.readFileSync("files/" + name)]));
    console.log(await buildCompiled({
      files,
      output: "ring",
      flags: ${JSON.stringify(compiledFlags(built))},
      tryRing: ([path]) => Deno.copyFile(path, "tried").then(() => tryRing([path])),
    }));`;
  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["eval", "--no-config", build],
    cwd: directory,
    // Any executable serves as the runtime for making the file, which then does not work.
    env: { DENORT_BIN: "/bin/sh", NO_COLOR: "1" },
  }).output();
  const decoder = new TextDecoder("latin1");
  const reason = /^The file of deno compile does not work, as its server does not start: .+\n$/;
  assertMatch(decoder.decode(stdout), reason, decoder.decode(stderr));
  assertEquals(await Deno.readTextFile(output), "the earlier program");
  assertEquals(namesIn(directory), ["files", "ring", "tried"]);
  const archive = decoder.decode(await Deno.readFile(join(directory, "tried")));
  const texts = ["connect to a public address", '"deny_net":["169.254.0.0/16"', "worker-options"];
  for (const text of texts) assert(archive.includes(text), text);
});

/** The names of all files in a directory and its subdirectories. */
function* namesBelow(directory: string): Generator<string> {
  for (const { name, isDirectory } of Deno.readDirSync(directory)) {
    if (isDirectory) yield* namesBelow(join(directory, name));
    else yield name;
  }
}

function namesIn(directory: string): readonly string[] {
  return [...Deno.readDirSync(directory)].map((entry) => entry.name).sort();
}

Deno.test("the program for clients imports only the commands of the server at run time", needed, async () => {
  const program = await Deno.readTextFile(`${ringProgram()}/client.js`);
  assert(!program.includes('"node:http"'), "a client loads the modules of a web server, which slows its start");
  const imported = [...program.matchAll(/\bimport\("([^"]+)"\)/g)].map(([, path]) => path);
  assertEquals(imported.sort(), [
    "./lib/cli/ring_server.ts", // the same module, as `main.ts` names it
    "./server/server.ts",
    "./service/upgrade.ts",
    "./teaching/grade.ts",
    "./teaching/lab.ts",
  ]);
});

Deno.test("the same sources give the same program in every folder", needed, async () => {
  const program = await Deno.readTextFile(`${ringProgram()}/ring.js`);
  // Modules outside the project are named without their folders.
  assert(program.includes("\n// @logtape/logtape/"));
  assert(!program.includes("xoroshiro128plus"), "the program contains fast-check");
  assertEquals(program.match(/^\/\/ \.\.\/.*$/gm), null);
  assert(!program.includes("ring-build-"), "the program names the temporary folder of the build");
});
