/**
 * The main job of `ring`, with real processes, on any system and beside the user's own ring. `main_job_slow_test.ts`
 * has it with the bundled program and the default ports.
 */
import { assertEquals } from "@std/assert";
import { fileURLToPath } from "node:url";
import { getText } from "./e2e/direct_client.ts";
import { Machine, waitForRing } from "./e2e/ring_process.ts";
import { freePort } from "./support/free_port.ts";
import { needs } from "./support/permission.ts";

const ip = "127.0.0.1";

Deno.test("a file outlives the server at which it was put", needs("run", "read", "write", "net", "env"), async () => {
  await using machine = await Machine.create();
  const program = [
    Deno.execPath(),
    "run",
    "--quiet",
    "--frozen",
    "-P",
    fileURLToPath(import.meta.resolve("../main.ts")),
  ];
  const start = (...flags: string[]) =>
    machine.startServer(["--port", `${freePort(ip)}`, "--http-port", "0", ...flags], { ip, program });
  const first = await start();
  const second = await start("--prev-port", `${first.port}`);
  await waitForRing([first, second]);
  await Deno.writeTextFile(machine.path("a.txt"), "hello");
  const put = await machine.run(["client", "--put", "a.txt", "--ip", ip, "--port", `${first.port}`], { program });
  assertEquals([put.code, put.stdout.split("\n")[0]], [0, "put a.txt 5 B, 2 copies"], put.stderr);
  await first.stop("SIGKILL");
  await waitForRing([second]);
  assertEquals(await getText(second, "a.txt"), "hello");
});
