/** The verdicts of the bad day. */
import { assertEquals } from "@std/assert";
import { meetsGoal } from "./report.ts";
import { type Answer, secretMark } from "./site.ts";
import { findFault } from "./visitors.ts";

Deno.test("a visitor may wait a second longer than at Caddy, or 3 s while servers meet, and never fail", () => {
  const visit = { server: "home", path: "/", status: "200", waitMs: 200, fault: undefined };
  const meetings = [{ fromMs: 10, untilMs: 20 }];
  const cases = [
    { atMs: 0, waitMs: 1200, isMet: true },
    { atMs: 0, waitMs: 1201, isMet: false },
    { atMs: 15, waitMs: 3000, isMet: true },
    { atMs: 15, waitMs: 3001, isMet: false },
    { atMs: 21, waitMs: 3000, isMet: false },
    { atMs: 15, waitMs: 1, fault: "wrong content", isMet: false },
  ];
  for (const { atMs, waitMs, fault, isMet } of cases) {
    const waves = [{ atMs, ring: [{ ...visit, waitMs, fault }], caddy: [visit] }];
    assertEquals(meetsGoal({ name: "outage", waves, meetings, events: [] }), isMet, `${waitMs} ms at ${atMs}`);
  }
  assertEquals(meetsGoal({ name: "outage", waves: [], meetings, events: [], error: "no trouble" }), false);
});

Deno.test("a visitor notices a wrong status, wrong content, and a secret", () => {
  const question = { path: "/", status: 200, hasRightContent: ({ body }: Answer) => body === "new" };
  const judge = (status: number, body: string) => findFault(question, { status, body, location: null });
  assertEquals(judge(200, "new"), undefined);
  assertEquals(judge(503, "new"), "expected 200");
  assertEquals(judge(200, "old"), "wrong content");
  assertEquals(judge(401, secretMark), "secret content without a password");
});
