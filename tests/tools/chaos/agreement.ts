/** Compares the STATUS answers of servers. */
import type { StatusAnswer } from "../../../lib/protocol/requests.ts";
import { isLive, type Member } from "../../../lib/ring/membership/member.ts";

/** Whether each of these servers reports exactly the servers at `addresses` as alive, in the same order. */
export function areOneCircle(statuses: readonly StatusAnswer[], addresses: readonly string[]): boolean {
  const circles = statuses.map(({ members }) => members.filter(isLive));
  const expected = addresses.map((address) => `${address} alive`).sort();
  const [first = []] = circles;
  return statuses.length === addresses.length &&
    circles.every((circle) =>
      isSame(circle.map(({ address, status }) => `${address} ${status}`).sort(), expected) &&
      isSame(turned(circle.map(recordOf)), turned(first.map(recordOf)))
    );
}

/** Whether the servers have the same files, and the same list of members, including dead ones. */
export function holdTheSame(statuses: readonly StatusAnswer[]): boolean {
  const [first] = statuses;
  return first !== undefined &&
    statuses.every((status) =>
      status.digest === first.digest && status.files === first.files &&
      status.bytes === first.bytes &&
      isSame(status.members.map(recordOf).sort(), first.members.map(recordOf).sort())
    );
}

/** Rotates a circle so that it begins with its smallest member, to compare it with others. */
export function turned(circle: readonly string[]): readonly string[] {
  const [least] = [...circle].sort();
  const at = least === undefined ? 0 : circle.indexOf(least);
  return [...circle.slice(at), ...circle.slice(0, at)];
}

function recordOf({ id, incarnation, status, address, position }: Member): string {
  return [id, incarnation, status, address, position].join(" ");
}

function isSame(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((text, index) => text === b[index]);
}
