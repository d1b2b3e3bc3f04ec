/** Keeps hidden servers and servers of older releases out of one ring: the older ones cannot connect to them. */
import { describeAbsence } from "../../../../ring/abilities.ts";
import { type Address, isHidden } from "../../../../ring/address.ts";
import type { Member, MemberId } from "../../../../ring/membership/member.ts";
import type { Insert, Refuse } from "../../../../ring/message.ts";
import { logger } from "../../../../runtime/log.ts";
import type { Dialler } from "../../dialler.ts";

/** How long to wait for a status, in milliseconds. */
const answerMsMax = 3000;

const log = logger("server");

/** The message about a server of an older release. */
export function olderServerText(address: Address): string {
  return `${describeAbsence("lines", address)}: upgrade it`;
}

/** Whether the server at an address is of an older release; `false` if it does not answer. */
export async function isOlder(address: Address, dialler: Pick<Dialler, "ask">): Promise<boolean> {
  try {
    const answer = await dialler.ask(address, { type: "STATUS" }, { stallMs: answerMsMax });
    return answer?.type === "STATUS" && !answer.lines;
  } catch (error) {
    log.debug(() => `Cannot ask ${address} for its version: ${String(error)}`);
    return false;
  }
}

/** The answer to a newcomer of an older release, if the ring has hidden servers; otherwise `undefined`. */
export async function refuseOlderNewcomer(
  { from, address }: Insert,
  { self, members, dialler }: { self: MemberId; members: readonly Member[]; dialler: Pick<Dialler, "ask"> },
): Promise<Refuse | undefined> {
  const hasHidden = members.some((member) => isHidden(member.address) && member.status !== "forgotten");
  const isInDoubt = hasHidden && !isHidden(address) && !members.some(({ id }) => id === from);
  if (!isInDoubt || !await isOlder(address, dialler)) return undefined;
  const error = `Cannot join, as ${olderServerText(address)}`;
  return { type: "REFUSE", from: self, to: from, intended: "", status: 403, error };
}
