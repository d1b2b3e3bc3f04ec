/** The courier's reaction to a webhook that refuses a message. */
import { assertEquals, assertMatch } from "@std/assert";
import { Courier } from "../../../../lib/server/health/notifications/courier.ts";
import { webhook } from "../../../../lib/status/problem_words.ts";
import { testWithNet } from "../../../support/permission.ts";

const { signal } = new AbortController();

/** Sends a test message to a webhook that gives this answer. */
async function sendTo(answer: (request: Request) => Response) {
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, answer);
  const clock = { ms: 0 };
  const url = `http://127.0.0.1:${server.addr.port}/bot12:s3cr3t%2Bx/send?token=t0ken`;
  const sender = { self: "a", address: "127.0.0.1:4043", page: undefined, members: () => [] };
  const courier = new Courier({ url, now: () => clock.ms }, sender);
  assertEquals(await courier.send("test", signal), "later");
  const isReadyAt = (ms: number) => (clock.ms = ms, courier.isReady);
  // The machine of this test may have a proxy.
  const failure = courier.state.failure?.replace(/; the variable \w+ is set, so check that proxy, too$/, "");
  return { state: { ...courier.state, ...(failure && { failure }) }, isReadyAt };
}

testWithNet("a refusal is shown with its reason, and without advice on the network", async () => {
  const { state } = await sendTo(() => new Response("Bad Request:\n`chat` not found\x1b[2J", { status: 400 }));
  assertEquals(state.failure, "it answered with status 400 (Bad Request: chat not found\\u{1b}[2J)");
  assertEquals(webhook("a", state).steps.join().includes("internet"), false);
  assertMatch(webhook("a", { state: "failing", failure: "timeout" }).steps.join(), /internet/);
});

testWithNet("the reason has no part of the secret URL, is short, and is no web page", async () => {
  const echo = await sendTo(({ url }) => new Response(`${url} ${decodeURIComponent(url)}`, { status: 404 }));
  assertEquals(/s3cr3t|t0ken/.test(echo.state.failure ?? "t0ken"), false, echo.state.failure);
  const long = await sendTo(() => new Response("x".repeat(1e6), { status: 400 }));
  assertMatch(long.state.failure ?? "", /\(x{200}\)$/);
  const page = await sendTo(() => new Response("<p>", { status: 502, headers: { "Content-Type": "text/html" } }));
  assertEquals(page.state.failure, "it answered with status 502");
});

for (
  const [after, waitS, state] of [["40", 40, "untested"], ["600", 600, "failing"], [
    "9999999",
    3600,
    "failing",
  ]] as const
) {
  testWithNet(`after Retry-After: ${after}, the courier waits ${waitS} s, and the webhook is ${state}`, async () => {
    const sent = await sendTo(() => new Response(null, { status: 429, headers: { "Retry-After": after } }));
    assertEquals([sent.isReadyAt(1000 * waitS - 1), sent.isReadyAt(1000 * waitS)], [false, true]);
    assertEquals(sent.state.state, state);
  });
}
