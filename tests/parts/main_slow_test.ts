/** `deno task test` as a process, with test files of its own. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { eventually, untilRefused } from "../support/eventually.ts";
import { freePort } from "../support/free_port.ts";
import { needsLinux } from "../support/system.ts";
import { TempDirectory } from "../support/temp_directory.ts";
import { root } from "./test_files.ts";

const options = needsLinux("process groups", "run", "read", "write", "net", "env");
const main = fileURLToPath(new URL("./main.ts", import.meta.url));

/** A folder with one test file. */
class Sample extends TempDirectory {
  readonly file = `${this.path}/a sample_test.ts`;
  readonly temporary = `${this.path}/tmp`;

  constructor(source: string) {
    super();
    Deno.mkdirSync(this.temporary);
    Deno.writeTextFileSync(this.file, source);
  }

  /** Starts the runner. The shell reads `words`. */
  start(words = `'${this.file}'`): Deno.ChildProcess {
    return new Deno.Command("sh", {
      args: ["-c", `umask 077; exec "$0" run -A "$1" ${words}`, Deno.execPath(), main],
      cwd: root,
      env: { TMPDIR: this.temporary, RING_SECRET: "of-the-user", npm_command: "" },
      stdout: "piped",
      stderr: "piped",
    }).spawn();
  }

  async run(words?: string): Promise<{ code: number; text: string; last: string | undefined }> {
    const { code, stdout, stderr } = await this.start(words).output();
    const text = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
    return { code, text, last: text.trimEnd().split("\n").at(-1) };
  }
}

Deno.test("the runner prints skips, failures and the sums, and its command repeats a failure", options, async () => {
  using sample = new Sample(`
    import { skip } from "${import.meta.resolve("../support/permission.ts")}";
    Deno.test("passes", () => console.log("noise"));
    Deno.test("is skipped", skip("Tests of tapes", "there is no drive"), () => {});
    Deno.test("Ada's test fails", () => { throw new Error("the reason"); });`);
  const { code, text, last } = await sample.run();
  assertEquals([code, last, text.includes("noise")], [1, "1 passed, 1 failed, 1 skipped", false], text);
  assertMatch(text, /^Tests of tapes are ignored: there is no drive\.\n+FAILED: Ada's test fails\n.*the reason$/m);
  const [, words] = /^To repeat it: deno task test (.*)$/m.exec(text) ?? [];
  assertEquals((await sample.run(words)).last, "0 passed, 1 failed, 0 skipped");
});

Deno.test("tests get neither the user's variables nor the umask", options, async () => {
  using sample = new Sample(`
    Deno.test("looks around", { ignore: false }, () => {
      const seen = [Deno.env.has("RING_SECRET"), Deno.env.get("HOME") === Deno.cwd(), Deno.umask()].join();
      if (seen !== "false,true,18") throw new Error(seen);
    });`);
  const { code, text } = await sample.run();
  assertEquals(code, 0, text);
});

Deno.test("a run fails if a process crashes, no test matches, or an argument is wrong", options, async () => {
  using sample = new Sample(`Deno.test("crashes", { ignore: false }, () => Deno.kill(Deno.pid, "SIGKILL"));`);
  for (
    const [words, code, part] of [
      [undefined, 1, "FAILED: a process of the tests has ended with SIGKILL"],
      [`'${sample.file}' --filter other`, 1, "No test matches."],
      ["tests/missing/", 2, "There is no file tests/missing/"],
      ["--verbos", 2, "There is no flag --verbos"],
    ] as const
  ) {
    const result = await sample.run(words);
    assertEquals(result.code, code, result.text);
    assertStringIncludes(result.text, part);
  }
});

Deno.test("after Ctrl-C, no server of a test and no temporary file is left", options, async () => {
  const address = { hostname: "127.0.0.1", port: freePort("127.0.0.1") };
  const server = `const listener = Deno.listen(${JSON.stringify(address)}); Deno.openSync(Deno.args[0], ` +
    "{ create: true, write: true }); while (true) (await listener.accept()).close();";
  using sample = new Sample(`
    Deno.test("starts a server", { ignore: false }, async () => {
      const args = ["eval", ${JSON.stringify(server)}, import.meta.dirname + "/started"];
      await new Deno.Command(Deno.execPath(), { args }).output();
    });`);
  const runner = sample.start();
  await eventually(() => existsSync(`${sample.path}/started`), { what: "the server" });
  runner.kill("SIGINT");
  assertEquals((await runner.output()).code, 130);
  await untilRefused(() => Deno.connect(address));
  assertEquals([...Deno.readDirSync(sample.temporary)], []);
});
