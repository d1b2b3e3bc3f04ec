/**
 * Recognizes the ring of a mirror. Another ring must not get the files by accident, as after `ring join`: it belongs to
 * other people, and does not know which files are private.
 *
 * A ring has no ID, so the state remembers its servers. If all of them were replaced meanwhile, or the state is older
 * than this check, the ring is recognized by a version of a file that the folder has had.
 */
import type { RingClient } from "../../../client/client.ts";
import { pathBelow, quotePath, toName } from "../../../protocol/records/name.ts";
import type { StatusAnswer } from "../../../protocol/requests.ts";
import { type Address, localAddressOf } from "../../../ring/address.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import { LocalError } from "../../../sync/local_error.ts";
import type { MirrorState } from "../note/state.ts";
import { findVersion } from "../observe/ring_versions.ts";

/** For how many files the older versions are searched, if no current one is known. */
const searchedMax = 100;

/** The servers of a ring, as a mirror has seen them last. */
export interface KnownServers {
  readonly ids: readonly string[];
  readonly addresses: readonly string[];
  readonly hasSecret: boolean;
}

/** The servers that the state has; `undefined` before the first start, and in a state without the fact `servers`. */
export function serversIn(state: MirrorState): KnownServers | undefined {
  const text = state.fact("servers");
  return text === "" ? undefined : JSON.parse(text);
}

/** The servers of the ring that a client is connected to. */
export function serversOf(client: RingClient, { members }: StatusAnswer): KnownServers {
  return {
    ids: members.map(({ id }) => id).sort(),
    addresses: members.map(({ address }) => address).sort(),
    hasSecret: client.secret !== undefined,
  };
}

/** The ring with these servers among those that the user has joined, the last one first. */
export function findJoined<Joined extends { readonly addresses: readonly Address[] }>(
  joined: readonly Joined[],
  known: KnownServers | undefined,
): Joined | undefined {
  return joined.find(({ addresses }) => addresses.some((one) => known?.addresses.includes(one)));
}

/** The parts and settings of {@linkcode checkRing}. */
export interface RingCheck {
  /** The folder as the user has named it. */
  readonly path: string;
  readonly prefix: string;
  readonly state: MirrorState;
  readonly status: StatusAnswer;
  /** Whether the user has asked for a new ring. */
  readonly acceptsNewRing: boolean;
}

/**
 * Finds out whether a client is connected to the ring of a folder, or to a new one that may get its files. Rings
 * without a secret have no private files, and may replace each other.
 *
 * @throws {LocalError} if it is connected to any other ring.
 */
export async function checkRing(client: RingClient, check: RingCheck): Promise<"same" | "new"> {
  const { path, state, status, acceptsNewRing } = check;
  const [known, found] = [serversIn(state), serversOf(client, status)];
  const isKnown = known === undefined ? state.fileCount === 0 : known.ids.some((id) => found.ids.includes(id));
  if (isKnown || await hasSyncedVersion(client, check)) return "same";
  if (acceptsNewRing || (known?.hasSecret === false && !found.hasSecret)) return "new";
  const [address] = known?.addresses ?? [];
  const former = known?.addresses.includes(client.address)
    ? ": the server at this address has been replaced, or has lost its data"
    : address === undefined
    ? ""
    : `: its server was ${localAddressOf(address)}`;
  throw new LocalError(
    `Nothing is mirrored, as ${quotePath(path)} belongs to another ring than that of ` +
      `${localAddressOf(client.address)}${former}. To upload all its files to this ring, first run ` +
      "`ring private` for each folder that must stay private, and then start once with --new-ring",
  );
}

/** Whether the ring has one of the versions in the state. No other ring has a file with the same name and stamp. */
async function hasSyncedVersion(client: RingClient, { prefix, state }: RingCheck): Promise<boolean> {
  const isSynced = ({ name, stamp }: FileRecord) => state.find(toName(pathBelow(name, prefix)))?.stamp === stamp;
  for await (const record of client.list(prefix, { tombstones: true })) {
    if (isSynced(record)) return true;
  }
  for (const name of state.names().take(searchedMax)) {
    if (await findVersion(client, prefix + name, isSynced) !== undefined) return true;
  }
  return false;
}
