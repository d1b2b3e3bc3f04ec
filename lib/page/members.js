/**
 * Members: merges the lists of several servers into one circle.
 *
 * The rules are the same as in the core (`lib/ring/`): of two records of a server, the one with the higher incarnation
 * wins. If both have the same incarnation, the one with the worse status wins.
 */

/**
 * @typedef {object} Member
 * @property {string} id
 * @property {number} incarnation
 * @property {"joining" | "alive" | "suspect" | "dead" | "left" | "forgotten"} status
 * @property {string} address
 * @property {string} position
 * @property {string} [web]
 * @property {string} [name] the name by which people know it
 * @property {string} [relay] the server through which the page's server reaches it
 * @property {true} [full] the server has no room for files, and may lack some
 */

const statuses = ["joining", "alive", "suspect", "dead", "left", "forgotten"];

/**
 * The members of all these lists in the order of the circle, including those that are dead or have left.
 *
 * @param {Iterable<readonly Member[]>} lists
 * @returns {Member[]}
 */
export function mergeLists(lists) {
  /** @type {Map<string, Member>} */
  const merged = new Map();
  for (const list of lists) {
    for (const member of list) {
      const known = merged.get(member.id);
      if (known === undefined || overrides(member, known)) merged.set(member.id, member);
    }
  }
  return [...merged.values()].filter(({ status }) => status !== "forgotten").sort(compare);
}

/**
 * Whether this member is on the circle.
 *
 * @param {{ status: Member["status"] }} member
 */
export function isLive({ status }) {
  return status === "joining" || status === "alive" || status === "suspect";
}

/**
 * The state to show for a member. A full server is shown as `full`, not as `joining`, because it cannot catch up.
 *
 * @param {Pick<Member, "status" | "full">} member
 * @returns {Member["status"] | "full"}
 */
export function stateOf({ status, full }) {
  return full && (status === "joining" || status === "alive") ? "full" : status;
}

/**
 * The shortest names that distinguish the members. A server has its own name, followed by its short address if another
 * server has the same name. A server without a name has only its short address.
 *
 * @param {readonly Member[]} members
 * @returns {Map<string, string>} by id
 */
export function shortNames(members) {
  const addresses = shortAddresses(members);
  const namesakes = Map.groupBy(members, ({ name }) => name);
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
 * @param {readonly Member[]} members
 * @returns {Map<string, string>} by id
 */
function shortAddresses(members) {
  const parts = members.map(({ id, address }) => ({ id, ...splitAddress(address) }));
  /** @type {Map<string, number>} how many servers a host has */
  const counts = new Map();
  for (const { host } of parts) counts.set(host, (counts.get(host) ?? 0) + 1);
  const labels = [...counts.keys()].filter((host) => !isIp(host)).map(firstLabel);
  const isShort = new Set(labels).size === labels.length;
  return new Map(parts.map(({ id, host, port }) => {
    if (counts.size === 1) return [id, port];
    const name = isShort && !isIp(host) ? firstLabel(host) : host;
    return [id, counts.get(host) === 1 ? name : `${name}:${port}`];
  }));
}

/**
 * Whether a host is an IP address, not a name.
 *
 * @param {string} host as in a URL: IPv6 addresses are in brackets
 */
export function isIp(host) {
  return /^[0-9.]+$|^\[/.test(host);
}

/** @param {string} host */
function firstLabel(host) {
  // The first label of a hidden server is a part of an IP address, and the last but one is its ID.
  return host.split(".").at(isHidden(`${host}:`) ? -2 : 0) ?? host;
}

/**
 * Whether a server only connects out (`lib/ring/address.ts`).
 *
 * @param {string} address
 */
export function isHidden(address) {
  return /\.[0-9a-f]{8}\.hidden:/.test(address);
}

/**
 * The host and the port of an address, for example `127.0.1.1:4043`.
 *
 * @param {string} address
 */
export function splitAddress(address) {
  const colon = address.lastIndexOf(":");
  return { host: address.slice(0, colon), port: address.slice(colon + 1) };
}

/**
 * @param {Member} a
 * @param {Member} b
 */
function overrides(a, b) {
  if (a.incarnation !== b.incarnation) return a.incarnation > b.incarnation;
  const worse = statuses.indexOf(a.status) - statuses.indexOf(b.status);
  // Of two equal records, the one with `full` wins, because not all servers know yet that the server is full.
  return worse > 0 || (worse === 0 && a.full === true && b.full !== true);
}

/**
 * @param {Member} a
 * @param {Member} b
 */
function compare(a, b) {
  const [first, second] = a.position === b.position ? [a.id, b.id] : [a.position, b.position];
  return first < second ? -1 : 1;
}
