/**
 * Limits the number of connections to a port, in total and for each address, so that one client cannot use all of them.
 * Servers of the ring are accepted beyond the total: clients cannot keep them out.
 */
import type { Bound } from "./activity.ts";

/** The default limit of connections to one port. */
export const connectionsDefault = 2048;

/** The limit is never lower than this, even when the process has too many open files. */
export const connectionsMin = 16;

/** The warning for a lower limit. `connections` describes the open ones. */
export function shortageWarning(connections: string, limit: number): string {
  return `Too many open files with ${connections}: accepting at most ${limit} for ten minutes. To allow more, ` +
    "run `ulimit -n 65536` before you start the server, or set LimitNOFILE=65536 in its systemd unit";
}

/** How long the limit stays lower after the process had too many open files, in milliseconds. */
export const shortageMs = 10 * 60 * 1000;

/** Dependencies and settings of {@linkcode Admission}. */
export interface AdmissionOptions {
  /** The limit of all connections; {@linkcode connectionsDefault} if absent. */
  readonly connectionsMax?: number | undefined;
  /** The limit for one address; 0 means no limit. Half of `connectionsMax` if absent. */
  readonly perAddressMax?: number | undefined;
  /** Whether a member of the ring is at this address. */
  readonly isMember?: (address: string) => boolean;
  /** A clock in milliseconds that never goes back. Tests replace it. */
  readonly now?: () => number;
}

/** Counts the connections to one port. */
export class Admission {
  readonly #perAddressMax: number;
  readonly #isMember: (address: string) => boolean;
  readonly #perAddress = new Map<string, number>();
  readonly #connectionsMax: number;
  readonly #now: () => number;
  /** The lower limit after the process had too many open files, and when it ends. */
  #shortage = { connectionsMax: 0, until: -Infinity };
  #connections = 0;

  constructor(
    { connectionsMax = connectionsDefault, perAddressMax, isMember = () => false, now = () => performance.now() }:
      AdmissionOptions = {},
  ) {
    this.#connectionsMax = connectionsMax;
    this.#perAddressMax = (perAddressMax ?? Math.ceil(connectionsMax / 2)) || Infinity;
    this.#isMember = isMember;
    this.#now = now;
  }

  /** The current limit of connections. */
  get connectionsMax(): number {
    const { connectionsMax, until } = this.#shortage;
    return this.#now() < until ? connectionsMax : this.#connectionsMax;
  }

  /** Whether the limit is reached. */
  get isFull(): boolean {
    return this.#connections >= this.connectionsMax;
  }

  /**
   * Limits the connections to half of the current ones for ten minutes, because the process has too many open files.
   * Existing connections stay open. Returns the new limit; `undefined` if there were so few that they are not the
   * cause.
   */
  noteShortage(connections = this.#connections): number | undefined {
    if (connections <= connectionsMin) return undefined;
    const connectionsMax = Math.max(connectionsMin, Math.floor(connections / 2));
    this.#shortage = { connectionsMax, until: this.#now() + shortageMs };
    return connectionsMax;
  }

  /**
   * Accepts a connection and counts it until `leave`, or returns the limit that it exceeds. With `replaces`, another
   * connection is about to close, so the limit of all connections does not apply.
   */
  enter(address: string, { replaces = false } = {}): Bound | undefined {
    const key = networkOf(address);
    const count = this.#perAddress.get(key) ?? 0;
    if (count >= this.#perAddressMax) return "connections_per_address";
    if (this.isFull && !replaces && !this.#isMember(address)) return "connections";
    this.#perAddress.set(key, count + 1);
    this.#connections++;
    return undefined;
  }

  /** Stops counting a connection that was accepted and is closed now. */
  leave(address: string): void {
    const key = networkOf(address);
    const count = this.#perAddress.get(key) ?? 0;
    if (count > 1) this.#perAddress.set(key, count - 1);
    else this.#perAddress.delete(key);
    this.#connections--;
  }
}

/** An IPv6 address has eight groups. The first four identify the network; a host can choose the others freely. */
const groupsCount = 8;
const networkGroups = 4;

/** The part of an address that is counted: a whole IPv4 address, or the first 64 bits of an IPv6 address. */
export function networkOf(address: string): string {
  const mapped = /^::ffff:([0-9.]+)$/i.exec(address)?.[1];
  if (mapped !== undefined) return mapped;
  if (!address.includes(":")) return address;
  const [head = "", tail = ""] = address.split("::");
  const first = head === "" ? [] : head.split(":");
  const last = tail === "" ? [] : tail.split(":");
  const zeros = Array<string>(Math.max(0, groupsCount - first.length - last.length)).fill("0");
  return [...first, ...zeros, ...last].slice(0, networkGroups).join(":");
}
