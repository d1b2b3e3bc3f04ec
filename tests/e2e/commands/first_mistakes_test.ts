/** Mistakes of the first minutes, with the default address and folders. */
import { assertEquals, assertMatch } from "@std/assert";
import { freePort } from "../../support/free_port.ts";
import { testOnMachine } from "../test_on_machine.ts";

testOnMachine("after a join at the HTTP port, a plain start makes no separate ring", async (machine) => {
  await machine.startServer();
  const start = (...flags: string[]) => machine.run(["server", "--ip", machine.ip, ...flags]);
  assertMatch((await start("--prev-port", "8043")).stderr, /This is an HTTP port/);
  assertMatch((await start()).stderr, /to start another server in the same ring, add --prev-port 4043/);
  assertEquals((await machine.startServer(["--prev-port", "4043"])).port, 4044);
});

testOnMachine("a command for localhost names the address of the running server", async (machine) => {
  await machine.startServer();
  const { stderr } = await machine.run(["list", "--ip", "localhost", "--port", `${freePort("127.0.0.1")}`]);
  assertMatch(stderr, /the server of ring-data\/4043 is running: its address is --ip 127\.\S+ --port 4043/);
});
