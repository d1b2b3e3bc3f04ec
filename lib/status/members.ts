/**
 * Members: merges the lists of several servers into one circle.
 *
 * The rules are the same as in the core (`lib/ring/`): of two records of a server, the one with the higher incarnation
 * wins. If both have the same incarnation, the one with the worse status wins.
 */
import { groupBy } from "../runtime/group_by.ts";

export interface Member {
  id: string;
  incarnation: number;
  status: "joining" | "alive" | "suspect" | "dead" | "left" | "forgotten";
  address: string;
  position: string;
  web?: string;
  /** The root of its web UI, if that is not at `web`. */
  page?: string;
  /** The name by which people know it. */
  name?: string;
  /** The server through which the page's server reaches it. */
  relay?: string;
  /** The server has no space for files, and may lack some. */
  full?: true;
}

const statuses = ["joining", "alive", "suspect", "dead", "left", "forgotten"];

/** The members of all these lists in the order of the circle, including those that are dead or have left. */
export function mergeLists(lists: Iterable<readonly Member[]>): Member[] {
  const merged = new Map<string, Member>();
  for (const list of lists) {
    for (const member of list) {
      const known = merged.get(member.id);
      if (known === undefined || overrides(member, known)) merged.set(member.id, member);
    }
  }
  return [...merged.values()].filter(({ status }) => status !== "forgotten").sort(compare);
}

/** Whether this member is on the circle. */
export function isLive({ status }: { status: Member["status"] }): boolean {
  return status === "joining" || status === "alive" || status === "suspect";
}

/** The state to show for a member. A full server is shown as `full`, not as `joining`, because it cannot catch up. */
export function stateOf({ status, full }: Pick<Member, "status" | "full">): Member["status"] | "full" {
  return full && (status === "joining" || status === "alive") ? "full" : status;
}

/**
 * The shortest names that distinguish the members. A server has its own name, followed by its short address if another
 * server has the same name. A server without a name has only its short address.
 *
 * @returns by id
 */
export function shortNames(members: readonly Member[]): Map<string, string> {
  const addresses = shortAddresses(members);
  const namesakes = groupBy(members, ({ name }) => name);
  return new Map(members.map(({ id, name }) => {
    const address = addresses.get(id) ?? "";
    if (name === undefined) return [id, address];
    return [id, namesakes.get(name)?.length === 1 ? name : `${name} (${address})`];
  }));
}

/**
 * The shortest addresses that distinguish the members: the host, with the port if the host has several servers. If all
 * servers are on one host, the port is enough. Host names are shortened to their first label if these are all
 * different.
 *
 * @returns by id
 */
function shortAddresses(members: readonly Member[]): Map<string, string> {
  const parts = members.map(({ id, address }) => ({ id, ...splitAddress(address) }));
  const hosts = groupBy(parts, ({ host }) => host);
  const labels = [...hosts.keys()].filter((host) => !isIp(host)).map(firstLabel);
  const isShort = new Set(labels).size === labels.length;
  return new Map(parts.map(({ id, host, port }) => {
    if (hosts.size === 1) return [id, port];
    const name = isShort && !isIp(host) ? firstLabel(host) : host;
    return [id, hosts.get(host)?.length === 1 ? name : `${name}:${port}`];
  }));
}

/**
 * Whether a host is an IP address, not a name.
 *
 * @param host as in a URL: IPv6 addresses are in brackets
 */
export function isIp(host: string): boolean {
  return /^[0-9.]+$|^\[/.test(host);
}

/** Whether only its own machine can reach an address. A hidden server is on another machine, whatever its host is. */
export function isLoopbackAddress(address: string): boolean {
  return /^(127\.[0-9.]+|localhost|\[::1\]):/.test(address);
}

function firstLabel(host: string): string {
  // The first label of a hidden server is a part of an IP address, and the last but one is its ID.
  return host.split(".").at(isHidden(`${host}:`) ? -2 : 0) ?? host;
}

/** Whether a server only connects out (`lib/ring/address.ts`). */
export function isHidden(address: string): boolean {
  return /\.[0-9a-f]{8}\.hidden:/.test(address);
}

/** The host and the port of an address, for example `127.0.1.1:4043`. */
export function splitAddress(address: string): { host: string; port: string } {
  const colon = address.lastIndexOf(":");
  return { host: address.slice(0, colon), port: address.slice(colon + 1) };
}

function overrides(a: Member, b: Member): boolean {
  if (a.incarnation !== b.incarnation) return a.incarnation > b.incarnation;
  const worse = statuses.indexOf(a.status) - statuses.indexOf(b.status);
  // Of two equal records, the one with `full` wins, because not all servers know yet that the server is full.
  return worse > 0 || (worse === 0 && a.full === true && b.full !== true);
}

function compare(a: Member, b: Member): 1 | -1 {
  const [first, second] = a.position === b.position ? [a.id, b.id] : [a.position, b.position];
  return first < second ? -1 : 1;
}
