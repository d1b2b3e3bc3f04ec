/** Messages and exit codes of `ring client`: its interface for people and scripts. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { getText, putText } from "../direct_client.ts";
import { assertOneSentence } from "../one_sentence.ts";
import { type CommandResult, withoutPlace } from "../ring_process.ts";
import { sha256 } from "../sample.ts";
import { shareRing, testOnMachine } from "../test_on_machine.ts";

const testOnRing = shareRing(2);

testOnRing("-put and -get work like --put and --get", async ({ machine, first: server }) => {
  await Deno.writeTextFile(machine.path("a"), "old spelling");
  assertEquals(withoutPlace((await server.runClient(["-put", "a"])).stdout), "put a 12 B, 2 copies\n");
  assertEquals((await server.runClient(["-get", "a"])).stdout, "old spelling");
});

testOnRing("a client without --port connects to port 4043", async ({ machine }) => {
  assertEquals((await machine.runClient(["--put", "-", "--as", "a"], { stdin: "a" })).code, 0);
  assertEquals((await machine.runClient(["--get", "a"])).stdout, "a");
});

testOnRing("a file that does not exist: exit code 3", async ({ machine, first, second }) => {
  const none = "no server has a file of this name\n";
  await putText(first, "other");
  for (const server of [first, second]) {
    const got = await server.runClient(["--get", "nothing"]);
    assertEquals([got.code, got.stdout], [3, ""]);
    assertEquals(got.stderr, `ring: Cannot get "nothing": ${none}`);
    const deleted = await server.runClient(["--delete", "nothing"]);
    assertEquals([deleted.code, deleted.stdout], [3, ""]);
    assertEquals(deleted.stderr, `ring: Cannot delete "nothing": ${none}`);
  }
  const saved = await first.runClient(["--get", "nothing", "-o", "file"]);
  assertEquals(saved.code, 3);
  assertEquals([...Deno.readDirSync(machine.directory)].map(({ name }) => name), ["ring-data"]);
});

testOnRing("a file that is deleted at one server is gone from all", async ({ first, second }) => {
  await putText(first, "a");
  const deleted = await second.runClient(["--delete", "a"]);
  assertEquals([deleted.code, withoutPlace(deleted.stdout)], [0, "deleted a, 2 servers\n"]);
  for (const server of [first, second]) assertEquals(await getText(server, "a"), undefined);
  assertEquals((await first.runClient(["--list"])).stdout, "");
});

testOnRing("--list sorts all names, or those with a prefix", async ({ first, second }) => {
  for (const name of ["css/b", "a", "css/a", "d"]) await putText(first, name);
  assertEquals((await second.runClient(["--list"])).stdout, "a\ncss/a\ncss/b\nd\n");
  assertEquals((await second.runClient(["--list", "css/"])).stdout, "css/a\ncss/b\n");
  const none = await second.runClient(["--list", "x"]);
  assertEquals([none.code, none.stdout, none.stderr], [0, "", ""]);
});

testOnRing("--get accepts every name in the form that --list prints to a pipe", async ({ machine, first: server }) => {
  const names = ["می‌خواهم.txt", "नमस्‍ते.txt", "a\u202eb", "👩‍💻 notes.txt"];
  for (const name of names) await Deno.writeTextFile(machine.path(name), name);
  await server.runClient(["--put", ...names]);
  const listed = (await server.runClient(["--list"])).stdout;
  assertEquals(listed, names.toSorted().map((name) => `${name}\n`).join(""));
  for (const name of listed.trimEnd().split("\n")) {
    assertEquals((await server.runClient(["--get", name])).stdout, name);
  }
});

testOnRing("--status shows the ring, beginning with the server that answers", async ({ machine, first, second }) => {
  const { ip } = machine;
  await putText(first, "a", "12345");
  const status = await second.runClient(["--status"]);
  assertEquals([status.code, status.stderr], [0, ""]);
  const [, self = "", other = "", ...rest] = status.stdout.split("\n");
  assertMatch(self, new RegExp(`^${ip}:4044 +alive .* this server$`));
  assertMatch(other, new RegExp(`^${ip}:4043 +alive\\b`));
  assertEquals(rest.slice(0, 2), ["", "files    1 file, 5 B"]);
  const digest = /^digest +[0-9a-f]{16}$/m.exec(status.stdout)?.[0];
  assert(digest !== undefined, status.stdout);
  const atFirst = (await first.runClient(["--status"])).stdout;
  assert(atFirst.includes(digest), `two servers with one file have one digest:\n${atFirst}`);
});

testOnRing(
  "--put uploads all files even if the reader of its output has ended, as with | head",
  async ({ machine, first: server }) => {
    await Deno.mkdir(machine.path("many"));
    for (let n = 0; n < 200; n++) await Deno.writeTextFile(machine.path(`many/${n}`), `${n}`);
    const { code } = await server.runClient(["--put", "many"], { isUnread: true });
    assertEquals(code, 0);
    assertEquals((await server.runClient(["--list"])).stdout.trim().split("\n").length, 200);
  },
);

testOnRing("--json prints one object for each successful command", async ({ machine, first: server }) => {
  await Deno.writeTextFile(machine.path("a"), "12345");
  const modified = "2001-09-09T01:46:40.000Z";
  await Deno.utime(machine.path("a"), new Date(), new Date(modified));
  const hash = sha256(new TextEncoder().encode("12345"));

  const put = json(await server.runClient(["--put", "a", "--json"]));
  const [file] = put.files as Record<string, unknown>[];
  assert(file);
  const stamp = `${file.stamp}`;
  assertMatch(`${put.undo}`, /^[0-9a-z]{10}$/);
  assertEquals(put, {
    ok: true,
    notes: [],
    command: "put",
    files: [{ name: "a", path: "a", size: 5, status: 201, copies: 2, sha256: hash, stamp }],
    skipped: [],
    undo: put.undo,
    url: `http://${machine.ip}:8043/a`,
    address: server.address,
  });

  const contentType = "application/octet-stream";
  const got = json(await server.runClient(["--get", "a", "-o", "b", "--json"]));
  assertEquals(got, {
    ok: true,
    command: "get",
    name: "a",
    output: "b",
    size: 5,
    sha256: hash,
    contentType,
    stamp,
    notes: [],
  });

  const listed = json(await server.runClient(["--list", "--json"]));
  const { files: [{ written, ...record }] } = listed as { files: [Record<string, unknown>] };
  assertEquals(record, { name: "a", size: 5, sha256: hash, contentType, stamp, modified });
  assertMatch(`${written}`, /^\d{4}-\d\d-\d\dT/);

  const status = json(await server.runClient(["--status", "--json"]));
  assertEquals([status.ok, status.command, status.files, status.bytes], [true, "status", 1, 5]);
  assertEquals((status.members as { status: string }[]).map((member) => member.status), ["alive", "alive"]);

  const deleted = json(await server.runClient(["--delete", "a", "--json"]));
  assertEquals([deleted.ok, deleted.command, deleted.name, deleted.copies], [true, "delete", "a", 2]);
});

testOnRing("--json prints one object for each error", async ({ machine, first: server }) => {
  const at = server.clientFlags;
  const nobody = ["--ip", machine.ip, "--port", "9"];
  const mistakes: [readonly string[], number, string][] = [
    [[...at, "--get", "nothing", "-o", "x"], 3, "notFound"],
    [[...at, "--delete", "nothing"], 3, "notFound"],
    [[...nobody, "--status"], 5, "unavailable"],
    [[...at, "--statsu"], 2, "usage"],
    [[...at, "--get", "../x", "-o", "x"], 2, "usage"],
  ];
  for (const [args, code, kind] of mistakes) {
    const result = await machine.run(["client", ...args, "--json"]);
    assertEquals(result.stderr, "");
    const { ok, error } = json(result, code) as {
      ok: boolean;
      error: { kind: string; message: string; exitCode: number };
    };
    assertEquals([ok, error.kind, error.exitCode], [false, kind, code], args.join(" "));
    assertMatch(error.message, /^[A-Z-]/);
  }
  const put = json(await server.runClient(["--put", "no-such-file", "--json"]), 1);
  assertEquals(put.ok, false);
  assertMatch(JSON.stringify(put), /there is no such file/);
});

testOnRing(
  "if one of several paths cannot be uploaded, the error names it, and nothing is uploaded",
  async ({ machine, first: server }) => {
    await Deno.writeTextFile(machine.path("a"), "1");
    await Deno.writeTextFile(machine.path("b"), "2");
    const put = await server.runClient(["--put", "a", "missing", "b"]);
    assertEquals([put.code, put.stdout], [1, ""]);
    const [failure, conclusion] = put.stderr.split("\n");
    assertEquals(failure, 'ring: Cannot put "missing": there is no such file or folder');
    assertEquals(conclusion, "ring: Nothing was uploaded: correct the paths, and try again");
    const dashed = await server.runClient(["--put", "a", "—as", "b"]);
    assertEquals([dashed.code, dashed.stdout], [2, ""]);
    assertEquals((await server.runClient(["--list"])).stdout, "");
  },
);

testOnRing(
  "--put names the files of a folder that it skips, and those of them that are already in the ring",
  async ({ machine, first: server }) => {
    await Deno.mkdir(machine.path("site/.git"), { recursive: true });
    for (const name of [".env", ".git/config", "index.html"]) {
      await Deno.writeTextFile(machine.path(`site/${name}`), name);
    }
    const first = await server.runClient(["--put", "site"]);
    const line =
      'ring: Left out 2 files or folders, not meant for the web: ".env", ".git/"; use --all to upload them too';
    assertEquals([first.code, first.stderr], [0, `${line}\n`]);
    assertEquals((await server.runClient(["--list"])).stdout, "index.html\n");
    assertEquals((await server.runClient(["--put", "site", "--all"])).stderr, "");
    const again = await server.runClient(["--put", "site"]);
    const there = '. The ring already has some of them; delete them there: ".env", ".git/config"';
    assertEquals(again.stderr, `${line}${there}\n`);
    const { published } = json(await server.runClient(["--put", "site", "--json"]));
    assertEquals(published, [".env", ".git/config"]);
  },
);

testOnMachine("a client that reaches no server says so: exit code 5", async (machine) => {
  for (const args of [["--get", "a"], ["--list"], ["--status"], ["--put", "-", "--as", "a"]]) {
    const result = await machine.runClient([...args], { stdin: "a" });
    assertEquals([result.code, result.stdout], [5, ""], args.join(" "));
    assertOneSentence(result.stderr);
    assertMatch(result.stderr, new RegExp(`${machine.ip}:4043`));
  }
});

/** Some examples: `tests/cli/` tests all messages. */
const mistyped: [readonly string[], RegExp][] = [
  [[], /Try it/],
  [["sevrer"], /did you mean server\?/],
  [["client"], /An action is missing/],
  [["client", "--gett", "a"], /did you mean --get\?/],
  [["client", "--get", "a//b"], /Cannot use the name "a\/\/b"/],
  [["server", "--prev-prot", "1"], /did you mean --prev-port\?/],
];
testOnMachine("a mistake in the command line is explained: exit code 2", async (machine) => {
  const results = await Promise.all(mistyped.map(([args]) => machine.run(args)));
  for (const [index, [args, explanation]] of mistyped.entries()) {
    const { code, stdout, stderr } = results[index] ?? {};
    assertEquals([code, stdout], [2, ""], `ring ${args.join(" ")}`);
    assertMatch(stderr ?? "", explanation);
    if (args.length > 0) assertOneSentence(stderr ?? "");
  }
});

testOnMachine("help and version are printed on stdout: exit code 0", async (machine) => {
  for (const args of [["--help"], ["server", "--help"], ["client", "-h"]]) {
    const { code, stdout, stderr } = await machine.run([...args]);
    assertEquals([code, stderr], [0, ""]);
    assertMatch(stdout, /^ring.*\n\n(Usage\n|Try it)/);
  }
  assertMatch((await machine.run(["--version"])).stdout, /^ring \d+\.\d+\.\d+(\+[0-9a-f]{8})?\n$/);
});

/** The one JSON object that a command prints on stdout. */
function json({ code, stdout }: CommandResult, expectedCode = 0): Record<string, unknown> {
  assertEquals(code, expectedCode, stdout);
  assertEquals(stdout.split("\n").length, 2, `one line, not:\n${stdout}`);
  return JSON.parse(stdout);
}
