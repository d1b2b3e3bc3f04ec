/** The servers that have not stored a revocation (`lib/server/access/revocations.ts`): in an answer, and for people. */
import { localAddressOf } from "../ring/address.ts";
import { membersMax } from "../ring/membership/member.ts";
import { listOf, objectOf, readAddress, type Reader, readLabel, readTrue } from "./field.ts";
import type { UnreachedServer } from "./requests.ts";

/** Reads the field `unreached` of an answer. */
export const readUnreached: Reader<readonly UnreachedServer[]> = listOf(
  objectOf({ address: readAddress }, { name: readLabel, isFull: readTrue, onlyRemoves: readTrue }),
  membersMax,
);

/** For example `attic (10.0.0.1:4043, offline) has not stored this change: …`. */
export function describeUnreached(servers: readonly UnreachedServer[]): string {
  const names = servers.map(({ name, address, isFull }) => {
    const [at, state] = [localAddressOf(address), isFull ? "full" : "offline"];
    return name === undefined ? `${at} (${state})` : `${name} (${at}, ${state})`;
  });
  const risk = servers.every(({ onlyRemoves }) => onlyRemoves)
    ? "visitors may still get the removed files there"
    : "readers who have lost access may still get files there";
  return `${names.join(", ")} ${names.length === 1 ? "has" : "have"} not stored this change: ${risk}`;
}
