import { assertEquals } from "@std/assert";
import type { StatusAnswer } from "../../../lib/protocol/requests.ts";
import { memberOf, type Name } from "../../ring/sample.ts";
import { areOneCircle, holdTheSame } from "./agreement.ts";

const all: readonly Name[] = ["A", "B", "C"];
const addresses = all.map((name) => memberOf(name).address);

/** The STATUS answer of a server that lists all members, sorted by name. */
function statusOf(name: Name, changes: Partial<StatusAnswer> = {}): StatusAnswer {
  const { id, address } = memberOf(name);
  const members = all.map((each) => memberOf(each));
  const held = { files: 1, bytes: 2, digest: "d" };
  return { type: "STATUS", status: 200, version: "0", id, address, members, ...held, ...changes };
}

const healthy = all.map((name) => statusOf(name));
const [a, b, c] = all.map((name) => memberOf(name));
if (a === undefined || b === undefined || c === undefined) throw new Error("There are three");

/** Returns three answers, of which the third one differs. */
function odd(changes: Partial<StatusAnswer>): readonly StatusAnswer[] {
  return [statusOf("A"), statusOf("B"), statusOf("C", changes)];
}

Deno.test("areOneCircle() accepts answers with the same circle, whichever server is first", () => {
  assertEquals(areOneCircle(healthy, addresses), true);
  assertEquals(areOneCircle(odd({ members: [c, a, b] }), addresses), true);
});

const circleFaults: readonly { readonly name: string; readonly statuses: readonly StatusAnswer[] }[] = [
  { name: "does not answer", statuses: healthy.slice(1) },
  { name: "misses a member", statuses: odd({ members: [a, c] }) },
  { name: "suspects another", statuses: odd({ members: [{ ...a, status: "suspect" }, b, c] }) },
  { name: "reports another one as dead", statuses: odd({ members: [{ ...a, status: "dead" }, b, c] }) },
  { name: "has another order", statuses: odd({ members: [a, c, b] }) },
  { name: "knows another incarnation", statuses: odd({ members: [{ ...a, incarnation: 9 }, b, c] }) },
  { name: "reports one too many", statuses: odd({ members: [a, b, c, memberOf("D")] }) },
];
for (const { name, statuses } of circleFaults) {
  Deno.test(`areOneCircle() notices that a server ${name}`, () => {
    assertEquals(areOneCircle(statuses, addresses), false);
  });
}

Deno.test("areOneCircle() notices a circle that lacks a server, even if all agree on it", () => {
  const two = healthy.map((status) => ({ ...status, members: [a, b] }));
  assertEquals(areOneCircle(two, addresses), false);
});

Deno.test("holdTheSame() notices different files, and different lists of dead members", () => {
  assertEquals(holdTheSame(healthy), true);
  assertEquals(holdTheSame([]), false);
  assertEquals(holdTheSame(odd({ digest: "e" })), false);
  assertEquals(holdTheSame(odd({ files: 2 })), false);
  assertEquals(holdTheSame(odd({ bytes: 3 })), false);
  const gone = memberOf("D", { status: "dead" });
  assertEquals(holdTheSame(odd({ members: [a, b, c, gone] })), false);
});
