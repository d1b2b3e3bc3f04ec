/** The files that `deno test` runs, and what happens to the others in their process if one of them fails. */
import { assertEquals, assertMatch } from "@std/assert";
import { needs } from "../support/permission.ts";
import { TempDirectory } from "../support/temp_directory.ts";

const tests = new URL("../", import.meta.url);

const sanitizers = ["--sanitize-ops", "--sanitize-resources", "--v8-flags=--expose-gc"];

const sources = {
  "thrown_test.ts": `
    import { testWithNet } from "${tests}support/permission.ts";
    testWithNet("throws in a timer", () => new Promise((resolve) => {
      setTimeout(() => { throw new Error("from a timer"); });
      setTimeout(resolve);
    }));
    Deno.test("passes after an error", () => {});`,
  "rejected_test.ts": `
    Deno.test("leaves a rejection", async () => {
      Promise.reject(new Error("from a promise"));
      await new Promise((resolve) => addEventListener("unhandledrejection", resolve, { once: true }));
    });`,
  "broken_test.ts": `throw new Error("from the module");`,
  "careless_test.ts": `Deno.test("does not say what it needs", () => void Deno.statSync("."));`,
  "unread_test.ts": `
    Deno.test("leaves a response unread", { ignore: false }, async () => {
      await using server = Deno.serve({ hostname: "127.0.0.1", port: 0 }, () => new Response("a"));
      const response = await fetch("http://127.0.0.1:" + server.addr.port);
      throw new Error("status " + response.status);
    });`,
  "good_test.ts": `
    Deno.test("passes, although it collects garbage", async () => {
      gc();
      await new Promise((resolve) => setTimeout(resolve, 10));
    });`,
};

Deno.test("a failure names its test file, and takes no other test with it", needs("run", "read", "write"), async () => {
  using directory = new TempDirectory();
  for (const [name, text] of Object.entries(sources)) {
    Deno.writeTextFileSync(`${directory.path}/${name}`, text);
  }
  const loads = Object.keys(sources).map((name) => `await loadPart({ "${name}": () => import("./${name}") });`);
  const part = [`import { loadPart } from "${tests}parts/load_part.ts";`, ...loads].join("\n");
  Deno.writeTextFileSync(`${directory.path}/part.ts`, part);
  const { stdout } = await new Deno.Command(Deno.execPath(), {
    args: ["test", "--no-check", `--config=${new URL("../deno.json", tests).pathname}`, "-A", ...sanitizers, "part.ts"],
    cwd: directory.path,
    env: { NO_COLOR: "1" },
  }).output();
  const output = new TextDecoder().decode(stdout);
  assertMatch(output, /^throws in a timer => \S+thrown_test.ts:3:\d+\n.*from a timer/m);
  assertMatch(output, /^leaves a rejection => \S+rejected_test.ts:2:\d+\n.*from a promise/m);
  assertMatch(output, /^broken_test.ts can be loaded => .*\n.*from the module/m);
  assertMatch(output, /^does not say what it needs => \S+careless_test.ts.*\n.*NotCapable/m);
  assertEquals(output.match(/\d+ passed \| \d+ failed/)?.[0], "2 passed | 5 failed", output);
});
