/**
 * The probe of a member that is hidden: checks whether the other servers can connect to it now, as its firewall may
 * have been opened.
 *
 * It runs while the server works as a hidden one. A router drops the connections of a probe, so a start that waited for
 * them would take seconds longer.
 */
import { addAbortListener } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import type { FrameConnection } from "../../../protocol/wire/connection.ts";
import { isAsReachable } from "../../../protocol/wire/entrances.ts";
import { makeTicket } from "../../../protocol/wire/line_messages.ts";
import { type Address, isHidden, localAddressOf } from "../../../ring/address.ts";
import type { Member, MemberId } from "../../../ring/membership/member.ts";
import { logger } from "../../../runtime/log.ts";
import { askOn, type Dialler } from "../dialler.ts";
import { askToConnect } from "./probe.ts";
import { type Switchboard, ticketMs } from "./switchboard.ts";

/** How long the probe waits for members that do not answer, in milliseconds. They may be starting, too. */
const waitMsMax = 60_000;

/** The pause before they are asked again, in milliseconds. */
const retryMs = 1000;

const log = logger("server");

/** The hidden server. */
export interface LaterProbeOptions {
  readonly self: Pick<Member, "id" | "address">;
  readonly members: () => readonly Member[];
  readonly dialler: Pick<Dialler, "dial">;
  readonly switchboard: Pick<Switchboard, "expectProbe">;
  /** Ends the probe, as the server stops. */
  readonly signal: AbortSignal;
}

/** The list of a member that has reached this server, or why there is none. */
type Result = readonly Member[] | "unreached" | "unknown";

/** Whether every member that is not hidden can connect to this server, and there is at least one. Never rejects. */
export async function isReachedByAll(options: LaterProbeOptions): Promise<boolean> {
  const { self, members, signal } = options;
  const isAsked = ({ id, address, status }: Member) => id !== self.id && !isHidden(address) && status !== "forgotten";
  for (const end = performance.now() + waitMsMax; performance.now() < end && !signal.aborted;) {
    const asked = members().filter(isAsked);
    // A server with a port forwarding reaches a laptop in its own network, but only until that is carried away.
    if (!asked.every(({ address }) => isAsReachable(self.address, address))) return false;
    const results = await Promise.all(asked.map((member) => ask(member, options)));
    if (results.includes("unreached")) return false;
    // Servers may have joined while this one was off.
    const listed = results.flatMap((result) => typeof result === "string" ? [] : result).filter(isAsked);
    const isComplete = listed.every(({ id }) => asked.some((member) => member.id === id));
    if (asked.length > 0 && isComplete && !results.includes("unknown")) return true;
    // Rejects only if the server stops.
    await delay(retryMs, undefined, { signal }).catch(() => {});
  }
  return false;
}

/** Asks a member to connect to this server. */
async function ask(
  { id, address }: { readonly id: MemberId; readonly address: Address },
  { self, dialler, switchboard, signal }: LaterProbeOptions,
): Promise<Result> {
  const end = new AbortController();
  let connection: FrameConnection | undefined;
  using _ = addAbortListener(signal, () => connection?.close());
  try {
    connection = await dialler.dial(address, { stallMs: 2 * ticketMs, signal });
    const status = await askOn(connection, { type: "STATUS" });
    // A member that is starting has no list yet.
    if (status?.type !== "STATUS" || status.id !== id || status.members.length === 0) return "unknown";
    const ticket = makeTicket();
    const arrived = switchboard.expectProbe(ticket, end.signal);
    const reach = await askToConnect(connection, { address: localAddressOf(self.address), ticket, arrived });
    if (reach === "reachable") return status.members;
    log.debug(() => `${address} cannot connect to this server`);
    return "unreached";
  } catch (error) {
    log.debug(() => `Cannot ask ${address} to connect to this server: ${String(error)}`);
    return "unknown";
  } finally {
    end.abort();
    connection?.close();
  }
}
