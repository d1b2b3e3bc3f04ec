/** The list as the page merges it, against the ring's own core. */
import { assertEquals } from "@std/assert";
import { hideAddress } from "../../lib/ring/address.ts";
import { type Member, memberStatuses } from "../../lib/ring/membership/member.ts";
import { mergeMember } from "../../lib/ring/membership/member.ts";
import { mergeLists, shortNames } from "../../lib/status/members.ts";
import fc from "../support/property.ts";

/** Three servers on a circle: 4043, 4044, 4045. */
const circle: readonly Member[] = ["00", "40", "80"].map((position, index) => ({
  id: `${index}`.repeat(32),
  incarnation: 1,
  status: "alive",
  address: `127.0.1.1:${4043 + index}`,
  position,
}));

const member: fc.Arbitrary<Member> = fc.record({
  id: fc.constantFrom("a".repeat(32), "b".repeat(32), "c".repeat(32)),
  incarnation: fc.integer({ min: 1, max: 3 }),
  status: fc.constantFrom(...memberStatuses),
}).map((record) => ({ ...record, address: "127.0.1.1:4043", position: record.id.slice(0, 2) }));

Deno.test("mergeLists() keeps the same record of each server as the core", () => {
  fc.assert(fc.property(fc.array(fc.array(member)), (lists) => {
    const best = new Map<string, Member>();
    for (const record of lists.flat()) {
      const known = best.get(record.id);
      best.set(record.id, known === undefined ? record : mergeMember(known, record));
    }
    const expected = [...best.values()].filter(({ status }) => status !== "forgotten").toSorted((a, b) =>
      a.position < b.position ? -1 : 1
    );
    assertEquals(mergeLists(lists), expected);
  }));
});

Deno.test("shortNames() returns the shortest names that distinguish the servers", () => {
  const names = (
    ...addresses: readonly string[]
  ) => [...shortNames(addresses.map((address, index) => ({ ...circle[0]!, address, id: `${index}` }))).values()];
  assertEquals(names("127.0.1.1:4043", "127.0.1.1:4044"), ["4043", "4044"]);
  assertEquals(names("10.0.0.7:4043", "10.0.0.8:4043"), ["10.0.0.7", "10.0.0.8"]);
  assertEquals(names("a.example:4043", "b.example:4043"), ["a", "b"]);
  assertEquals(names("www.a.example:1", "www.b.example:1"), ["www.a.example", "www.b.example"]);
  const homes = ["3f9a2c1b", "0a6c008f"];
  assertEquals(names(...homes.map((id) => hideAddress("192.168.1.10:4043", id))), homes);
  assertEquals(names("10.0.0.7:1", "10.0.0.7:2", "10.0.0.8:1"), [...["10.0.0.7:1", "10.0.0.7:2", "10.0.0.8"]]);
});

Deno.test("shortNames() prefers the names of servers, and tells equal ones apart", () => {
  const members = ["attic", "pi", "pi", undefined].map((name, index) => ({
    ...circle[0]!,
    id: `${index}`,
    address: `10.0.0.${index}:4043`,
    ...(name !== undefined && { name }),
  }));
  assertEquals([...shortNames(members).values()], [...["attic", "pi (10.0.0.1)", "pi (10.0.0.2)", "10.0.0.3"]]);
});
