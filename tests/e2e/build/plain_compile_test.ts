/**
 * The file of `deno compile main.ts`, with the README's flags and with `-P`. If Deno's runtime cannot be downloaded,
 * `deno run` plays it with the same flags.
 */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { fileURLToPath } from "node:url";
import config from "../../../deno.json" with { type: "json" };
import { eventually } from "../../support/eventually.ts";
import { readPage } from "../../support/manual_pages.ts";
import { type Machine, waitForRing } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram } from "../web_front.ts";

const root = fileURLToPath(new URL("../../../", import.meta.url));
const source = [`--config=${root}deno.json`, `${root}main.ts`];
const ip = "127.0.1.1";
const plainFlags = ["--no-code-cache", `--allow-net=${ip}`, "--allow-read", "--allow-write"];
const fullBuild = "build it with `deno task compile`";

/** The packages that the program imports, and `@noble/hashes`, which `@exodus/bytes` names. */
const packages = [
  ...["@exodus/bytes", "@logtape/logtape", "@noble/hashes", "deno-std", "hash-wasm", "ignore"],
  ...["lru-cache", "negotiator", "p-limit", "p-map", "smol-toml", "uqr"],
];

testOnMachine("a plain deno compile stores its permissions, and no package of the tests", async (machine) => {
  assertStringIncludes(readPage("README.md"), `deno compile ${plainFlags.join(" ")} -o ring main.ts`);
  for (const [flags, hosts] of [[plainFlags, [ip]], [["-P"], config.permissions.default.net]] as const) {
    // Any executable serves as the runtime for making the file.
    const { code, stderr } = await compile(machine, { flags, env: { DENORT_BIN: "/bin/true" } });
    assertEquals(code, 0, stderr);
    const file = await Deno.readTextFile(machine.path("ring"));
    const stored = JSON.parse(/\{"allow_env":[^}]*\}/.exec(file)?.[0] ?? "");
    assertEquals([stored.allow_net, stored.allow_run, stored.allow_ffi], [hosts, null, null]);
    const names = new Set(Object.values(config.imports).flatMap((target) => /^npm:(.+)@/.exec(target)?.[1] ?? []));
    assertEquals([...names].filter((name) => new RegExp(`"name": ?"${name}"`).test(file)).sort(), packages);
  }
});

testOnMachine("the file of a plain deno compile is a working ring, and never prompts", async (machine, t) => {
  const program = await build(machine, plainFlags);
  // Neither variable is granted. The first one would be an error.
  const env = { RING_MEMORY: "perhaps", XDG_CACHE_HOME: machine.path("cache") };
  const type = (line: string) => typeAtTerminal(machine, { program, line, env });
  const first = await machine.startServer(["--port", "0", "--http-port", "0"], { ip, program, env });
  const port = `--port ${first.port}`;
  const joining = `--port 0 --http-port 0 --prev-port ${first.port}`;
  const second = await machine.startServer(joining.split(" "), { ip, program, env });
  await waitForRing([first, second]);
  const web = (await second.waitForLine(/^web /)).slice("web ".length);

  await t.step("a file that one server gets comes from the other, also over HTTP", async () => {
    await Deno.writeTextFile(machine.path("a.txt"), "abc");
    await Deno.copyFile(`${root}test_files/images/ring.png`, machine.path("a.png"));
    for (const line of ["client --put a.txt", "put a.png", "backup saved"]) {
      const { code, stdout } = await type(`${line} ${port}`);
      assertEquals(code, 0, stdout);
    }
    assertStringIncludes((await type(`client --get a.txt --port ${second.port}`)).stdout, "abc");
    assertEquals(await (await fetch(`${web}a.txt`)).text(), "abc");
  });

  await t.step("the page, the lab and small pictures name the full build", async () => {
    for (const path of ["", "_ring/", "_ring/lab/", "_ring/picture?name=a.png&size=tile"]) {
      const response = await fetch(web + path);
      assertStringIncludes(await response.text(), fullBuild);
      assertEquals(response.status, 501);
    }
  });

  const otherHost = `add --allow-net=${machine.ip} to \`deno compile\``;
  for (
    const [line, text] of [
      ["lab", fullBuild],
      ["service", fullBuild],
      ["upgrade a.txt", fullBuild],
      ["--licenses", fullBuild],
      [`status --ip ${machine.ip}`, otherHost],
      [`server --memory --ip ${machine.ip}`, otherHost],
      [`mirror mirrored ${port}`, "--allow-sys=statfs"],
      ["grade -- true", "--allow-run"],
    ] as const
  ) {
    await t.step(`ring ${line.split(" ")[0]} says in one line what it lacks`, async () => {
      const { code, stdout } = await type(line);
      assertStringIncludes(stdout, text);
      assertEquals([code, stdout.trim().split("\n").length], [1, 1], stdout);
    });
  }

  await t.step("a server at a terminal says that it cannot see its free room", async () => {
    const args = ["server", ...joining.split(" ")];
    const { stdout } = await machine.run(args, { program: atTerminal(program), until: /statfs|Deno requests/ });
    assertMatch(stdout, /cannot see the free disk space.*--allow-sys=statfs/);
    assert(!stdout.includes("Deno requests"), stdout);
  });

  await t.step("a client without a server does not blame a permission", async () => {
    assertEquals(await second.stop("SIGTERM"), 0);
    assertEquals((await type(`status --port ${second.port}`)).code, 5);
  });
}, needsProgram("script"));

testOnMachine("a file without any permission names a flag", async (machine) => {
  const { stdout } = await typeAtTerminal(machine, { program: await build(machine, []), line: "server" });
  assertStringIncludes(stdout, "add --allow-read to `deno compile`");
}, needsProgram("script"));

testOnMachine("a server at a host name asks for the flag of its address", async (machine) => {
  const program = await build(machine, [...plainFlags, "--allow-net=localhost"]);
  const line = "server --memory --ip localhost --port 0 --http-port 0";
  assertMatch((await typeAtTerminal(machine, { program, line })).stdout, /add --allow-net=(127\.0\.0\.1|\[::1\]) /);
}, needsProgram("script"));

testOnMachine("the file of deno compile -P reads variables, and sees its free room", async (machine) => {
  const program = await build(machine, ["-P"]);
  const env = { RING_PORT: "5000", RING_PRIVAT: "true" };
  const server = await machine.startServer([], { program, env });
  assertEquals(server.port, 5000);
  await eventually(() => server.stderr.includes("did you mean RING_PRIVATE?"));
  assertEquals((await typeAtTerminal(machine, { program, line: `status --ip ${machine.ip}`, env })).code, 0);
  assert(!server.stderr.includes("--allow-"), server.stderr);
}, needsProgram("script"));

/** Compiles `./ring`. `deno task check` checks the types. */
function compile(machine: Machine, { flags, env = {} }: { flags: readonly string[]; env?: Record<string, string> }) {
  return machine.run(["compile", "--no-check", ...flags, "-o", "ring", ...source], { program: [Deno.execPath()], env });
}

/** Builds the file with these flags, and returns the command that starts it. */
async function build(machine: Machine, flags: readonly string[]): Promise<readonly string[]> {
  const { code, stderr } = await compile(machine, { flags });
  if (code === 0) return [machine.path("ring")];
  assertStringIncludes(stderr, "Setting up base binary");
  console.info("The plain build is played with deno run, as Deno's runtime cannot be downloaded.");
  // Takes the place of the real file, so that no command can make a folder with this name.
  await Deno.writeTextFile(machine.path("ring"), "");
  await Deno.writeTextFile(machine.path("standalone.js"), "Deno.build = { ...Deno.build, standalone: true };");
  return [Deno.execPath(), "run", "--quiet", ...flags, `--preload=${machine.path("standalone.js")}`, ...source];
}

function atTerminal(program: readonly string[]): readonly string[] {
  return [
    "bash",
    "-c",
    'unset DENO_NO_PROMPT; SHELL=$BASH exec script -qfec "exec ${*@Q}" /dev/null',
    "bash",
    ...program,
  ];
}

/** Runs a command at a terminal, and asserts that Deno does not prompt. All output is in `stdout`. */
async function typeAtTerminal(
  machine: Machine,
  { program, line, env = {} }: { program: readonly string[]; line: string; env?: Record<string, string> },
) {
  const result = await machine.run(line.split(" "), { program: atTerminal(program), env, until: /Deno requests/ });
  assert(!result.stdout.includes("Deno requests"), result.stdout);
  return result;
}
