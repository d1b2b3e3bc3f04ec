/**
 * Verifies the files of one server of a ring, and compares all servers.
 *
 * While a server verifies its files, it sends nothing on the connection, which can take long. So the client asks for
 * the server's status every second over another connection (a heartbeat). If the server does not answer, the
 * verification fails.
 */
import type { StatusAnswer } from "../protocol/requests.ts";
import { localAddressOf } from "../ring/address.ts";
import { isLive, type Member } from "../ring/membership/member.ts";
import type { Verified } from "./answer.ts";
import { type ConnectOptions, RingClient } from "./client.ts";
import { RingError } from "./ring_error.ts";

/** The interval of the heartbeat during a verification, in milliseconds. */
const heartbeatMs = 1000;

/** How long servers with different files may take to become equal (anti-entropy), in milliseconds. */
export const settleMsMax = 60_000;

/** The pause between two comparisons of all servers, in milliseconds. */
const comparePauseMs = 200;

/** The result of verifying a member. */
export type Verdict =
  | { readonly outcome: "verified"; readonly member: Member; readonly found: Verified }
  /** The member is dead or has left. The client has not connected to it. */
  | { readonly outcome: "gone"; readonly member: Member }
  /** The member could not be verified. `reason` is one sentence. */
  | { readonly outcome: "failed"; readonly member: Member; readonly reason: string };

/** The state of a server, or a sentence that explains why it is unknown. */
export type Standing = { readonly member: Member; readonly status: StatusAnswer } | {
  readonly member: Member;
  readonly reason: string;
};

export interface VerifyOptions extends ConnectOptions {
  /** Gets the status of the member at each heartbeat. */
  readonly onStatus?: (status: StatusAnswer) => void;
}

/** Asks a member to verify all its files. */
export async function verifyMember(member: Member, options: VerifyOptions): Promise<Verdict> {
  if (!isLive(member)) return { outcome: "gone", member };
  try {
    return { outcome: "verified", member, found: await askToVerify(member, options) };
  } catch (error) {
    if (!(error instanceof RingError)) throw error;
    return { outcome: "failed", member, reason: error.message };
  }
}

/**
 * Asks members for their status again and again. Stops when all of them are alive and have the same files, when one of
 * them does not answer, or after `settleMs`. Returns the last status of each member.
 */
export async function compareMembers(
  members: readonly Member[],
  { settleMs = settleMsMax, ...options }: ConnectOptions & { settleMs?: number },
): Promise<readonly Standing[]> {
  const end = performance.now() + settleMs;
  for (;;) {
    const standings = await Promise.all(members.map((member) => askStanding(member, options)));
    if (!isChanging(standings) || performance.now() > end) return standings;
    await new Promise((resolve) => setTimeout(resolve, comparePauseMs));
  }
}

/** Whether all of these servers have the same files. */
export function areEqual(standings: readonly Standing[]): boolean {
  const digests = standings.map((standing) => "status" in standing && standing.status.digest);
  return new Set(digests).size <= 1;
}

async function askToVerify(member: Member, { onStatus, ...options }: VerifyOptions): Promise<Verified> {
  using stack = new DisposableStack();
  const connect = async () => stack.adopt((await connectToMember(member, options)).client, (client) => client.close());
  const [client, heartbeat] = [await connect(), await connect()];
  const unreachable = Promise.withResolvers<never>();
  stack.adopt(
    setInterval(() => heartbeat.status().then(onStatus).catch(unreachable.reject), heartbeatMs),
    clearInterval,
  );
  return await Promise.race([client.verify(), unreachable.promise]);
}

async function askStanding(member: Member, options: ConnectOptions): Promise<Standing> {
  try {
    const { client, status } = await connectToMember(member, options);
    client.close();
    return { member, status };
  } catch (error) {
    if (!(error instanceof RingError)) throw error;
    return { member, reason: error.message };
  }
}

/** Connects to a member, and checks that the server at its address is still this member. */
export async function connectToMember(
  { id, address }: Pick<Member, "id" | "address">,
  options: ConnectOptions,
): Promise<{ client: RingClient; status: StatusAnswer }> {
  const client = await RingClient.connect(address, options);
  try {
    const status = await client.status();
    if (status.id === id) return { client, status };
    throw new RingError("failed", `Another server answers at ${localAddressOf(address)}`);
  } catch (error) {
    client.close();
    throw error;
  }
}

/** Whether a server lacks files because its disk is full. It gets them when there is space again. */
export function lacksSpace(standing: Standing): boolean {
  return "status" in standing && standing.status.readOnly === true && standing.status.compared !== undefined;
}

/**
 * Whether it is worth waiting: all servers answer, but have different files, or do not list each other as alive yet.
 */
function isChanging(all: readonly Standing[]): boolean {
  const standings = all.filter((standing) => !lacksSpace(standing));
  const statuses = standings.flatMap((standing) => "status" in standing ? [standing.status] : []);
  if (statuses.length < standings.length) return false;
  const ids = new Set(statuses.map(({ id }) => id));
  const doubts = statuses.some(({ members }) => members.some(({ id, status }) => ids.has(id) && status !== "alive"));
  return doubts || !areEqual(standings);
}
