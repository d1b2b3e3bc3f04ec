/** Checks that the chaos test reports servers that crash or log internal errors. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { TempDirectory } from "../../support/temp_directory.ts";
import { DataDisk } from "../../tools/chaos/data_disk.ts";
import { ServerProcess } from "../../tools/chaos/server_process.ts";

const permissions = needs("run", "net", "read", "write", "env");

/** Starts a server, and collects the violations that are reported for it. */
async function startWatched(
  stack: AsyncDisposableStack,
): Promise<{ server: ServerProcess; violations: readonly string[] }> {
  const directory = stack.use(new TempDirectory({ prefix: "ring-chaos-" })).path;
  const disk = await DataDisk.open(`${directory}/disk`, "directory");
  const violations: string[] = [];
  const onViolation = (text: string) => violations.push(text);
  const place = { index: 0, ip: "127.0.98.1", directory, disk, prefix: [], environment: {} };
  const server = new ServerProcess({ ...place, args: [], onViolation });
  stack.defer(() => server.kill());
  await server.start();
  return { server, violations };
}

Deno.test("the stop of a server by a signal is not reported", permissions, async () => {
  await using stack = new AsyncDisposableStack();
  const { server, violations } = await startWatched(stack);
  await server.terminate();
  await server.start();
  await server.kill();
  assertEquals(violations, []);
});

Deno.test("a process that dies by itself is reported", permissions, async () => {
  await using stack = new AsyncDisposableStack();
  const { server, violations } = await startWatched(stack);
  Deno.kill(server.pid ?? 0, "SIGABRT");
  await eventually(() => violations.length > 0);
  assertEquals(violations.length, 1);
  assertStringIncludes(violations[0] ?? "", "server 1 ended by itself, SIGABRT");
});

Deno.test("a stack trace in the log of a server is found", permissions, async () => {
  await using stack = new AsyncDisposableStack();
  const { server } = await startWatched(stack);
  assertEquals(await server.findTraces(), []);
  const trace = "    at step (file:///node.ts:10:5)";
  const text = `TypeError: x is not a function\n${trace}\n`;
  await Deno.writeTextFile(server.logFile, text, { append: true });
  assertEquals(await server.findTraces(), [trace]);
});
