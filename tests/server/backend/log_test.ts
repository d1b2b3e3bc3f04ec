/** The log of commands that a server sends to clients. */
import { assertEquals } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { History } from "../../../lib/files/history/history.ts";
import { UndoPlanner } from "../../../lib/files/history/undo_plan.ts";
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import { MemoryStore } from "../../../lib/storage/memory/memory_store.ts";
import { testWithNet } from "../../support/permission.ts";
import { replaceMethod } from "../double.ts";
import { Ring } from "../ring.ts";

testWithNet("the newest commands are read once while nothing changes", async () => {
  let reads = 0;
  using _ = replaceMethod(History.prototype, "log", (original) =>
    function (this: History, ask) {
      reads++;
      return original.call(this, ask);
    });
  await using ring = await Ring.start();
  const client = await RingClient.connect(ring.server().address, { timeoutMs: 10_000 });
  const count = async () => (await Array.fromAsync(client.log())).map(({ put }) => put);
  const body = new Uint8Array(1);
  try {
    await client.put("a", { size: 1, body });
    for (let time = 0; time < 3; time++) assertEquals(await count(), [1]);
    assertEquals(reads, 1);
    await client.put("b", { size: 1, body });
    // Successive writes without a command ID count as one command.
    assertEquals(await count(), [2]);
    assertEquals(reads, 2);
  } finally {
    client.close();
  }
});

testWithNet("a client learns that no version is lost while records are still put in place", async () => {
  // A store that is less than a second old is not certain that it has all versions since a command began.
  using _old = replaceMethod(UndoPlanner.prototype, "isNoneLost", () => () => true);
  await using ring = await Ring.start();
  const command = commandId(Date.now());
  const options = { timeoutMs: 10_000, command: { command } };
  const client = await RingClient.connect(ring.server().address, options);
  try {
    // The records are never in place: a server that waits for them refuses the request.
    using _applying = replaceMethod(MemoryStore.prototype, "applyChange", () => () => true);
    await client.put("a", { size: 1, body: new Uint8Array(1) });
    assertEquals(await client.findLost(command), []);
  } finally {
    client.close();
  }
});
