/** The log of changes of the other servers. */
import { assertEquals } from "@std/assert";
import type { ListedMember } from "../../../lib/protocol/requests.ts";
import { MemberLog } from "../../../lib/status/traffic/member_log.ts";

/** A list of servers with these states. `full` is no status, but a separate field. */
function list(states: Readonly<Record<string, ListedMember["status"] | "full">>): ListedMember[] {
  return Object.entries(states).map(([id, state]) => ({
    id,
    incarnation: 1,
    address: `${id}:4043`,
    position: id,
    ...(state === "full" ? { status: "alive", full: true } : { status: state }),
  }));
}

Deno.test("MemberLog remembers when servers join, stop, return and fill up", () => {
  const log = new MemberLog();
  const lists = [
    list({ a: "alive", b: "alive", c: "dead" }),
    list({ a: "alive", b: "suspect", c: "dead", d: "joining" }),
    list({ a: "alive", b: "dead", c: "dead", d: "alive" }),
    list({ a: "full", b: "alive", c: "dead", d: "alive" }),
  ];
  lists.forEach((members, at) => log.handleList(members, at));
  const told = log.changes.map(({ at, address, status, full }) => `${at} ${address} ${status}${full ? ", full" : ""}`);
  assertEquals(told, [...["1 d:4043 joining", "2 b:4043 dead", "2 d:4043 alive"], ...[
    "3 a:4043 alive, full",
    "3 b:4043 alive",
  ]]);
});

Deno.test("MemberLog ignores suspects, and keeps a limited number of changes", () => {
  const log = new MemberLog();
  for (let at = 0; at < 1000; at++) {
    log.handleList(list({ a: at % 3 === 0 ? "suspect" : "alive", b: at % 2 ? "dead" : "alive" }), at);
  }
  assertEquals(log.changes.length, 200);
  assertEquals(log.changes.every(({ id }) => id === "b"), true);
  assertEquals(log.changes.at(-1)?.at, 999);
});
