/** Errors that nothing catches in a real server. */
import { assertEquals } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { testOnMachine } from "../test_on_machine.ts";

const bugs = `Deno.addSignalListener("SIGHUP", () => {
  Promise.reject(new TypeError("in a promise"));
  setTimeout(() => { throw new TypeError("in a timer"); });
});`;

testOnMachine("a server logs an uncaught error and an unhandled rejection, and goes on", async (machine) => {
  await Deno.writeTextFile(machine.path("bugs.js"), bugs);
  const main = import.meta.resolve("../../../main.ts");
  const program = [Deno.execPath(), "run", "--quiet", "-A", "--preload", machine.path("bugs.js"), main];
  const server = await machine.startServer([], { program });
  server.kill("SIGHUP");
  await eventually(() => server.stderr.match(/internal error: TypeError: in a (promise|timer)/g)?.length === 2);
  assertEquals((await server.runClient(["--list"])).code, 0);
  assertEquals(await server.stop("SIGTERM"), 0);
});
