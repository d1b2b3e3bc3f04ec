/** The modules that ring offers to programs: docs/changelog.md promises that these names stay. */
import { assertEquals } from "@std/assert";
import config from "../../deno.json" with { type: "json" };
import * as client from "../../lib/client/client.ts";
import * as node from "../../lib/ring/node.ts";
import * as server from "../../lib/server/server.ts";

Deno.test("deno.json exports the client, the server and the core, with their released names", () => {
  assertEquals(config.exports, {
    ".": "./lib/library/library.ts",
    "./client": "./lib/client/client.ts",
    "./server": "./lib/server/server.ts",
    "./node": "./lib/ring/node.ts",
  });
  const functions = [client.RingClient, server.startServer, node.Node];
  const numbers = [server.stopTimeoutMs, node.requestsMax, node.behindMsMax, node.pauseMsMin];
  assertEquals(functions.filter((value) => typeof value !== "function"), []);
  assertEquals(numbers.filter((value) => typeof value !== "number"), []);
});
