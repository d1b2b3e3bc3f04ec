/** Finds the member that a FORGET names. */
import type { ListedMember, MemberAnswer } from "../../protocol/requests.ts";
import { localAddressOf } from "../../ring/address.ts";
import { isLive, type MemberId } from "../../ring/membership/member.ts";

/** How many digits of an id a FORGET must have at least, so that it does not match another member by mistake. */
const idDigitsMin = 4;

/**
 * Finds the member to forget, by its address, its name, or the beginning of its id. The status is 200 if it is dead or
 * has left, 409 if it is live or if several members match, and 404 if there is none.
 */
export function findGone(members: readonly ListedMember[], text: string): MemberAnswer {
  const type = "FORGET";
  const meant = members.filter((member) => member.status !== "forgotten" && isMeant(member, text));
  const gone = meant.filter((member) => !isLive(member));
  const [member, second] = gone;
  if (second !== undefined) {
    const quoted = JSON.stringify(text);
    const error = `${gone.length} servers match ${quoted}; give the ID of one, from \`ring status\``;
    return { type, status: 409, error };
  }
  if (member !== undefined) return { type, status: 200, id: member.id, address: member.address };
  const [live] = meant;
  if (live === undefined) {
    return { type, status: 404, error: "No server has this address, name or ID: `ring status` lists the servers" };
  }
  const { id, address, status } = live;
  return { type, status: 409, id, address, error: `${localAddressOf(address)} is ${status}; stop it first` };
}

/** Whether a text is the address of a member, its name, or the beginning of its id. */
export function isMeant({ id, address, name }: ListedMember, text: string): boolean {
  return [address, localAddressOf(address), name].includes(text) || isIdMeant(id, text);
}

/** Whether a text is the beginning of an id, and is long enough. */
export function isIdMeant(id: MemberId, text: string): boolean {
  return text.length >= idDigitsMin && id.startsWith(text);
}
