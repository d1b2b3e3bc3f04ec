/**
 * Proxies: the servers that answer requests about older versions in place of one that lacks files.
 *
 * A server that is full, or is catching up, cannot tell what an undo has to change. A small one may have evicted
 * the last copies that a larger one protects. The commands then connect to a
 * proxy (`lib/client/remote.ts`), through a relay if it is hidden. For the web UI, the trash and lists of versions,
 * the server asks the proxy (`lib/server/backend/proxy.ts`).
 */
import type { Address } from "../../ring/address.ts";
import type { StatusAnswer } from "../requests.ts";

type Status = Pick<StatusAnswer, "id" | "members" | "lacksVersions" | "largerServer">;

/** Whether the server with this status cannot answer requests about older versions by itself. */
export function needsProxy({ id, members, lacksVersions }: Status): boolean {
  return lacksVersions === true || members.some((member) => member.id === id && member.status === "joining");
}

/** The proxies of the server with this status, those with space first; none if it needs none. */
export function proxiesOf(answer: Status): readonly Address[] {
  if (!needsProxy(answer)) return answer.largerServer === undefined ? [] : [answer.largerServer];
  return answer.members.filter(({ id, status }) => id !== answer.id && status === "alive").sort((a, b) =>
    Number(a.full ?? false) - Number(b.full ?? false)
  ).map(({ address }) => address);
}
