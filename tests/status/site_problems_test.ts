/** The problems that visitors notice, from facts. */
import { assertEquals } from "@std/assert";
import type { SiteLook } from "../../lib/protocol/requests.ts";
import { endOf } from "../../lib/status/all_clear.ts";
import { type Difference, healthWith } from "./seen_servers.ts";

/** A hidden server that has looked at `b`. */
function hiddenWith(look: Partial<SiteLook>): Difference {
  const siteLooks = [{ server: "b", port: 443, dismissals: 0, isOpen: false, ...look }];
  return { isHidden: true, condition: { since: {}, siteLooks } };
}

const [reaches, fails, isShutOut] = [hiddenWith({ isOpen: true }), hiddenWith({}), hiddenWith({ closedSince: 1 })];
const [hidden, dead] = [{ isHidden: true }, { status: "dead" }] as const;
const [closed, gone] = ["b:4043 runs, but its port 443 is closed", "b:4043 does not answer"];
const down = "a:4043 cannot reach the site: ";

const cases: readonly (readonly [string, Record<string, Difference>, readonly string[]])[] = [
  ["a port that was never reached is no problem", { a: hidden, b: {} }, []],
  ["a port that has just been closed is no problem", { a: fails, b: {} }, []],
  ["a port that one server still reaches is no problem", { a: isShutOut, b: {}, c: reaches }, []],
  ["a closed port takes the only site down", { b: {}, a: isShutOut, c: hidden }, [down + closed]],
  ["a closed port leaves the site to a second server", { a: isShutOut, b: {}, c: {} }, [closed]],
  ["a dead server has no closed port", { a: isShutOut, b: dead }, [down + gone]],
  ["a site is up while its port answers", { a: reaches, b: dead }, [gone]],
  ["a site is up while a second server answers", { a: {}, b: dead }, [gone]],
  ["a site that is down comes first", { a: hidden, c: { ...dead, ...hidden }, b: dead }, [
    down + gone,
    "c:4043 does not answer",
  ]],
];

for (const [name, ring, titles] of cases) {
  Deno.test(name, () => assertEquals(healthWith(ring, { hasSite: true }).problems.map(({ title }) => title), titles));
}

Deno.test("a ring without a site does not miss one", () => {
  assertEquals(healthWith({ a: fails, b: dead }).problems.map(({ title }) => title), [gone]);
});

Deno.test("a closed port gets its all-clear only when a server has reached it", () => {
  const sent = { key: "closed b", kind: "closed", server: "b", at: 0 };
  const endWith = (a: Difference) => endOf(sent, { health: healthWith({ b: {}, a }), date: 0 });
  assertEquals([endWith(dead), endWith(fails), endWith(hidden)], [undefined, undefined, {}]);
  assertEquals(endWith(reaches)?.allClear?.title, "The site port of b:4043 is open again");
});
