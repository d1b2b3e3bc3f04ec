/** The messages of `ring verify`. */
import { assertEquals } from "@std/assert";
import { findProblems, verdictText } from "../../../lib/cli/members/verify.ts";
import type { Standing, Verdict } from "../../../lib/client/verification.ts";
import type { Member } from "../../../lib/ring/membership/member.ts";

const sound = { checked: 1204, damaged: [], damagedCount: 0, lost: [], lostCount: 0, missing: false };
const names = ["a", "b", "c", "d", "e", "f", "g"];

const texts: [Verdict, string][] = [
  [verified(sound), "1,204 records checked, no damage"],
  [verified({ ...sound, checked: 1 }), "1 record checked, no damage"],
  [
    verified({ ...sound, damaged: ["a.html"], damagedCount: 1 }),
    '1,204 records checked; 1 damaged and repaired: "a.html"',
  ],
  [
    verified({ ...sound, damaged: ["a", "b"], damagedCount: 2, lost: ["b"], lostCount: 1 }),
    '1,204 records checked; 1 damaged and repaired: "a"; 1 damaged and lost: "b"',
  ],
  [
    verified({ ...sound, damaged: ["b"], damagedCount: 1, lost: ["b"], lostCount: 1 }),
    '1,204 records checked; 1 damaged and lost: "b"',
  ],
  [
    verified({ ...sound, damaged: names, damagedCount: 1000 }),
    '1,204 records checked; 1,000 damaged and repaired: "a", "b", "c", "d", "e" and 995 more',
  ],
  [
    verified({ ...sound, missing: true }),
    "1,204 records checked; some were missing, and are being copied from other servers",
  ],
  // The name itself was damaged, so it is unknown.
  [verified({ ...sound, damagedCount: 1 }), "1,204 records checked; 1 damaged and repaired"],
  [{ outcome: "gone", member: member(1, "dead") }, "dead, not checked"],
  [{ outcome: "failed", member: member(1), reason: "Cannot reach it" }, "not checked"],
];
for (const [verdict, text] of texts) {
  Deno.test(`verdictText() returns: ${text}`, () => {
    assertEquals(verdictText(verdict), text);
  });
}

Deno.test("findProblems() finds no problem in a ring without damage, or after a repair", () => {
  const verdicts = [verified(sound), verified({ ...sound, damaged: ["a"], damagedCount: 1 }, member(2))];
  const members = [member(1), member(2)];
  assertEquals(findProblems(verdicts, [standing(1, { members }), standing(2, { members })]), []);
});

const problems: { what: string; verdicts: Verdict[]; standings: Standing[]; says: string }[] = [
  {
    what: "a server that is still joining",
    verdicts: [],
    standings: [],
    says: "The server has not joined its ring yet: run `ring verify` again",
  },
  {
    what: "a server that is dead",
    verdicts: [verified(sound), { outcome: "gone", member: member(2, "dead") }],
    standings: [standing(1, { members: [member(1), member(2, "dead")] })],
    says: "10.0.0.2:4043 is dead: start it again, or remove it from the list with `ring forget 22222222`",
  },
  {
    what: "a server that was not verified",
    verdicts: [{ outcome: "failed", member: member(1), reason: "Cannot reach it" }],
    standings: [],
    says: "10.0.0.1:4043 was not checked, so run `ring verify` again: Cannot reach it",
  },
  {
    what: "a file that is lost",
    verdicts: [verified({ ...sound, damaged: ["a"], damagedCount: 1, lost: ["a"], lostCount: 1 })],
    standings: [standing(1, { members: [member(1)] })],
    says: "10.0.0.1:4043 has lost 1 file, and no other server has a copy: run `ring verify` again, " +
      'use `ring restore / --lost --from BACKUP`, or upload again: "a"',
  },
  {
    what: "a server that does not answer any more",
    verdicts: [verified(sound)],
    standings: [{ member: member(1), reason: "Cannot reach it" }],
    says: "10.0.0.1:4043 no longer answers, so run `ring verify` again: Cannot reach it",
  },
  {
    what: "a server that has joined in the meantime",
    verdicts: [verified(sound)],
    standings: [standing(1, { members: [member(1), member(2)] })],
    says: "10.0.0.2:4043 has joined in the meantime, so run `ring verify` again",
  },
  {
    what: "a server that another one does not reach",
    verdicts: [verified(sound), verified(sound, member(2))],
    standings: [
      standing(1, { members: [member(1), member(2, "dead")] }),
      standing(2, { members: [member(1), member(2)] }),
    ],
    says: "10.0.0.1:4043 cannot reach 10.0.0.2:4043, which it lists as dead: check the network, " +
      "and run `ring verify` again",
  },
  {
    what: "a server with a full disk",
    verdicts: [verified(sound), verified(sound, member(2))],
    standings: [
      standing(1, { members: [member(1), member(2, "joining")] }),
      standing(2, { members: [member(1), member(2, "joining")], digest: "1", isFull: true }),
    ],
    says: "The disk of 10.0.0.2:4043 is full, so it does not have all files: free some disk space",
  },
  {
    what: "servers that differ",
    verdicts: [verified(sound), verified(sound, member(2))],
    standings: [
      standing(1, { members: [member(1), member(2)] }),
      standing(2, { members: [member(1), member(2)], digest: "1" }),
    ],
    says: "The servers do not have the same files yet, and are copying them: run `ring verify` again " +
      "later, when no files are being uploaded",
  },
];
for (const { what, verdicts, standings, says } of problems) {
  Deno.test(`findProblems() says what to do about ${what}`, () => {
    assertEquals(findProblems(verdicts, standings), [says]);
  });
}

function verified(found: Extract<Verdict, { outcome: "verified" }>["found"], of: Member = member(1)): Verdict {
  return { outcome: "verified", member: of, found };
}

function member(number: number, status: Member["status"] = "alive"): Member {
  const id = `${number}`.repeat(32);
  return { id, incarnation: 1, status, address: `10.0.0.${number}:4043`, position: "80" };
}

function standing(
  number: number,
  { members, digest = "0", isFull = false }: { members: readonly Member[]; digest?: string; isFull?: boolean },
): Standing {
  const { id, address } = member(number);
  return {
    member: member(number),
    status: {
      type: "STATUS",
      status: 200,
      version: "test",
      id,
      address,
      members,
      files: 0,
      bytes: 0,
      digest: digest.repeat(64),
      ...(isFull ? { readOnly: true, compared: 256 } : {}),
    },
  };
}
