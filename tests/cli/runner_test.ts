/** The runner gives all commands their errors, exit codes, `--json` and `--quiet`. Scripts depend on these. */
import { assert, assertEquals, assertMatch, assertObjectMatch, assertStringIncludes } from "@std/assert";
import { manualOf } from "../../lib/cli/command.ts";
import { commands } from "../../lib/cli/commands.ts";
import { connectionFlags } from "../../lib/cli/connection/common_flags.ts";
import { flagsOf } from "../../lib/cli/flags/parse_flags.ts";
import { main } from "../../main.ts";
import { needs } from "../support/permission.ts";
import { type Owner, testWithoutSite } from "./owner.ts";

/** Runs a command, and returns what it has printed. Paths may have spaces, so pass them in a list of words. */
async function run(line: string | readonly string[]): Promise<{ code: number; stdout: string; stderr: string }> {
  const [{ writeSync }, { error }] = [Deno.stdout, console];
  const printed = { stdout: "", stderr: "" };
  Deno.stdout.writeSync = (bytes) => {
    printed.stdout += new TextDecoder().decode(bytes);
    return bytes.length;
  };
  console.error = (text) => printed.stderr += `${text}\n`;
  try {
    return { code: await main(typeof line === "string" ? line.split(" ") : [...line]), ...printed };
  } finally {
    Deno.stdout.writeSync = writeSync;
    console.error = error;
  }
}

/** Runs a command at the owner's ring. `~/` stands for the owner's folder. */
function runAt(owner: Owner, line: string) {
  const [ip = "", port = ""] = owner.ring.server().address.split(":");
  return run([...owner.wordsOf(line), "--ip", ip, "--port", port, "--timeout", "1m"]);
}

Deno.test("each command has --json and --quiet, and the flags to reach a ring if it uses one", async () => {
  for (const row of commands) {
    const flags = flagsOf(await manualOf(row, commands));
    for (const name of ["json", "quiet", "help"]) assertEquals(flags.filter((flag) => flag.name === name).length, 1);
    assertEquals(connectionFlags.every((flag) => flags.includes(flag)), (await row.load()).ring !== "none", row.name);
  }
});

/** Wrong uses, each with the beginning of its error, and the command whose help explains it. */
const wrongUses: readonly (readonly [string, string, string])[] = [
  ["sever", 'There is no command "sever"; did you mean server?', ""],
  ["stop", 'There is no command "stop". To stop a server, press Ctrl-C', ""],
  ["server --root www", "There is no flag --root: start the server, then upload your site", "server"],
  ["join", "An argument is missing: ring join INVITATION", "join"],
  ["join --list --forget", "--forget and --list cannot be given together", "join"],
  ["status a", 'Unexpected argument "a"', "status"],
  ["put a --as b --to c", "--as and --to cannot be given together", "put"],
  ["sync a --preview --watch", "--preview and --watch cannot be given together", "sync"],
  ["publish a", "The argument of ring publish must be the ID of a preview", "publish"],
  ["deploys www/", 'Unexpected argument "www/"', "deploys"],
  ["get a/", "To get a folder, add -o FOLDER", "get"],
  ["backup a --keep 0", "--keep must be a whole number from 1 to 10000", "backup"],
  ["list --long --locks", "--long and --locks cannot be given together", "list"],
  ["mirror", "An argument is missing: ring mirror FOLDER", "mirror"],
  ["delete ../a", 'Cannot use the name "../a"', "delete"],
  ["move a", "Give the old name and the new one", "move"],
  ["mount a/", "Name a folder and a bucket", "mount"],
  ["unmount", "An argument is missing: ring unmount FOLDER/", "unmount"],
  ["site a/ --off", "--off takes no folder", "site"],
  ["private a//b", 'Cannot use the name "a//b"', "private"],
  ["public", "An argument is missing: ring public FOLDER/", "public"],
  ["key", "A subcommand is missing; run ring key add ada", "key"],
  ["key rm", "There is no command ring key rm; did you mean ring key remove?", "key"],
  ["key add ada", "Say what the key may do", "key"],
  ["key list --read a/", "There is no flag --read", "key list"],
  ["login end", "An argument is missing: ring login end ID", "login end"],
  ["log --limit all", "--limit must be a whole number from 1 to 1000000", "log"],
  ["versions a/", "versions takes the name of a file, not a folder", "versions"],
  ["undo a/b", "The argument of ring undo must be the ID of a command", "undo"],
  ["restore a", "restore needs a time: --at", "restore"],
  ["restore a --lost", "--lost needs a backup: --from FOLDER", "restore"],
  ["purge a b", 'Unexpected argument "b"', "purge"],
  ["invite --for", "--for needs a value: --for TIME", "invite"],
  ["secret change --without", "--without needs a value", "secret change"],
  ["service --prot 1", "There is no flag --prot; did you mean --port?", "server"],
  ["service backup", "An argument is missing: ring backup FOLDER", "backup"],
  ["service mirror a --keep 1", "There is no flag --keep", "mirror"],
  ["upgrade --check --service ring", "--check and --service cannot be given together", "upgrade"],
  ["verify --yes", "There is no flag --yes", "verify"],
  ["leave --force", "There is no flag --force; did you mean --yes?", "leave"],
  ["forget", "An argument is missing: ring forget NAME", "forget"],
  ["gc --dry-run", "There is no flag --dry-run", "gc"],
  ["lab --out a --port 1", "--out and --port cannot be given together", "lab"],
  ["grade", "Name a program, or begin one", "grade"],
  ["client", "An action is missing; give one of: --put, --sync,", "client"],
  ["client --backup a --no-delete", "--no-delete can only be given together with --sync", "client"],
  ["completion tcsh", "Name a shell: bash, zsh, fish, powershell", "completion"],
];

for (const [line, message, topic] of wrongUses) {
  Deno.test(`ring ${line} exits with 2: ${message}`, needs("read", "env", "sys"), async () => {
    const { code, stdout, stderr } = await run(line);
    assertEquals([code, stdout], [2, ""]);
    const hint = `(see ${`ring ${topic}`.trim()} --help)\n`;
    assert(stderr.startsWith(`ring: ${message}`) && stderr.endsWith(hint), stderr);
    assertObjectMatch(JSON.parse((await run(`${line} --json`)).stdout), { ok: false, error: { kind: "usage" } });
  });
}

/** Commands that fail at a ring, each with its exit code and a part of its error. */
const failures: readonly (readonly [string, number, string])[] = [
  ["put ~/missing", 1, "there is no such file or folder"],
  ["get missing", 3, '"missing"'],
  ["client --delete missing", 3, '"missing"'],
  ["unmount a/", 3, "a/ is not mounted"],
  ["key remove ada", 3, "There is no key ada"],
];

testWithoutSite("a command that fails at a ring has the exit code of its error", async (owner) => {
  for (const [line, expected, message] of failures) {
    const { code, stderr } = await runAt(owner, line);
    assertEquals(code, expected, line);
    assertStringIncludes(stderr, message);
  }
});

/** Commands, each with a part of its JSON object when they run in this order. */
const results: readonly (readonly [string, Record<string, unknown>])[] = [
  ["put ~/a", { command: "put", files: [{ name: "a/x.txt" }] }],
  ["client --list", { command: "list", files: [{ name: "a/x.txt" }], notes: [] }],
  ["sync ~/a --to a/", { command: "sync", same: 1 }],
  ["deploys --to a/", { command: "deploys", previews: [] }],
  ["get a/x.txt -o ~/x.txt", { command: "get", size: 1 }],
  ["backup ~/backup", { command: "backup" }],
  ["restore / --from ~/backup", { command: "restore" }],
  ["private a/", { command: "private", names: ["a/"] }],
  ["private", { isRingPrivate: false, places: [{ name: "a/", isPrivate: true }] }],
  ["public a/", { names: ["a/"], notes: ["Everybody can now read 1 file:", "  a/x.txt"] }],
  ["key add ada --read a/", { command: "key add", name: "ada" }],
  ["key list", { keys: [{ name: "ada", rights: ["read /a/"] }] }],
  ["key remove ada", { name: "ada" }],
  ["move a/ b/", { files: [{ name: "b/x.txt", from: "a/x.txt", size: 1 }] }],
  ["versions b/x.txt", { command: "versions", name: "b/x.txt" }],
  ["log", { command: "log" }],
  ["login", { command: "login" }],
  ["login list", { logins: [] }],
  ["mount", { mounts: [] }],
  ["invite", { command: "invite" }],
  ["site", { site: null }],
  ["status", { command: "status" }],
];

Deno.test("each command reads --tls-ca", needs("read", "env", "write", "sys"), async () => {
  for (const [line] of results.filter(([line]) => !line.includes("~/"))) {
    const { stderr } = await run(`${line} --ip 127.0.0.1 --timeout 3s --tls-ca missing.pem`);
    assertStringIncludes(stderr, "missing.pem", line);
  }
});

testWithoutSite("with --json, a command prints one object, which has its warnings as notes", async (owner) => {
  owner.save({ "a/x.txt": "x", "a/.env": "PASSWORD=1" });
  const notes: string[] = [];
  for (const [line, expected] of results) {
    const { code, stdout, stderr } = await runAt(owner, `${line} --json`);
    assertEquals(code, 0, stdout);
    assert(!stderr.includes("ring: "), stderr);
    const object = JSON.parse(stdout);
    assertObjectMatch(object, { ok: true, ...expected });
    notes.push(...object.notes);
  }
  assertStringIncludes(notes[0] ?? "", ".env");
});

testWithoutSite("with --quiet, a command prints only what the user has asked for", async (owner) => {
  owner.save({ "a.txt": "a" });
  for (const line of ["put ~/a.txt", "private b/", "status"]) {
    assertEquals((await runAt(owner, `${line} --quiet`)).stdout, "", line);
  }
  assertMatch((await runAt(owner, "key add bob --read b/ --quiet")).stdout, /^name bob\npassword /);
});

Deno.test("the commands without a ring have --json and --quiet, too", needs("read", "env", "sys"), async () => {
  const cases = [["secret", "secret"], ["completion fish", "script"], ["grade --tasks", "tasks"], ["service", "unit"]];
  for (const [line = "", field = ""] of cases) {
    const object = JSON.parse((await run(`${line} --json`)).stdout);
    assertObjectMatch(object, { ok: true, command: line.split(" ")[0] });
    assert(object[field].length > 0 && Array.isArray(object.notes), line);
  }
  assertEquals((await run("grade --tasks --quiet")).stdout, "");
  const { stdout: unit } = await run("service --quiet");
  assert(/[ >]server\b/.test(unit) && !unit.includes("--quiet"), unit);
});
