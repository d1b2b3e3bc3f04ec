/**
 * The main job of `ring`, with real processes: servers form a ring, and each has every file. `tests/e2e/` has the other
 * tests with real processes.
 */
import { assert, assertEquals } from "@std/assert";
import { getText, putText, waitForSameDigest } from "./e2e/direct_client.ts";
import { waitForRing } from "./e2e/ring_process.ts";
import { testOnMachine } from "./e2e/test_on_machine.ts";
import { webUrl } from "./e2e/web_front.ts";

testOnMachine("a file that is put at one server can be read at another", async (machine) => {
  const [first, second] = await machine.startRing(2);
  assert(first && second);
  await Deno.writeTextFile(machine.path("a.txt"), "hello");
  const put = await first.runClient(["--put", "a.txt"]);
  const url = webUrl(first, "a.txt");
  assertEquals([put.code, put.stdout], [0, `put a.txt 5 B, 2 copies\n${url}\n`], put.stderr);
  const got = await second.runClient(["--get", "a.txt"]);
  assertEquals([got.code, got.stdout], [0, "hello"], got.stderr);
});

testOnMachine("a killed server has all files when it is started again", async (machine) => {
  const [first, second] = await machine.startRing(2);
  assert(first && second);
  assertEquals(await putText(second, "before"), 2);
  await second.stop("SIGKILL");
  await waitForRing([first]);
  assertEquals(await putText(first, "meanwhile"), 1);
  const back = await machine.startServer();
  assertEquals(back.address, second.address);
  await waitForRing([first, back]);
  await waitForSameDigest([first, back]);
  for (const name of ["before", "meanwhile"]) assertEquals(await getText(back, name), name);
});
