/** The verdict of CI (`.ci/checks.sh`), for small lists of checks. */
import { assertEquals } from "@std/assert";
import { fileURLToPath } from "node:url";
import { eventually } from "../../support/eventually.ts";
import { needsLinux } from "../../support/system.ts";
import { TempDirectory } from "../../support/temp_directory.ts";

const options = needsLinux(".ci/run", "run", "read", "write");
const runner = fileURLToPath(new URL("../../../.ci/checks.sh", import.meta.url));

/** Runs the lines of a list of checks, and returns the exit code and the lines of the verdict. */
async function runChecks(
  list: string,
  { names = [], maySkip = "" }: { names?: readonly string[]; maySkip?: string } = {},
): Promise<{ code: number; verdict: string[]; output: string }> {
  using logs = new TempDirectory();
  const { code, stdout } = await new Deno.Command("bash", {
    args: ["-c", `source "$0"\n${list}\nwait; echo VERDICT; verdict`, runner, ...names],
    cwd: logs.path,
    env: { CI_LOGS: logs.path, CI_LIMIT_SECONDS: "", CI_MAY_SKIP: maySkip },
  }).output();
  const [output = "", verdict = ""] = new TextDecoder().decode(stdout).split("VERDICT\n");
  return { code, verdict: verdict.trimEnd().split("\n"), output };
}

async function isRunning(pid: string): Promise<boolean> {
  // The file is empty for a process that has ended, but that nobody has waited for.
  const { stdout } = await new Deno.Command("cat", { args: [`/proc/${pid}/cmdline`] }).output();
  return stdout.length > 0;
}

Deno.test("CI counts each test, and names the skipped ones", options, async () => {
  const { code, verdict } = await runChecks(
    `
    check plain 5 true &
    check tests 5 printf '%s\\n' 'Tests with curl are ignored: it is not installed.' 'a download ... ignored (0ms)' \\
      'ok | 12 passed (3 steps) | 0 failed | 1 ignored (1s)'
    check release 5 sh -c 'echo it needs qemu; exit 77'`,
    { maySkip: "tests release" },
  );
  assertEquals(verdict, [
    "Tests with curl are ignored: it is not installed.",
    "SKIPPED tests: a download",
    "SKIPPED release: it needs qemu",
    "13 passed, 0 failed, 2 skipped",
  ]);
  assertEquals(code, 0);
});

Deno.test("CI fails if a check or a test is skipped, unless that is allowed by name", options, async () => {
  const list = `
    check release 5 sh -c 'echo it needs qemu; exit 77'
    check test 5 echo 'a download ... ignored (0ms)'
    check test-slow 5 echo 'an upload ... ignored (0ms)'`;
  const { code, verdict } = await runChecks(list, { maySkip: "test-slow" });
  assertEquals(verdict.slice(3), [
    "FAILED release: not all of it ran. To allow that: CI_MAY_SKIP=release",
    "FAILED test: not all of it ran. To allow that: CI_MAY_SKIP=test",
    "2 passed, 2 failed, 3 skipped",
  ]);
  assertEquals(code, 1);
});

Deno.test("CI fails if a check fails, whatever it has printed", options, async () => {
  const { code, verdict } = await runChecks(`
    check background 5 false & wait
    check tests 5 sh -c 'echo "FAILED | 3 passed | 2 failed (1s)"; exit 1'
    check crash 5 sh -c 'echo "ok | 4 passed | 0 failed (1s)"; kill -KILL $$'
    check last 5 true`);
  assertEquals(verdict, [
    "FAILED background: exit code 1",
    "FAILED tests: exit code 1",
    "FAILED crash: exit code 137",
    "8 passed, 4 failed, 0 skipped",
  ]);
  assertEquals(code, 1);
});

Deno.test("CI fails if a check does not finish", options, async () => {
  const { code, verdict } = await runChecks("CI_LIMIT_SECONDS=1 check endless 5 sleep 600");
  assertEquals(verdict, ["FAILED endless: did not finish in 1 s", "0 passed, 1 failed, 0 skipped"]);
  assertEquals(code, 1);
});

Deno.test("CI ends the processes of a check, also those that left its group", options, async () => {
  const { output } = await runChecks(`
    check parent 5 sh -c 'env -i sleep 600 & echo pid $!; setsid -w sh -c "sleep 600 & echo pid \\$!"'`);
  const pids = output.match(/(?<=^pid )\d+$/gm) ?? [];
  assertEquals(pids.length, 2);
  for (const pid of pids) await eventually(async () => !await isRunning(pid));
});

Deno.test("CI runs only the named checks, and fails for an unknown name", options, async () => {
  const list = "check good 5 true; check bad 5 false";
  const { code, verdict } = await runChecks(list, { names: ["good", "god"] });
  assertEquals(verdict, ["FAILED god: there is no such check without --all", "1 passed, 1 failed, 0 skipped"]);
  assertEquals(code, 1);
});

Deno.test("CI tells a user without root what each check lacks", options, async () => {
  const list = "needs format sh; needs service root; needs test sh no-such-program";
  const as = async (user: number, names: readonly string[] = []) =>
    (await runChecks(`id() { echo ${user}; }; ${list}`, { names, maySkip: "test" })).output;
  assertEquals((await as(1000)).trimEnd().split("\n"), [
    "Without root, the check service cannot run in full. It needs: root",
    "  The run will fail, unless CI_MAY_SKIP names service.",
    "Without root, the check test cannot run in full. It needs: no-such-program",
  ]);
  assertEquals([await as(0), await as(1000, ["format"])], ["", ""]);
});

Deno.test("CI takes --all beside names, and refuses other flags", options, async () => {
  const codeOf = async (...names: string[]) => (await runChecks("check all 5 $is_all", { names })).code;
  assertEquals([await codeOf("--all"), await codeOf("all", "--all"), await codeOf(), await codeOf("--al")], [
    0,
    0,
    1,
    2,
  ]);
});

Deno.test("CI counts the tests of deno task test, and fails if that has skipped some", options, async () => {
  const { code, verdict } = await runChecks("check quick 5 echo '12 passed, 0 failed, 2 skipped'");
  assertEquals([code, verdict[0], verdict.at(-1)], [
    1,
    "SKIPPED quick: 2 of its tests",
    "12 passed, 1 failed, 2 skipped",
  ]);
});
