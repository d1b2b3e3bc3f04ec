/** The replication harness: circles of A and of other servers, and their results. */
import { assert } from "@std/assert";
import type { FileRecord } from "../../../lib/ring/file_record.ts";
import type { Member } from "../../../lib/ring/membership/member.ts";
import type { Circle, CircleName, Command, DeliveryStatus, Find, Forward } from "../../../lib/ring/message.ts";
import type { Stamp } from "../../../lib/ring/stamp.ts";
import { envelope, last, returning, Server } from "../harness.ts";
import { circleOf, idOf, memberOf, type Name, visitsOf } from "../sample.ts";

/** The circle of the last FORWARD that A created. */
export function sentRound(server: Server): Circle {
  return last(server.sent("FORWARD").filter(({ circle }) => circle.creator === idOf("A"))).circle;
}

/** A server sends a REPORT about A's last circle, or about another one. */
export function report(
  server: Server,
  from: Name,
  { deed = "stored", circle, members, claims }: {
    deed?: DeliveryStatus;
    claims?: readonly Stamp[];
    circle?: CircleName;
    members?: readonly Member[];
  } = {},
): void {
  const { creator, boot, sequence } = circle ?? sentRound(server);
  const about = { circle: { creator, boot, sequence }, deed };
  const news = { ...(members && { members }), ...(claims && { claims }) };
  server.hear({ type: "REPORT", ...envelope(from), ...about, ...news });
}

/** Passes a circle of another server to A. */
export function forward(
  server: Server,
  errand: Command,
  { circle = circleOf("C"), ...more }: Partial<Pick<Forward, "circle" | "members" | "body">> = {},
) {
  server.hear({ type: "FORWARD", ...envelope("C"), hop: 9, circle, errand, ...more });
}

/** A write of C, which has the same list as A unless `more` contains another one. */
export function write(
  server: Server,
  record: FileRecord,
  { list = server.list, ...more }: { list?: string; upload?: string } = {},
): Command {
  return { type: "WRITE", records: [record], holder: idOf("C"), list, ...more };
}

/** Returns the last FIND of A to A. */
export function comeBack(
  server: Server,
  { visited, ...more }: {
    readonly visited: Circle["visited"];
    readonly found?: Find;
    readonly changed?: readonly string[];
    readonly greater?: Stamp;
  },
) {
  const { errand, circle } = last(server.sent("FORWARD"));
  assert(errand.type === "FIND");
  const hop = { hop: 9, circle: { ...circle, visited }, errand: { ...errand, ...more } };
  server.hear({ type: "FORWARD", ...envelope("C"), ...hop });
}

export function joining(): Server {
  return returning(memberOf("B"), memberOf("C")).forget();
}

export const everywhere = visitsOf("passed", "A", "B", "C");
