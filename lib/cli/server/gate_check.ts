/**
 * Refuses an upgrade while another server of the ring is too old: at the first start of this release, before it opens
 * its data, and in `ring upgrade --check`. `lib/server/peers/gate.ts` describes the whole gate.
 */
import type { StatusAnswer } from "../../protocol/requests.ts";
import { FrameConnection } from "../../protocol/wire/connection.ts";
import type { Credentials } from "../../protocol/wire/credentials.ts";
import { reachableAddresses } from "../../protocol/wire/entrances.ts";
import { hasGate, isTooOld, upgradeRefusal } from "../../protocol/wire/last_release.ts";
import { connectTcp, targetOf } from "../../protocol/wire/opening.ts";
import type { Secret } from "../../protocol/wire/secret.ts";
import { connectToServer } from "../../protocol/wire/ways.ts";
import { type Address, isHidden } from "../../ring/address.ts";
import { isLive, type Member, type MemberId } from "../../ring/membership/member.ts";
import { logger } from "../../runtime/log.ts";
import { ServerError, type ServerOptions } from "../../server/options.ts";
import { askOn } from "../../server/peers/dialler.ts";
import { readGateNote } from "../../server/peers/gate.ts";
import { peekAtRing } from "../../storage/disk/data_trial.ts";

/** How long a server may take to answer, in milliseconds. */
const answerMsMax = 4000;

/** How long a start waits for a machine that may be off, in milliseconds. The running server asks again. */
const startMsMax = 300;

const log = logger("server");

/** The ring of a server, and how to connect to it. */
export interface AskedRing {
  readonly self?: MemberId | undefined;
  readonly members: readonly Member[];
  /** The servers that it is told to join. */
  readonly joined?: readonly Address[];
  readonly secret?: Secret | undefined;
  readonly credentials?: Credentials | undefined;
  /** How long it may take to open a TCP connection, in milliseconds. */
  readonly connectMsMax?: number;
}

/**
 * Asks the ring before the first start of this release. `folder` has the data of the server, if there is any.
 * @throws {ServerError} if a server is too old.
 */
export async function assertMayStart(
  { previous, members: listed = [], credentials }: ServerOptions,
  { folder, secret }: { readonly folder: string | undefined; readonly secret: Secret | undefined },
): Promise<void> {
  if (folder !== undefined && readGateNote(folder) !== undefined) return;
  const { self, members = [] } = (folder === undefined ? undefined : peekAtRing(folder)) ?? {};
  const joined = [...previous === undefined ? [] : [previous], ...listed];
  const others = members.filter(({ id }) => id !== self);
  // A newcomer cannot start without the server that it joins.
  const connectMsMax = others.length === 0 && previous !== undefined ? answerMsMax : startMsMax;
  await assertNoneTooOld({ self, members: others, joined, secret, credentials, connectMsMax });
}

/**
 * Asks all servers of a ring for their releases. Returns the other members that may be too old, as they do not answer.
 * @throws {ServerError} if another server is too old.
 */
export async function assertNoneTooOld(ring: AskedRing): Promise<readonly Member[]> {
  const { self, joined = [] } = ring;
  const members = ring.members.filter(({ status }) => status !== "forgotten");
  const addresses = new Set([...members.map(({ address }) => address), ...joined]);
  const decided = new AbortController();
  const answers = await Promise.all([...addresses].map(async (address) => {
    const status = await askStatus(address, { ...ring, members, signal: decided.signal });
    // The ring has been upgraded already, and stops the old servers itself.
    if (status !== undefined && hasGate(status)) decided.abort();
    return status;
  }));
  if (decided.signal.aborted) return [];
  const statuses = answers.filter((status) => status !== undefined);
  // A server also knows the releases of members that this one cannot reach, or has never met.
  const named = statuses.flatMap(({ members }) => members.filter(isLive)).flatMap(({ id, address, version, name }) =>
    version === undefined || statuses.some((status) => status.id === id) ? [] : [{ id, address, version, name }]
  );
  const old = [...statuses, ...named].find((server) => server.id !== self && isTooOld(server));
  if (old !== undefined) throw new ServerError("tooOld", upgradeRefusal(old));
  return members.filter(({ id }) => id !== self && ![...statuses, ...named].some((server) => server.id === id));
}

/** The status of a server; `undefined` if it does not answer. A hidden one is also asked through the others. */
async function askStatus(
  address: Address,
  { members, secret, credentials, connectMsMax = answerMsMax, ...options }: AskedRing & { signal: AbortSignal },
): Promise<StatusAnswer | undefined> {
  const signal = AbortSignal.any([options.signal, AbortSignal.timeout(isHidden(address) ? connectMsMax : answerMsMax)]);
  const connect = () =>
    connectTcp({ ...targetOf(address), signal: AbortSignal.any([signal, AbortSignal.timeout(connectMsMax)]) });
  try {
    const { connection } = await connectToServer(address, {
      party: secret && { secret, id: "", skipsNote: true },
      credentials,
      signal,
      relays: reachableAddresses(members),
      frame: (stream) => new FrameConnection(stream, { stallMs: answerMsMax }),
      ...(!isHidden(address) && { connect }),
    });
    const answer = await askOn(connection, { type: "STATUS" }).finally(() => connection.close());
    return answer?.type === "STATUS" ? answer : undefined;
  } catch (error) {
    log.debug(() => `Cannot ask ${address} for its release: ${String(error)}`);
    return undefined;
  }
}
