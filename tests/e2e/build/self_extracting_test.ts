/**
 * Tests the head of the self-extracting executable. In place of Deno, the executable contains a shell script that
 * prints how it was run. `executable_test.ts` tests the executable with Deno.
 */
import { assert, assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { join } from "node:path";
import { writeSelfExtracting } from "../../../lib/build/executable.ts";
import { commonFlags } from "../../../lib/build/permissions.ts";
import type { ProgramFiles } from "../../../lib/build/program_files.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { TempDirectory } from "../../support/temp_directory.ts";

const needed: { ignore: boolean } = Deno.build.os === "windows"
  ? { ignore: true }
  : needs("run", "read", "write", "sys");

/**
 * Answers the question for the permissions with `RING_ANSWER`. Otherwise writes its process number, umask, directory
 * and arguments, each ended by NUL; then its environment.
 */
const proxy = `#!/bin/sh
if [ "$1" = --version ]; then exit 0; fi
case "$*" in *--permissions*) echo "$RING_ANSWER"; exit "\${RING_CODE-0}" ;; esac
printf '%s\\0' "$$" "$(umask)" "$(pwd)" "$@" '' 
exec env
`;

const texts = { "start.js": "// the start\n", "ring.js": "// the program\n", "client.js": "//\n" };

function filesWith(texts: Readonly<Record<string, string>>): ProgramFiles {
  return new Map(Object.entries(texts).map(([name, text]) => [name, new TextEncoder().encode(text)]));
}

interface Setting {
  readonly directory: string;
  /** The executable. */
  readonly ring: string;
  /** The absolute path of a folder for caches, which is made for this test. */
  readonly cache: string;
}

interface Report {
  readonly code: number;
  readonly stderr: string;
  readonly pid: number;
  readonly umask: string;
  readonly directory: string;
  readonly args: readonly string[];
  readonly environment: ReadonlyMap<string, string>;
}

/** Builds an executable around the stand-in for Deno, in a new folder below `parent`. */
async function buildHead({ parent }: { parent?: string } = {}): Promise<Setting & Disposable> {
  const temporary = new TempDirectory({ prefix: "ring test ", ...(parent && { dir: parent }) });
  const directory = await Deno.realPath(temporary.path);
  const ring = join(directory, "ring");
  const runtime = join(directory, "deno");
  await Deno.writeTextFile(runtime, proxy);
  await writeSelfExtracting({ files: filesWith(texts), runtime, output: ring });
  const cache = join(directory, "cache");
  return { directory, ring, cache, [Symbol.dispose]: () => temporary[Symbol.dispose]() };
}

interface StartOptions {
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd?: string;
  readonly uid?: number;
}

async function start(command: string, { args = [], env = {}, cwd, uid }: StartOptions): Promise<Report> {
  const child = await spawn(command, {
    args: [...args],
    clearEnv: true,
    env: { PATH: "/usr/bin:/bin:/usr/sbin:/sbin", ...env },
    ...(cwd !== undefined && { cwd }),
    ...(uid !== undefined && { uid, gid: uid }),
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  });
  const output = await child.output();
  const text = new TextDecoder().decode(output.stdout);
  const [pid = "", umask = "", directory = "", ...rest] = text.split("\0");
  const environment = (rest.pop() ?? "").split("\n").filter((line) => line !== "");
  assertEquals(pid === "" ? child.pid : Number(pid), child.pid, "the head execs");
  return {
    code: output.code,
    stderr: new TextDecoder().decode(output.stderr),
    pid: child.pid,
    umask,
    directory,
    args: rest.slice(0, -1),
    environment: new Map(environment.map((line) => {
      const equals = line.indexOf("=");
      return [line.slice(0, equals), line.slice(equals + 1)];
    })),
  };
}

/**
 * Starts a program that has just been written. Tries again after ETXTBSY: if another test starts a process at the
 * same time, that process inherits the open file, and keeps it open for writing until it calls exec.
 */
function spawn(command: string, options: Deno.CommandOptions): Promise<Deno.ChildProcess> {
  return eventually(() => {
    try {
      return new Deno.Command(command, options).spawn();
    } catch (error) {
      if (error instanceof Error && error.message.includes("Text file busy")) return undefined;
      throw error;
    }
  }, { what: "the executable to be closed" });
}

/** The arguments of the program, which follow those of `deno run`. */
function programArgs(report: Report): readonly string[] {
  return report.args.slice(report.args.findIndex((arg) => arg.endsWith("/start.js")) + 1);
}

/** The only directory into which the executable has unpacked its files. */
function unpackedDirectory(parent: string): string {
  const [entry, ...others] = [...Deno.readDirSync(parent)];
  assert(entry !== undefined && others.length === 0, "one directory");
  return join(parent, entry.name);
}

function assertUnpacked(directory: string): void {
  const names = [...Deno.readDirSync(directory)].map((entry) => entry.name).sort();
  assertEquals(names, ["client.js", "deno", "ring.js", "start.js", "used"]);
  assertEquals(Deno.readTextFileSync(join(directory, "deno")), proxy);
  for (const [name, text] of Object.entries(texts)) {
    assertEquals(Deno.readTextFileSync(join(directory, name)), text);
  }
}

Deno.test("the self-extracting head passes every argument exactly", needed, async () => {
  using setting = await buildHead();
  const { ring, cache } = setting;
  const args = ["a b", "", "--", "--foo", "-", "it's", '"', "line\nbreak", "$(id)", "`id`", "*", ""];
  const report = await start(ring, { args, env: { XDG_CACHE_HOME: cache } });
  assertEquals(report.stderr, "");
  assertEquals(programArgs(report), args);
});

Deno.test("the self-extracting head runs Deno with the permissions that the program names", needed, async () => {
  using setting = await buildHead();
  const { directory, ring, cache } = setting;
  // As a pattern, the first flag would match this file.
  await Deno.writeTextFile(join(directory, "--allow-net=2"), "");
  const flags = ["--allow-net=[2001:db8::1]", "--allow-run"];
  const env = { XDG_CACHE_HOME: cache, RING_ANSWER: flags.join(" ") };
  const { args } = await start(ring, { env, cwd: directory });
  assertEquals(args.slice(0, commonFlags.length + 3), ["run", ...flags, ...commonFlags]);
});

Deno.test("the self-extracting head runs no command if the program cannot name its permissions", needed, async () => {
  using setting = await buildHead();
  const { ring, cache } = setting;
  const { code, args } = await start(ring, { env: { XDG_CACHE_HOME: cache, RING_CODE: "2" } });
  assertEquals([code, args], [2, []]);
});

Deno.test("the self-extracting head starts although it cannot note the use of its cache", needed, async () => {
  using setting = await buildHead();
  const options = { env: { XDG_CACHE_HOME: setting.cache } };
  await start(setting.ring, options);
  // Not even root can write to a folder as to a file.
  const used = join(unpackedDirectory(join(setting.cache, "ring")), "used");
  await Deno.remove(used);
  await Deno.mkdir(used);
  assertEquals((await start(setting.ring, options)).code, 0);
});

Deno.test("the self-extracting head removes unpacked versions that were not started for a month", needed, async () => {
  using setting = await buildHead();
  const { ring, cache } = setting;
  const longAgo = new Date(Date.now() - 40 * 24 * 3600 * 1000);
  for (const [name, isUsed] of [["0a", false], ["0b", true], ["notes", false]] as const) {
    const old = join(cache, "ring", name);
    await Deno.mkdir(old, { recursive: true });
    await Deno.writeTextFile(join(old, "used"), "");
    if (!isUsed) await Deno.utime(join(old, "used"), longAgo, longAgo);
    await Deno.utime(old, longAgo, longAgo);
  }
  assertEquals((await start(ring, { env: { XDG_CACHE_HOME: cache } })).code, 0);
  const kept = [...Deno.readDirSync(join(cache, "ring"))].map(({ name }) => name);
  assertEquals(kept.filter((name) => name.length < 10).sort(), ["0b", "notes"]);
});

Deno.test("the self-extracting head passes only the variables that the program may read", needed, async () => {
  using setting = await buildHead();
  const { ring, cache } = setting;
  const { environment } = await start(ring, {
    env: {
      XDG_CACHE_HOME: cache,
      NO_COLOR: "a value with 'quotes'",
      TZ: "Asia/Tokyo",
      DENO_DIR: "/nowhere",
      DENO_V8_FLAGS: "--help",
      DENO_SERVE_ADDRESS: "tcp:0.0.0.0:1",
      NODE_OPTIONS: "--help",
      SECRET: "1",
    },
  });
  assertEquals(environment.get("NO_COLOR"), "a value with 'quotes'");
  assertEquals(environment.get("TZ"), "Asia/Tokyo");
  assertEquals(environment.get("DENO_DIR"), `${unpackedDirectory(`${cache}/ring`)}/deno_dir`);
  for (const name of ["DENO_V8_FLAGS", "DENO_SERVE_ADDRESS", "NODE_OPTIONS", "SECRET", "LANG"]) {
    assertEquals(environment.has(name), false, name);
  }
});

Deno.test(
  "the self-extracting head passes on the flags in variables, and hides their values from other users",
  needed,
  async () => {
    using setting = await buildHead();
    const { ring, cache } = setting;
    const secret = Secret.generate();
    const variables = { RING_SECRET: secret, RING_NOTIFY: `https://a.example/${secret}?a b "c" $d` };
    const env = { XDG_CACHE_HOME: cache, ...variables };
    const { environment, args } = await start(ring, { env });
    for (const [name, value] of Object.entries(variables)) {
      assertEquals(environment.get(name), value);
    }
    // Other users can see the arguments of a process.
    assertEquals(args.filter((arg) => arg.includes(secret)), []);
  },
);

Deno.test("the self-extracting head keeps the directory and the umask of the user", needed, async () => {
  using setting = await buildHead();
  const { directory, ring, cache } = setting;
  const args = ["-c", 'umask 027; exec "$0"', ring];
  const first = await start("/bin/sh", { args, cwd: directory, env: { XDG_CACHE_HOME: cache } });
  assertEquals([first.directory, first.umask], [directory, "0027"]);
});

Deno.test("the self-extracting head unpacks once, into a directory that only the user can enter", needed, async () => {
  using setting = await buildHead();
  const { ring, cache } = setting;
  const env = { XDG_CACHE_HOME: cache };
  await start(ring, { env });
  const unpacked = unpackedDirectory(`${cache}/ring`);
  assertUnpacked(unpacked);
  const before = await Deno.stat(`${unpacked}/deno`);
  assertEquals(await modeOf(unpacked), 0o700);
  await start(ring, { env });
  assertEquals((await Deno.stat(`${unpacked}/deno`)).ino, before.ino);
});

Deno.test(
  "the self-extracting head works if it is started through a symbolic link, the PATH or sh",
  needed,
  async () => {
    using setting = await buildHead();
    const { directory, ring, cache } = setting;
    const bin = join(directory, "bin");
    await Deno.mkdir(bin);
    await Deno.symlink(ring, join(bin, "linked"));
    const env = { XDG_CACHE_HOME: cache };
    const path = { ...env, PATH: `${bin}:/usr/bin:/bin` };
    const starts: readonly [string, StartOptions][] = [
      [join(bin, "linked"), { args: ["x"], env }],
      ["/bin/sh", { args: ["-c", "exec linked x"], env: path }],
      ["/bin/sh", { args: ["ring", "x"], env, cwd: directory }],
      ["/bin/sh", { args: ["./ring", "x"], env, cwd: directory }],
    ];
    for (const [command, options] of starts) {
      // Empties the cache, because only the first start reads the executable itself.
      await Deno.remove(cache, { recursive: true }).catch(ignoreNotFound);
      const child = await spawn(command, {
        args: [...options.args ?? []],
        clearEnv: true,
        env: { PATH: "/usr/bin:/bin", ...options.env },
        ...(options.cwd !== undefined && { cwd: options.cwd }),
        stdout: "piped",
        stderr: "piped",
      });
      const { code, stdout, stderr } = await child.output();
      assertEquals([code, new TextDecoder().decode(stderr)], [0, ""]);
      assertStringIncludes(new TextDecoder().decode(stdout), "/start.js\0x\0");
    }
  },
);

const damages: Readonly<Record<string, (unpacked: string) => Promise<void>>> = {
  "a truncated runtime": async (unpacked) => {
    await Deno.chmod(`${unpacked}/deno`, 0o700);
    await Deno.truncate(`${unpacked}/deno`, 10);
    await Deno.chmod(`${unpacked}/deno`, 0o500);
  },
  "a missing runtime": (unpacked) => Deno.remove(`${unpacked}/deno`),
  "a missing program": (unpacked) => Deno.remove(`${unpacked}/ring.js`),
  "a missing client": (unpacked) => Deno.remove(`${unpacked}/client.js`),
  "a longer program": async (unpacked) => {
    await Deno.remove(`${unpacked}/ring.js`);
    await Deno.writeTextFile(`${unpacked}/ring.js`, "// another program\n", { mode: 0o500 });
  },
  "a runtime that others may write": (unpacked) => Deno.chmod(`${unpacked}/deno`, 0o777),
  "a runtime that is a link": async (unpacked) => {
    await Deno.remove(`${unpacked}/deno`);
    await Deno.symlink("/bin/sh", `${unpacked}/deno`);
  },
  "a runtime that is a directory": async (unpacked) => {
    await Deno.remove(`${unpacked}/deno`);
    await Deno.mkdir(`${unpacked}/deno/deno`, { recursive: true });
  },
  "a directory that others may enter": (unpacked) => Deno.chmod(unpacked, 0o755),
};

for (const [damage, inflict] of Object.entries(damages)) {
  Deno.test(`the self-extracting head mends ${damage}`, needed, async () => {
    using setting = await buildHead();
    const { ring, cache } = setting;
    const env = { XDG_CACHE_HOME: cache };
    await start(ring, { env });
    const unpacked = unpackedDirectory(`${cache}/ring`);
    await inflict(unpacked);
    const report = await start(ring, { args: ["x"], env });
    assertEquals([report.code, report.stderr, programArgs(report)], [0, "", ["x"]]);
    assertUnpacked(unpacked);
    assertEquals(await modeOf(unpacked), 0o700);
  });
}

Deno.test("the self-extracting head takes Deno from another version only if it is the same", needed, async () => {
  using setting = await buildHead();
  const { ring, cache } = setting;
  // Without its end, the executable starts only if it finds Deno elsewhere.
  await Deno.truncate(ring, (await Deno.stat(ring)).size - 20);
  const codeBeside = async (name: string, { text = proxy, mode = 0o500, uid = Deno.uid() }) => {
    const other = join(cache, "ring", name);
    await Deno.mkdir(other, { recursive: true });
    await Deno.writeTextFile(`${other}/deno`, text, { mode });
    await Deno.chown(`${other}/deno`, uid, null);
    return (await start(ring, { env: { XDG_CACHE_HOME: cache, TMPDIR: cache } })).code;
  };
  assertEquals(await codeBeside("0a", { text: proxy.replace("exec env", "exec pwd") }), 1);
  assertEquals(await codeBeside("0b", { mode: 0o777 }), 1);
  if (Deno.uid() === 0) assertEquals(await codeBeside("0c", { uid: 1 }), 1);
  assertEquals(await codeBeside("0d", {}), 0);
});

Deno.test("the self-extracting head works if its first start happens eight times at once", needed, async () => {
  using setting = await buildHead();
  const { ring, cache } = setting;
  const args = ["x"];
  const starts = Array.from({ length: 8 }, () => start(ring, { args, env: { XDG_CACHE_HOME: cache } }));
  for (const report of await Promise.all(starts)) {
    assertEquals([report.code, report.stderr, programArgs(report)], [0, "", ["x"]]);
  }
  assertUnpacked(unpackedDirectory(`${cache}/ring`));
});

Deno.test("the self-extracting head unpacks under HOME if XDG_CACHE_HOME is no absolute path", needed, async () => {
  using setting = await buildHead();
  const { ring, cache } = setting;
  await start(ring, { env: { XDG_CACHE_HOME: "relative", HOME: cache } });
  assertUnpacked(unpackedDirectory(`${cache}/.cache/ring`));
});

Deno.test("the self-extracting head unpacks under TMPDIR if HOME is unset or not writable", needed, async () => {
  using setting = await buildHead();
  const { ring, cache } = setting;
  await Deno.mkdir(cache);
  const unwritable = join(cache, "unwritable");
  await Deno.mkdir(unwritable, { mode: 0o500 });
  // Root can write to every directory, so a path below a file is tested as well.
  for (const home of [{}, { HOME: "/dev/null" }, { HOME: unwritable }]) {
    const report = await start(ring, { env: { ...home, TMPDIR: cache }, args: ["x"] });
    assertEquals([report.code, report.stderr, programArgs(report)], [0, "", ["x"]]);
  }
  assertUnpacked(unpackedDirectory(`${cache}/ring-${Deno.uid()}`));
});

Deno.test("the self-extracting head makes its cache private", needed, async () => {
  using setting = await buildHead();
  const { ring, cache } = setting;
  await Deno.mkdir(join(cache, "ring"), { recursive: true });
  await Deno.chmod(join(cache, "ring"), 0o777);
  await start(ring, { env: { XDG_CACHE_HOME: cache } });
  assertEquals(await modeOf(join(cache, "ring")), 0o700);
  assertUnpacked(unpackedDirectory(`${cache}/ring`));
});

// Other users may not be allowed to enter the folder of the tests, or TMPDIR: `cwd` and `parent` are
// folders that they can enter.
Deno.test("the self-extracting head unpacks only where nobody else can write", needed, async () => {
  using setting = await buildHead({ parent: "/tmp" });
  const { directory, ring, cache } = setting;
  if (Deno.uid() !== 0) return; // Only the superuser can become two users.
  await Deno.chmod(directory, 0o755);
  await Deno.mkdir(cache);
  await Deno.chmod(cache, 0o1777);
  const another = join(cache, "another");
  await Deno.mkdir(join(another, "ring"), { recursive: true });
  await Deno.chown(join(another, "ring"), 1, 1);
  await Deno.chmod(join(another, "ring"), 0o777);
  const startAs = (uid: number, options: StartOptions) => start(ring, { ...options, uid, cwd: directory });
  const env = { XDG_CACHE_HOME: another, HOME: directory, TMPDIR: cache };
  const report = await startAs(2, { args: ["x"], env });
  assertEquals([report.code, report.stderr, programArgs(report)], [0, "", ["x"]]);
  assertUnpacked(unpackedDirectory(`${cache}/ring-2`));

  const stolen = await startAs(1, { env: { TMPDIR: cache } });
  assertEquals(stolen.code, 0);
  await Deno.rename(join(cache, "ring-1"), join(cache, "ring-3"));
  const refused = await startAs(3, { env: { TMPDIR: cache } });
  assertEquals(refused.code, 1);
  assertStringIncludes(refused.stderr, "belongs to another user");
});

Deno.test("the self-extracting head reports a damaged executable in one line", needed, async () => {
  using setting = await buildHead();
  const { ring, cache } = setting;
  const whole = await Deno.stat(ring);
  await Deno.truncate(ring, whole.size - 20);
  const env = { XDG_CACHE_HOME: cache, HOME: cache, TMPDIR: cache };
  const report = await start(ring, { env });
  assertEquals(report.code, 1);
  assertEquals(report.stderr.trimEnd().split("\n").length, 1, report.stderr);
  assertStringIncludes(report.stderr, "Cannot unpack");
  assertStringIncludes(report.stderr, "unexpected end of file");
});

Deno.test("the self-extracting head says if it may be for another processor", needed, async () => {
  using setting = await buildHead();
  const { directory, cache } = setting;
  const [runtime, output] = [join(directory, "deno"), join(directory, "other")];
  // An ELF file for a processor that does not exist.
  await Deno.writeFile(runtime, new Uint8Array([127, 69, 76, 70, 2, 1, 1, ...Array(11), 254, 254]));
  await writeSelfExtracting({ files: filesWith(texts), runtime, output });
  const { code, stderr } = await start(output, { env: { XDG_CACHE_HOME: cache, TMPDIR: cache } });
  assertEquals(code, 1);
  assertStringIncludes(stderr, "perhaps this file is for another processor");
});

Deno.test({
  name: "writeSelfExtracting() names the content by the program and the runtime",
  ...needed,
  fn: async () => {
    const directory = await Deno.makeTempDir();
    try {
      const runtime = join(directory, "deno");
      await Deno.writeTextFile(runtime, proxy);
      const heads: string[] = [];
      for (const program of ["1", "2", "1"]) {
        const output = join(directory, `ring${heads.length}`);
        await writeSelfExtracting({ files: filesWith({ "ring.js": program }), runtime, output });
        heads.push(new TextDecoder().decode(await Deno.readFile(output)));
      }
      assertNotEquals(heads[0], heads[1]);
      assertEquals(heads[0], heads[2]);
    } finally {
      await Deno.remove(directory, { recursive: true });
    }
  },
});

async function modeOf(path: string): Promise<number> {
  return ((await Deno.stat(path)).mode ?? 0) & 0o777;
}

function ignoreNotFound(error: unknown): void {
  if (!(error instanceof Deno.errors.NotFound)) throw error;
}
