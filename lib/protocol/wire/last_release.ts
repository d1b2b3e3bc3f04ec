/** The last release: servers upgrade one at a time from there, and from no other. */
import { localAddressOf } from "../../ring/address.ts";
import type { StatusAnswer } from "./status_messages.ts";

/** The oldest release whose servers can be in one ring with this one. */
export const lastRelease = "2.0.0";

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
  const names = servers.filter(({ version }) => version !== undefined && !hasGate({ version }))
    .map(({ name, address }) => name ?? localAddressOf(address));
  return names.length === 0 ? undefined : `upgrade ${names.join(" and ")} first`;
}

function compareVersions(a: string, b: string): number {
  const [left, right] = [a.split("."), b.split(".")];
  return [0, 1, 2].map((index) => parseInt(left[index] ?? "") - parseInt(right[index] ?? "")).find(Boolean) ?? 0;
}
