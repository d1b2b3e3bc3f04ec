/** Positions after very many insertions at the same place. */
import { assert, assertEquals } from "@std/assert";
import { Membership } from "../../../lib/ring/membership/member.ts";
import { Peers } from "../../../lib/ring/membership/peer.ts";
import { firstPosition, positionBetween } from "../../../lib/ring/membership/position.ts";
import { partsFrom } from "../part_harness.ts";
import { idOf, memberOf, sha256 } from "../sample.ts";

/** Inserts until there is no room, each time into the gap that `next` returns for the last position. */
function insertUntilFull(next: (position: string) => { low: string; high: string | undefined }): readonly string[] {
  const positions: string[] = [];
  let gap: { low: string; high: string | undefined } = { low: firstPosition, high: undefined };
  for (;;) {
    const random = sha256(`newcomer ${positions.length}`).slice(0, 32);
    const position = positionBetween(gap, random);
    if (position === undefined) return positions;
    positions.push(position);
    gap = next(position);
  }
}

Deno.test("positionBetween() leaves room for over a thousand insertions after one member", () => {
  const positions = insertUntilFull((position) => ({ low: firstPosition, high: position }));
  assert(positions.length > 1000, `${positions.length} insertions`);
  assertEquals(positions, [...positions].sort().reverse());
});

Deno.test("positionBetween() leaves room for over a thousand insertions at the end", () => {
  const positions = insertUntilFull((position) => ({ low: position, high: undefined }));
  assert(positions.length > 1000, `${positions.length} insertions`);
  assertEquals(positions, [...positions].sort());
});

Deno.test("newcomers that leave again do not use up the positions after a server", () => {
  const self = memberOf("A", { position: firstPosition });
  const membership = new Membership(partsFrom({ self: idOf("A"), incarnation: 1, peers: new Peers() }), sha256);
  membership.merge([self]);
  for (let n = 0; n < 3000; n++) {
    const id = sha256(`${n}`).slice(0, 32);
    const high = membership.positionAfter(self.position);
    const position = positionBetween({ low: self.position, high }, id);
    assert(position !== undefined, `there is no position for newcomer ${n}`);
    assertEquals(membership.merge([memberOf("B", { id, position })]), true);
    membership.merge([memberOf("B", { id, position, status: n % 2 === 0 ? "dead" : "left" })]);
  }
});
