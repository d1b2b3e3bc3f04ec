/** A member list without a core. */
import type { Member } from "../../../lib/ring/membership/member.ts";
import { MemberList } from "../../../lib/server/peers/member_list.ts";
import { memberOf } from "../../ring/sample.ts";

/** A list in which this server and the `others` are live. */
export function membersWith(others: () => readonly Partial<Member>[], self = () => memberOf("A")): MemberList {
  const list = new MemberList();
  list.connect({
    get members() {
      return this.circle;
    },
    get circle() {
      return [self(), ...others().map((other) => ({ ...memberOf("B"), ...other }))];
    },
    listVersion: 0,
    full: new Set(),
    arePartsLagging: false,
  });
  return list;
}
