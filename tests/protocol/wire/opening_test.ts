import { assertEquals } from "@std/assert";
import { connectTcp } from "../../../lib/protocol/wire/opening.ts";
import { testWithNet } from "../../support/permission.ts";

testWithNet("connectTcp() leaves no connection open if the signal aborts while it opens", async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { hostname: host, port } = listener.addr;
  const accepting = (async () => {
    for await (const connection of listener) connection.close();
  })();
  const outcomes = new Set<string>();
  const attempt = async (delayMs: number) => {
    const abort = new AbortController();
    const timer = setTimeout(() => abort.abort(), Math.max(0, delayMs));
    if (delayMs < 0) queueMicrotask(() => abort.abort());
    try {
      (await connectTcp({ host, port, signal: abort.signal })).close();
      outcomes.add("open");
    } catch (error) {
      outcomes.add(error instanceof Error ? error.name : "");
    } finally {
      clearTimeout(timer);
    }
  };
  for (let round = 0; round < 20; round++) {
    await Promise.all(Array.from({ length: 50 }, (_, index) => attempt(index % 5)));
  }
  // These two end in the same way at any speed.
  for (const delayMs of [-1, 60_000]) await attempt(delayMs);
  listener.close();
  await accepting;
  // The sanitizer of `deno test` reports connections that are still open.
  assertEquals([...outcomes].sort(), ["AbortError", "open"]);
});
