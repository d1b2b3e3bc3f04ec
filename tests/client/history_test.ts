/** Requests for the history, and writes that belong to a command. */
import { assertEquals, assertRejects } from "@std/assert";
import { RingClient } from "../../lib/client/client.ts";
import { RingError } from "../../lib/client/ring_error.ts";
import type { LoggedCommand } from "../../lib/protocol/requests.ts";
import type { JsonObject } from "../../lib/protocol/wire/frame.ts";
import { testWithNet } from "../support/permission.ts";
import { answering, withServer } from "./fake_server.ts";
import { patient, withClient } from "./scripted_client.ts";

const [first, second] = ["a", "b"].map((digit) => `${"0".repeat(12)}-0000-${digit.repeat(32)}`);

function command(id: string): LoggedCommand {
  return { id, from: 1, until: 2, put: 1, deleted: 0, names: ["a"] };
}

testWithNet("log() lists a command only once, even if it is on two pages, and stops at the limit", async () => {
  const asked: JsonObject[] = [];
  const pages = [["2al7ix8z2a", "2al7ix8z2b"], ["2al7ix8z2b", "2al7ix8z2c"], ["2al7ix8z2d"]];
  const script = answering((request) => {
    const page = pages[asked.push(request) - 1] ?? [];
    const next = asked.length < 3 && first !== undefined ? { next: first } : {};
    return { type: "LOG", status: 200, commands: page.map(command), keptFrom: 0, ...next };
  });
  await withClient(script, async (client) => {
    const ids = await Array.fromAsync(client.log({ limit: 3 }), ({ id }) => id);
    assertEquals(ids, ["2al7ix8z2a", "2al7ix8z2b", "2al7ix8z2c"]);
  });
  assertEquals(asked, [{ type: "LOG", limit: 3 }, { type: "LOG", limit: 1, before: first }]);
});

testWithNet("plan() gathers all pages, and asks for the same command each time", async () => {
  const asked: JsonObject[] = [];
  const script = answering((request) => {
    const item = `file ${asked.push(request)}`;
    const next = asked.length < 2 ? { next: "more" } : {};
    const steps = [{ item, replaces: "" as const }];
    return { type: "PLAN", status: 200, steps, command: "2al7ix8z2a", ...next };
  });
  await withClient(script, async (client) => {
    const { steps, command } = await client.plan({ undo: "" });
    assertEquals([steps.map(({ item }) => item), command], [["file 1", "file 2"], "2al7ix8z2a"]);
  });
  assertEquals(asked.map(({ undo, after }) => [undo, after]), [["", ""], ["2al7ix8z2a", "more"]]);
});

testWithNet("all writes of a connection name its command", async () => {
  const asked: JsonObject[] = [];
  const script = answering((request) => {
    asked.push(request);
    const type = request.type as "PUT" | "DELETE" | "RESTORE" | "PURGE";
    return { type, item: "a", status: 200 };
  });
  const inCommand = { command: "2al7ix8z2a", what: "sync site/" };
  await withServer(script, async (address) => {
    const client = await RingClient.connect(address, { ...patient, command: inCommand });
    await client.put("a", { size: 1, body: new Uint8Array(1) });
    await client.delete("a");
    await client.restore({ name: "a", stamp: first ?? "" }, { replaces: second ?? "" });
    await client.purge("a");
    client.close();
  });
  assertEquals(asked.map(({ type, command, what }) => [type, { command, what }]), [
    ...["PUT", "DELETE", "RESTORE", "PURGE"].map((type) => [type, inCommand]),
  ]);
});

testWithNet("a server that does not know a request has to be upgraded", async () => {
  const error = 'Cannot handle "PLAN": this message type is unknown';
  const script = answering(() => ({ type: "ERROR", status: 400, error }));
  await withClient(script, async (client) => {
    await assertRejects(
      () => client.plan({ undo: "" }),
      RingError,
      "Cannot undo a command: the server's release of ring cannot do this: upgrade it",
    );
  });
});
