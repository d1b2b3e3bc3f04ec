/** Finds the member that a FORGET names. */
import { isLive, type Member } from "../../ring/membership/member.ts";
import type { MemberAnswer } from "../../ring/request.ts";

/** How many digits of an id a FORGET must have at least, so that it does not match another member by mistake. */
const idDigitsMin = 4;

/**
 * Finds the member to forget, by its address or the beginning of its id. The status is 200 if it is dead or has left,
 * 409 if it is live or if several members match, and 404 if there is none.
 */
export function findGone(members: readonly Member[], text: string): MemberAnswer {
  const type = "FORGET";
  const meant = members.filter(({ id, address, status }) =>
    status !== "forgotten" &&
    (address === text || (text.length >= idDigitsMin && id.startsWith(text)))
  );
  const gone = meant.filter((member) => !isLive(member));
  const [member, second] = gone;
  if (second !== undefined) {
    const quoted = JSON.stringify(text);
    const error = `${gone.length} members match ${quoted}; give more digits of the id`;
    return { type, status: 409, error };
  }
  if (member !== undefined) return { type, status: 200, id: member.id, address: member.address };
  const [live] = meant;
  if (live === undefined) {
    return { type, status: 404, error: "No member has this address or id" };
  }
  const { id, address, status } = live;
  return { type, status: 409, id, address, error: `${address} is ${status}; stop it first` };
}
