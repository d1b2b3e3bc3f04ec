/** A message of each type, for tests of what a server does with any of them. */
import type { MemberMessage } from "../../lib/ring/message.ts";
import { stampZero } from "../../lib/ring/stamp.ts";
import { noDigests } from "./disk.ts";
import { circleOf, idOf, memberOf, type Name, recordOf } from "./sample.ts";

/** Every message but INSERT, which has no `to`. */
type Addressed = Exclude<MemberMessage, { type: "INSERT" }>;

/** One message of each type, from one server to another. */
export function messages(from: Name, to: Name): readonly Addressed[] {
  const envelope = { from: idOf(from), to: idOf(to) };
  const circle = circleOf("F");
  const errand = { type: "FIND", item: "a" } as const;
  return [
    { type: "INSERTED", ...envelope, stamp: stampZero, members: [] },
    { type: "CHECK", ...envelope, sequence: 1, list: "", files: "", wall: 0 },
    { type: "CHECKED", ...envelope, sequence: 1, list: "", files: "", wall: 0, members: [memberOf("E")] },
    { type: "ASK", ...envelope, suspect: idOf("B") },
    { type: "VOUCH", ...envelope, suspect: idOf("B") },
    { type: "UPDATE", ...envelope, hop: 1, circle, stamp: stampZero, members: [memberOf("E")] },
    { type: "FORWARD", ...envelope, hop: 1, circle, errand },
    { type: "ACK", ...envelope, hop: 1 },
    { type: "REPORT", ...envelope, circle, deed: "stored" },
    { type: "COMPARE", ...envelope, sequence: 1, member: memberOf(from), digests: noDigests, after: "" },
    { type: "PAGE", ...envelope, sequence: 1, records: [recordOf("a", "text")] },
    { type: "MISSED", ...envelope },
  ];
}
