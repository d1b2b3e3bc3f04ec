/** Descriptions of changes in the list of servers. */
import { assertEquals } from "@std/assert";
import type { ListedMember } from "../../../lib/protocol/requests.ts";
import { describeChange, neighbour } from "../../../lib/teaching/lab/sentences.ts";
import { isLive } from "../../../lib/status/members.ts";
import type { Member } from "../../../lib/ring/membership/member.ts";

/** Three servers on a circle: 4043, 4044, 4045. */
const circle: readonly Member[] = ["00", "40", "80"].map((position, index) => ({
  id: `${index}`.repeat(32),
  incarnation: 1,
  status: "alive",
  address: `127.0.1.1:${4043 + index}`,
  position,
}));

/** The circle after one of its servers has changed. */
function changed(index: number, change: Partial<ListedMember>): readonly Member[] {
  return circle.map((member, at) => at === index ? { ...member, ...change } : member);
}

Deno.test("neighbour() skips dead servers", () => {
  const members = changed(1, { status: "dead" });
  assertEquals(neighbour(members, circle[0]!.id, 1)?.id, circle[2]!.id);
  assertEquals(neighbour(members, circle[2]!.id, -1)?.id, circle[0]!.id);
  const alone = members.map((member, index) => ({ ...member, status: index ? "dead" : "alive" }));
  assertEquals(neighbour(alone as readonly Member[], circle[0]!.id, 1), undefined);
  assertEquals(isLive(members[1]!), false);
});

const full = { status: "joining", full: true } as const;

const sentences: readonly [string, readonly Member[], readonly Member[], string][] = [
  ["a full disk", changed(2, full), circle, "4045 is full: it accepts no files until it has disk space."],
  ["disk space again", circle, changed(2, full), "4045 has disk space again, and every file."],
  ["a death", changed(1, { status: "dead" }), circle, "4044 stopped answering; 4043 now checks 4045."],
  ["a departure", changed(0, { status: "left" }), circle, "4043 left the ring; 4045 now checks 4044."],
  ["doubt", changed(2, { status: "suspect" }), circle, "4045 does not answer. The others ask it again."],
  ["relief", circle, changed(2, { status: "suspect" }), "4045 answers again."],
  [
    "a return",
    changed(1, { status: "joining", incarnation: 2 }),
    changed(1, { status: "dead" }),
    "4044 is back, and fetches what it has missed.",
  ],
  ["a full copy", circle, changed(1, { status: "joining" }), "4044 has every file now."],
  ["a newcomer", circle, circle.slice(0, 2), "4045 joined the ring after 4044, and fetches every file."],
];

for (const [what, members, previous, sentence] of sentences) {
  Deno.test(`describeChange() describes ${what} in one sentence`, () => {
    assertEquals(describeChange(members, previous).map(({ text }) => text), [sentence]);
  });
}

Deno.test("describeChange() returns no sentences if nothing has changed", () => {
  assertEquals(describeChange(circle, circle), []);
});
