/** Removes members: finds the one that a FORGET names, and sends a LEAVE for the web UI, which can stop any server. */
import { explain } from "../../protocol/advice.ts";
import { pickCode } from "../../protocol/codes.ts";
import type { ListedMember, MemberAnswer } from "../../protocol/requests.ts";
import { localAddressOf } from "../../ring/address.ts";
import { isLive, type Member, type MemberId } from "../../ring/membership/member.ts";
import type { Dialler } from "./dialler.ts";
import { logger } from "../../runtime/log.ts";

/** How many digits of an id a FORGET must have at least, so that it does not match another member by mistake. */
const idDigitsMin = 4;

/** How long a server that is asked to leave may take for its answer, as it asks the others, in milliseconds. */
const leaveMsMax = 8000;

const log = logger("fetch");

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
    const error = `${gone.length} servers match ${JSON.stringify(text)}`;
    return { type, status: 409, ...explain(error, { code: "ambiguousServer" }) };
  }
  if (member !== undefined) return { type, status: 200, id: member.id, address: member.address };
  const [live] = meant;
  if (live === undefined) {
    return { type, status: 404, ...explain("No server has this address, name or ID", { code: "unknownServer" }) };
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

/** Asks the live member at this address to leave the ring, and to stop; it may be this server. */
export async function askToLeave(
  address: string,
  { members, dialler }: { readonly members: readonly Member[]; readonly dialler: Dialler },
): Promise<MemberAnswer> {
  const type = "LEAVE";
  const member = members.find((member) => member.address === address);
  if (member === undefined || !isLive(member)) {
    return { type, status: 404, ...explain("No live server has this address", { code: "unknownServer" }) };
  }
  try {
    const request = { type, safely: true } as const;
    const answer = await dialler.ask(address, request, { stallMs: leaveMsMax });
    if (answer?.type === type) return { ...answer, id: member.id, address };
    if (answer?.type === "ERROR") return { type, status: answer.status, error: answer.error, ...pickCode(answer) };
  } catch (error) {
    log.debug(() => `cannot ask ${address} to leave: ${String(error)}`);
  }
  return { type, status: 504, error: `${localAddressOf(address)} does not answer` };
}
