/**
 * All that this release does for the last one, 1.4.0: servers upgrade one at a time from there, and from no other.
 *
 * The fields below are only sent, and nothing here reads them. **They can go as soon as 2.0.0 is the last release.**
 * Until then, two errors must keep their words, as 1.4.0 looks for them, too: "no room left", and `stoppingError`. It
 * also reads the stored field `told` (`sent_log.ts`).
 */
import { localAddressOf } from "../../ring/address.ts";
import type { MemberMessage } from "../../ring/message.ts";
import type { StatusAnswer } from "./status_messages.ts";

/** The oldest release whose servers can be in one ring with this one. */
export const lastRelease = "1.4.0";

/** Whether a server is too old to be in one ring with this release, or to be used by its clients. */
export function isTooOld({ version }: Pick<StatusAnswer, "version">): boolean {
  return compareVersions(version, lastRelease) < 0;
}

/** Whether a server is newer than the last release, and so keeps those that are too old out of its ring. */
export function hasGate({ version }: Pick<StatusAnswer, "version">): boolean {
  return compareVersions(version, lastRelease) > 0;
}

/** A server that is too old: its status, or its entry in that of another server. */
type OldServer = Pick<StatusAnswer, "id" | "address" | "version"> & {
  readonly name?: string | undefined;
  readonly members?: StatusAnswer["members"];
};

/** For example "nas runs ring 1.2.0, which is too old". */
export function describeTooOld({ id, address, version, name, members }: OldServer): string {
  const known = name ?? members?.find((member) => member.id === id)?.name ?? localAddressOf(address);
  return `${known} runs ring ${version}, which is too old`;
}

/** The message of a server that does not start, or stops, as another one is too old. */
export function upgradeRefusal(old: OldServer): string {
  return `${describeTooOld(old)} to be in a ring with this release. Keep ring ${old.version} on this machine, or ` +
    `install it again; ${lastRelease} works, too. Then upgrade every server to ${lastRelease} first, ` +
    "or stop all servers and upgrade them together";
}

/** The message that a server prints when it is stopped, as it is too old. */
export function upgradeRequest(old: OldServer, ownVersion: string): string {
  return `${describeTooOld(old)} for its ring. Install ring ${ownVersion} on this machine: its data is kept`;
}

/**
 * The refusal of a feature that these servers must all have: "upgrade nas first". `undefined` if none of them runs the
 * last release. A member whose version is not known yet does not count.
 */
export function findUpgradeNeed(
  servers: readonly { readonly address: string; readonly name?: string; readonly version?: string }[],
): string | undefined {
  const names = servers.filter(({ version }) => version !== undefined && compareVersions(version, "2.0.0") < 0)
    .map(({ name, address }) => name ?? localAddressOf(address));
  return names.length === 0 ? undefined : `upgrade ${names.join(" and ")} first`;
}

function compareVersions(a: string, b: string): number {
  const [left, right] = [a.split("."), b.split(".")];
  return [0, 1, 2].map((index) => parseInt(left[index] ?? "") - parseInt(right[index] ?? "")).find(Boolean) ?? 0;
}

/** Without one of these fields, 1.4.0 takes a server for one that lacks the feature. */
const forAll = flagsOf(
  "bin changes changesFolders judges keepsPrivate keepsSite lines mirrors namesGains namesObjects packs pieces undoesForKeys",
);

/** The same for requests that a key may not send. */
const forOwner = flagsOf("bodies expectsBackups knowsComputers listsAccess listsMarked");

function flagsOf(names: string): Readonly<Record<string, true>> {
  return Object.fromEntries(names.split(" ").map((name) => [name, true]));
}

/** A STATUS as it is sent, and as `ring status --json` prints it. */
export function statusForLastRelease(status: StatusAnswer): StatusAnswer {
  const dropped = status.dropped && { dropped: { ...status.dropped, namesDeleted: true } };
  const forScripts = { older: [] };
  // Keys get no `completeness`.
  return { ...status, ...forAll, ...(status.completeness && forOwner), ...dropped, ...forScripts };
}

/** The kinds of problems that the alert rules of its manual may name. Their metrics are always 0. */
export const problemKindsOfLastRelease = ["unknown", "partial"];

/** Whether a server of 1.4.0 gives up files when its problem of this kind is dismissed. */
export function givesUpOnDismissal(server: Pick<StatusAnswer, "version">, kind: string): boolean {
  return !hasGate(server) && (kind === "partial" || kind === "missing");
}

/** For the request of `ring access`. Without this field, 1.4.0 lists no previews. */
export const accessForLastRelease = { withPreviews: true };

/**
 * A message between servers as it is sent. Without `level`, 1.4.0 drops the facts of new records, and refuses changes of
 * many files. Without `short`, it sends each CHECK in full.
 */
export function messageForLastRelease<Sent extends Pick<MemberMessage, "type">>(message: Sent): Sent {
  const { type } = message;
  if (type === "CHECK" || type === "CHECKED") return { ...message, level: 9, short: true };
  return type === "COMPARE" || type === "PAGE" ? { ...message, level: 9 } : message;
}
