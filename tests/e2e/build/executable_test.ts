/**
 * Builds both forms of the executable with `probe.ts` in place of ring. Building takes seconds, so each form is built
 * once for all checks.
 */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import {
  buildExecutable,
  buildSelfExtracting,
  compileArguments,
} from "../../../lib/build/executable.ts";
import { netHosts, runtimeFlags } from "../../../lib/build/permissions.ts";
import { BuildError } from "../../../lib/build/run_deno.ts";
import { needs } from "../../permission.ts";
import { ringBundle } from "../ring_bundle.ts";

const needed: { ignore: boolean } = Deno.build.os === "windows"
  ? { ignore: true }
  : needs("run", "read", "write", "env");

const probe = fileURLToPath(new URL("./probe.ts", import.meta.url));
const ring = fileURLToPath(new URL("../../../main.ts", import.meta.url));
const permissions = runtimeFlags();

/** The expected result of each attempt in `probe.ts`. */
const outcomes: Readonly<Record<string, string>> = {
  "connect to a public address": "NotCapable",
  "connect to a public name": "NotCapable",
  "listen on every interface": "done",
  "listen on loopback": "done",
  "listen on localhost": "done",
  "run a program": "NotCapable",
  "call a foreign function": "NotCapable",
  "read the host's name": "done",
  "list the network interfaces": "NotCapable",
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

function testBuild(
  name: string,
  body: (directory: string, t: Deno.TestContext) => Promise<void>,
  { ignore = false }: { ignore?: boolean } = {},
) {
  Deno.test({
    name,
    ignore: needed.ignore || ignore,
    fn: async (t) => {
      const directory = await Deno.makeTempDir({ prefix: "ring build " });
      try {
        await body(directory, t);
      } finally {
        await Deno.remove(directory, { recursive: true });
      }
    },
  });
}

function spawn(output: string, args: readonly string[]): Deno.ChildProcess {
  return new Deno.Command(output, {
    args: [...args],
    clearEnv: true,
    env: { PATH: "/usr/bin:/bin", XDG_CACHE_HOME: join(dirname(output), "cache"), HOME: "/" },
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
    const args = [
      "a b",
      "",
      "--",
      "--allow-all",
      "-",
      "it's",
      '"',
      "line\nbreak",
      "$(id)",
      "*",
      "",
    ];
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
  await t.step(
    "reads and writes nothing outside a directory to which it confines itself",
    async () => {
      const directory = join(dirname(output), "data");
      await Deno.mkdir(directory, { recursive: true });
      await Deno.writeTextFile(join(directory, "inside"), "");
      await Deno.writeTextFile(join(directory, "../outside"), "");
      const { stdout, stderr } = await run(output, ["confined", directory], "y\ny\ny\n");
      assertEquals([JSON.parse(stdout), stderr], [confinedOutcomes, ""]);
      await Deno.remove(directory, { recursive: true });
      await Deno.remove(join(directory, "../outside"));
    },
  );
}

testBuild("deno run enforces the same permissions as the executable", async (directory, t) => {
  const output = join(directory, "ring");
  const words = [Deno.execPath(), "run", "--quiet", ...permissions, probe];
  const quoted = words.map((word) => `'${word}'`).join(" ");
  // Uses the modules that are already in the cache of this user.
  const cache = `DENO_DIR='${await denoDirectory()}'`;
  await Deno.writeTextFile(output, `#!/bin/sh\n${cache} exec ${quoted} "$@"\n`, { mode: 0o700 });
  await checkExecutable(output, t);
});

testBuild("deno run with these permissions refuses to import modules from URLs", async () => {
  let requests = 0;
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, () => {
    requests++;
    return new Response("", { headers: { "Content-Type": "text/javascript" } });
  });
  const tryImport = async (flags: readonly string[]) => {
    const { stdout } = await new Deno.Command(Deno.execPath(), {
      args: [
        ...["run", "--quiet", "--no-lock", ...flags, "--allow-import=127.0.0.1", probe],
        ...["import", `http://127.0.0.1:${server.addr.port}/`],
      ],
    }).output();
    return JSON.parse(new TextDecoder().decode(stdout));
  };
  assertEquals(await tryImport(permissions), { import: "TypeError" });
  assertEquals(requests, 0);
  const others = permissions.filter((flag) => flag !== "--no-remote");
  assertEquals(
    await tryImport(others),
    { import: "done" },
    "otherwise the refusal above proves nothing",
  );
}, needs("net"));

testBuild("buildExecutable() makes an executable", async (directory, t) => {
  const output = join(directory, "ring");
  const reasons: string[] = [];
  const form = await buildExecutable({ main: probe, output, permissions }, (reason) => {
    reasons.push(reason);
  });
  assertEquals(namesIn(directory), ["ring"]);
  assertEquals(reasons.length, form === "selfExtracting" ? 1 : 0);
  assert(reasons.every((reason) => !reason.includes("\n")), "the reason is one line");
  if (form === "compiled") {
    await t.step("compiled", (t) => checkExecutable(output, t));
    await buildSelfExtracting({ main: probe, output, permissions });
  }
  await t.step("self-extracting", async (t) => {
    await t.step("can be started twice at the same time before it is unpacked", async () => {
      const runs = await Promise.all([run(output, ["args", "1"]), run(output, ["args", "2"])]);
      assertEquals(runs.map(({ stdout }) => stdout), ['["1"]\n', '["2"]\n']);
    });
    await checkExecutable(output, t);
    await t.step("keeps no compiled code, because V8 would run it even if it were damaged", () => {
      const kept = [...namesBelow(join(directory, "cache"))];
      assert(kept.includes("ring.js"));
      assertEquals(kept.filter((name) => name.includes("code_cache")), []);
    });
  });
});

const embedded: readonly { main: string; texts: readonly string[] }[] = [
  { main: probe, texts: ["connect to a public address", "closestString"] },
  { main: ring, texts: ["runServer", "runClient", "mergeMember", "@logtape", "deno-std"] },
];

for (const { main, texts } of embedded) {
  testBuild(`deno compile embeds ${basename(main)} and its permissions`, async (directory) => {
    const output = join(directory, "ring");
    const [compile = "", ...words] = compileArguments({ main, output, permissions });
    const { code, stderr } = await new Deno.Command(Deno.execPath(), {
      // `deno task check` checks the types.
      args: [compile, "--no-check", ...words],
      cwd: dirname(main),
      // Any executable serves as the base for making the archive.
      env: { DENORT_BIN: "/bin/sh", NO_COLOR: "1" },
    }).output();
    assertEquals(code, 0, new TextDecoder().decode(stderr));
    const archive = new TextDecoder("latin1").decode(await Deno.readFile(output));
    for (const text of [...texts, ...netHosts]) assert(archive.includes(text), text);
    assert(
      !archive.includes("xoroshiro128plus"),
      "the program contains fast-check, which only tests need",
    );
  });
}

testBuild("buildExecutable() leaves the executable alone when it fails", async (directory) => {
  const output = join(directory, "ring");
  const broken = join(directory, "broken.ts");
  await Deno.writeTextFile(output, "the earlier program");
  await Deno.writeTextFile(broken, "const text: string = 1;\n");
  const build = () => buildExecutable({ main: broken, output, permissions }, () => {});
  await assertRejects(build, BuildError, "is not assignable to type 'string'");
  assertEquals(await Deno.readTextFile(output), "the earlier program");
  assertEquals(namesIn(directory), ["broken.ts", "ring"]);
});

async function denoDirectory(): Promise<string> {
  const { stdout } = await new Deno.Command(Deno.execPath(), { args: ["info", "--json"] }).output();
  const info: unknown = JSON.parse(new TextDecoder().decode(stdout));
  if (typeof info === "object" && info !== null && "denoDir" in info) return String(info.denoDir);
  throw new Error("deno info does not name its directory");
}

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

Deno.test(
  "the program for clients imports only the commands of the server at run time",
  needed,
  async () => {
    const program = await Deno.readTextFile(ringBundle("client"));
    const imported = [...program.matchAll(/\bimport\("([^"]+)"\)/g)].map(([, path]) => path);
    assertEquals(imported.sort(), [
      "./grade/grade_command.ts",
      "./server/lab_command.ts",
      "./server/server_command.ts",
      "./server/upgrade_command.ts",
    ]);
  },
);

Deno.test("the same sources give the same program in every folder", needed, async () => {
  const program = await Deno.readTextFile(ringBundle("ring"));
  // Modules outside the project are named without their folders.
  assert(program.includes("\n// @logtape/logtape/"));
  assertEquals(program.match(/^\/\/ \.\.\/.*$/gm), null);
  assert(!program.includes("ring-build-"), "the program names the temporary folder of the build");
});
