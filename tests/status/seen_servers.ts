/** Facts for the health, without servers. */
import type { Health, ListedMember, StatusAnswer } from "../../lib/protocol/requests.ts";
import { type HealthFacts, healthOf, type SeenServer } from "../../lib/status/health.ts";
import { isLive } from "../../lib/ring/membership/member.ts";
import type { CompletenessReport } from "../../lib/ring/repair/completeness.ts";
import { stampZero } from "../../lib/ring/stamp.ts";

/** The differences of a server from one that is alive, and has all 600 files. */
export interface Difference extends
  Partial<
    Pick<
      StatusAnswer,
      "members" | "files" | "bytes" | "readOnly" | "condition" | "dropped" | "isPartial" | "rotates" | "sites"
    >
  > {
  readonly status?: ListedMember["status"];
  readonly completeness?: Partial<CompletenessReport>;
  readonly address?: string;
  readonly goneSince?: number;
  readonly isUnmet?: true;
  readonly isHidden?: true;
  /** A member that it lists as dead. */
  readonly without?: string;
  readonly distrust?: string;
  readonly isCutOff?: true;
}

export function memberOf(id: string, status: ListedMember["status"] = "alive"): ListedMember {
  return { id, incarnation: 1, status, address: `${id}:4043`, position: id };
}

/** The health of a ring whose servers have these IDs. */
export function healthWith(ring: Readonly<Record<string, Difference>>, facts: Partial<HealthFacts> = {}): Health {
  const members = Object.entries(ring).map(([id, { status, address }]) => ({
    ...memberOf(id, status),
    ...(address && { address }),
  }));
  const servers = members.map((member): SeenServer => {
    const { id, address } = member;
    const { status: _, completeness, without, distrust, isUnmet, isHidden, isCutOff = false, goneSince, ...fields } =
      ring[id] ??
        {};
    if (!isLive(member)) {
      return { member, distrust, isCutOff, goneSince, isUnmet: isUnmet === true, isForVisitors: !isHidden };
    }
    const whole = { isComplete: true, uncompared: [], lacking: 0, collectedUpTo: stampZero };
    return {
      member,
      isForVisitors: !isHidden,
      status: {
        type: "STATUS",
        status: 200,
        version: "1",
        id,
        address,
        files: 600,
        bytes: 0,
        digest: "",
        members: members.map((other) => other.id === without ? { ...other, status: "dead" } : other),
        condition: { since: {} },
        completeness: { ...whole, ...completeness },
        ...fields,
      },
    };
  });
  return healthOf({ servers, mirrors: [], backups: [], now: Date.now(), ...facts });
}
