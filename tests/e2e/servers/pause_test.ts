/** SIGSTOP: a server that does not answer, although the kernel still accepts connections for it. */
import { assert, assertEquals } from "@std/assert";
import { waitForRing, withoutPlace } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";

/** How long the other servers may take to go on without a silent server, in milliseconds. */
const closeMsMax = 20_000;

testOnMachine("the ring goes on without a server that hangs until it is back", async (machine) => {
  const [first, second, third] = await machine.startRing(3);
  assert(first && second && third);
  second.kill("SIGSTOP");
  // This PUT begins before the others notice that the server is silent. It is answered when they count it as dead.
  const early = await first.runClient(["--put", "-", "--as", "early"], { stdin: "early" });
  assertEquals([withoutPlace(early.stdout), early.stderr], ["put early 5 B, 2 copies\n", ""]);
  await waitForRing([first, third], { withinMs: closeMsMax });
  const late = await third.runClient(["--put", "-", "--as", "late"], { stdin: "late" });
  assertEquals([withoutPlace(late.stdout), late.stderr], ["put late 4 B, 2 copies\n", ""]);

  second.kill("SIGCONT");
  // Its answers contain the missed files from the first moment on.
  assertEquals((await second.runClient(["--get", "late"])).stdout, "late");
  await waitForRing([first, second, third], { withinMs: closeMsMax });
  assertEquals((await second.runClient(["--get", "early"])).stdout, "early");
  const again = await second.runClient(["--put", "-", "--as", "again"], { stdin: "again" });
  assertEquals(withoutPlace(again.stdout), "put again 5 B, 3 copies\n");
});
