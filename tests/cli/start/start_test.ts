import { assertEquals } from "@std/assert";
import { bundleFor, codeCacheFor } from "../../../lib/cli/start/start.ts";

for (
  const [line, bundle] of [
    ["status", "client.js"],
    ["put server", "client.js"],
    ["completion --words -- get a", "client.js"],
    ["server --port 1", "ring.js"],
    ["help server", "ring.js"],
    ["completion --words -- server --", "ring.js"],
    ["completion --new-word -- lab", "ring.js"],
  ] as const
) {
  Deno.test(`ring ${line} runs in ${bundle}`, () => assertEquals(bundleFor(line.split(" ")), bundle));
}

Deno.test("only the commands of clients keep their compiled code, each in a file of the cache", () => {
  assertEquals(codeCacheFor(["get", "a.txt"], "/c"), { folder: "/c/ring_code", name: "get" });
  assertEquals(codeCacheFor(["get", "a.txt"], undefined), undefined);
  for (const line of ["server", "get --help", "../get", ""]) {
    assertEquals(codeCacheFor(line.split(" "), "/c"), undefined);
  }
});
