/**
 * The simulated network: connections between addresses, like those of TCP.
 *
 * - A server keeps one connection to each address to which it sends, and opens it with the first message.
 * - Messages on one connection arrive in order. There is no order between connections.
 * - A message is lost by chance, or because the link is cut in this direction. It is sent again after a time
 *   that doubles, and everything behind it waits. So a message may arrive long after a partition has ended.
 * - After too many attempts the connection breaks, and loses all messages in both directions. The server that opened it
 *   learns this later. A connection may also break by chance.
 * - An attempt to connect over a cut link ends without an error, like a timeout.
 * - A firewall may close the port of a process. The connections that this process opens still work in both directions.
 * - If a process dies on a running host, its connections are reset, and new ones are refused.
 *
 * A connection to or from a hidden server has a route (`routers.ts`), and is never refused.
 *
 * If hosts are far apart, the time of a message depends on its link and its size (`links.ts`), and
 * the messages of the failure detector have their own connection, as in `lib/server/peers/peers.ts`.
 */
import { sendQueueBytesMax } from "../../protocol/wire/frame.ts";
import { encodeMessage } from "../../protocol/wire/messages.ts";
import { type Address, isHidden } from "../../ring/address.ts";
import type { MemberMessage } from "../../ring/message.ts";
import type { Link } from "../../ring/step.ts";
import type { Random } from "../random.ts";
import { hostOf, Links, type Stream } from "./links.ts";
import { findRoute, type Route, type Station, type Surroundings } from "./routers.ts";

/** The quality of the network. Times are in milliseconds, and chances apply to each message. */
export interface NetworkQuality {
  readonly delayMsMin: number;
  readonly delayMsMax: number;
  /** How often a message takes ten times as long. */
  readonly slowChance: number;
  /** How often a message is lost, and sent again later. */
  readonly lossChance: number;
  /** How often a connection breaks instead of carrying a message. */
  readonly breakChance: number;
  /** How often a message arrives twice. */
  readonly repeatChance: number;
  /** How often a lost message is sent again before the connection breaks: 4 attempts take 3 seconds. */
  readonly resends: number;
  /** Whether a server learns that a connection broke on which it does not expect an answer. */
  readonly tellsIdleBreaks: boolean;
  /** Present, and true, if hosts are far apart: then the delays above are those of clients. */
  readonly hasLinks?: true;
}

/** How soon a lost message is sent again the first time; each further attempt takes twice as long. */
const resendMs = 200;
/** How soon a second attempt to connect is made, in milliseconds; there is no third one. */
const redialMs = 1_000;
/** How many trips over a link it takes to open a connection: the handshakes of TCP and of the ring. */
const handshakeTrips = 4;

/** Messages that have their own connection where there are links, so that they never wait behind bodies. */
const urgent: ReadonlySet<MemberMessage["type"]> = new Set(["CHECK", "ASK", "VOUCH"]);

/** How a firewall treats the packets to a closed port. */
export type Firewall = "drops" | "rejects";

/** A process on the network. */
export interface Endpoint extends Station {
  /**
   * Handles a message. `address` is present if this end has opened the connection: it is the address to which it has
   * connected.
   */
  handleMessage(link: Link, message: MemberMessage, address?: Address): void;
  handleUnreachable(address: Address, reason: "refused" | "closed"): void;
}

/** A message that was sent, and will arrive unless its connection breaks. Times are virtual milliseconds. */
export interface Travel {
  readonly from: Address;
  readonly to: Address;
  readonly message: MemberMessage;
  readonly leavesAt: number;
  readonly arrivesAt: number;
}

export interface NetworkOptions {
  /** The quality until all faults end. */
  readonly quality: NetworkQuality;
  readonly random: Random;
  schedule(delayMs: number, run: () => void): void;
  /** Called for each connection that breaks by chance. */
  onBreak?(): void;
  /** Called with the number of messages that one process has sent, and that have not arrived. */
  onFlight?(from: Endpoint, messages: number): void;
  /** Called for each message that is sent. */
  onTravel?(travel: Travel): void;
  /** Called with the number of bytes that have left a host over a link. */
  onSent?(bytes: number): void;
}

/** One end of a connection. */
interface End {
  readonly endpoint: Endpoint;
  readonly link: Link;
  /** When the last message to this end will arrive. */
  lastArrival: number;
  /** A lost message, and those behind it. */
  backlog: MemberMessage[];
  /** The stream to this end, if there are links. */
  stream?: Stream;
}

/** One direction of a connection. */
interface Way {
  readonly connection: Connection;
  readonly from: Endpoint;
  readonly to: End;
}

interface Connection {
  readonly address: Address;
  /** The key under which the opener keeps it. */
  readonly key: string;
  readonly near: End;
  /** The end that accepted the connection; absent until then. */
  far?: End;
  /** Present if one end is hidden. */
  route?: Route | undefined;
  state: "open" | "closed";
  /** Messages that wait for the connection to open. */
  waiting: MemberMessage[];
  /** Whether the opener has sent something since it last received something. */
  awaits: boolean;
  /** A process that has ended, and whose last messages still arrive. */
  flushing?: Endpoint;
}

/** The connections of one process. */
interface Sockets {
  /** By address and purpose. */
  readonly outgoing: Map<string, Connection>;
  readonly links: Map<Link, Connection>;
  lastLink: number;
  inFlight: number;
}

/** All connections of a world. */
export class Network {
  readonly #options: NetworkOptions;
  readonly #listeners = new Map<Address, Endpoint>();
  readonly #sockets = new Map<Endpoint, Sockets>();
  /** The pairs of hosts, `from to`, of which the first cannot reach the second, and how often they were cut. */
  readonly #cuts = new Map<string, number>();
  readonly #closedPorts = new Map<Address, Firewall>();
  /** By how many milliseconds the messages of a host are delayed. */
  readonly #lags = new Map<string, number>();
  readonly #now: () => number;
  /** Present if hosts are far apart. */
  readonly links: Links | undefined;
  #quality: NetworkQuality;
  #wasCut = false;
  /** When a link was last cut or healed. */
  #cutAt = -Infinity;

  constructor(now: () => number, options: NetworkOptions) {
    this.#now = now;
    this.#options = options;
    this.#quality = options.quality;
    const { random, schedule, quality: { hasLinks, resends }, onSent = () => {} } = options;
    if (hasLinks) {
      this.links = new Links({ random: random.fork("links"), now, schedule, isCut: this.isCutFrom, resends, onSent });
    }
  }

  /** Ends all faults: from now on no message is lost, repeated or slow. */
  mend(): void {
    if (this.#cuts.size + this.#closedPorts.size > 0) this.#cutAt = this.#now();
    this.#cuts.clear();
    this.#closedPorts.clear();
    this.#lags.clear();
    const perfect = { breakChance: 0, repeatChance: 0, slowChance: 0, lossChance: 0 };
    this.#quality = { ...this.#quality, ...perfect };
  }

  /** Whether messages were lost only with their processes so far. */
  get wasReliable(): boolean {
    const { breakChance, lossChance } = this.#options.quality;
    return !this.#wasCut && breakChance === 0 && lossChance === 0;
  }

  /** Whether any link is cut now, or no route leads from one process to another. */
  get isCut(): boolean {
    if (this.#cuts.size + this.#closedPorts.size > 0) return true;
    const all = [...this.#listeners.values()];
    return all.some(({ router }) => router !== undefined) &&
      all.some((from) => all.some((to) => from !== to && !this.#hasWay(from, to)));
  }

  /** Notes that a router or a relay has lost messages, as a cut does. */
  noteBreak(): void {
    this.#wasCut = true;
    this.#cutAt = this.#now();
  }

  /** Whether messages from the first host do not reach the second. */
  readonly isCutFrom = (from: Address, to: Address): boolean =>
    this.#cuts.size > 0 && this.#cuts.has(`${hostOf(from)} ${hostOf(to)}`);

  /** How long no link has been cut, in milliseconds. */
  get uncutMs(): number {
    return this.isCut ? 0 : this.#now() - this.#cutAt;
  }

  /** Lets a process listen at its address. */
  listen(endpoint: Endpoint): void {
    this.#listeners.set(endpoint.address, endpoint);
    this.#sockets.set(endpoint, { outgoing: new Map(), links: new Map(), lastLink: 0, inFlight: 0 });
  }

  /**
   * Ends a process: its connections break, and its address is free. With `flushes`, its last messages still
   * arrive.
   */
  hangUp(endpoint: Endpoint, { flushes }: { flushes: boolean }): void {
    const sockets = this.#sockets.get(endpoint);
    if (sockets === undefined) return;
    this.#listeners.delete(endpoint.address);
    this.#sockets.delete(endpoint);
    for (const connection of sockets.links.values()) {
      if (flushes) connection.flushing = endpoint;
      this.#close(connection, "closed");
    }
  }

  /** Whether a process listens at an address. */
  isListening(address: Address): boolean {
    return this.#listeners.has(address);
  }

  /** Cuts the link from the first host to the second. */
  cut(from: Address, to: Address): void {
    const key = `${hostOf(from)} ${hostOf(to)}`;
    this.#cuts.set(key, (this.#cuts.get(key) ?? 0) + 1);
    this.#wasCut = true;
  }

  /** Ends a {@linkcode cut}; a link that was cut twice has to be healed twice. */
  heal(from: Address, to: Address): void {
    const key = `${hostOf(from)} ${hostOf(to)}`;
    const cuts = this.#cuts.get(key) ?? 0;
    if (cuts > 1) this.#cuts.set(key, cuts - 1);
    else this.#cuts.delete(key);
    this.#cutAt = this.#now();
  }

  /** Closes the port at an address until all faults end, also for the connections that are open. */
  closePort(address: Address, firewall: Firewall): void {
    this.#closedPorts.set(address, firewall);
    this.#wasCut = true;
  }

  /** Delays everything to and from a host; 0 ends the delay. */
  lag(address: Address, ms: number): void {
    this.#lags.set(hostOf(address), ms);
  }

  /** The result of an attempt to connect: a process, a refusal, or a timeout. */
  reach(from: Address, to: Address): Endpoint | "refused" | "silence" {
    if (isHidden(from) || isHidden(to)) {
      const [near, far] = [this.#listeners.get(from), this.#listeners.get(to)];
      if (near === undefined || far === undefined) return "silence";
      if (this.#hasWay(near, far)) return far;
      this.noteBreak();
      return "silence";
    }
    if (this.isCutFrom(from, to) || this.isCutFrom(to, from)) return "silence";
    const firewall = this.#closedPorts.get(to);
    if (firewall !== undefined) return firewall === "drops" ? "silence" : "refused";
    return this.#listeners.get(to) ?? "refused";
  }

  #hasWay(from: Endpoint, to: Endpoint): boolean {
    return (from.router ?? to.router) === undefined || this.#routeOf(from, to) !== undefined;
  }

  #routeOf(from: Endpoint, to: Endpoint): Route | undefined {
    return (from.router ?? to.router) && findRoute(from, to, () => this.#surroundings);
  }

  get #surroundings(): Surroundings {
    return { now: this.#now(), stations: [...this.#listeners.values()], isCut: this.isCutFrom };
  }

  /** A delay of one message, in milliseconds. */
  delayMs(): number {
    const { random } = this.#options;
    const { delayMsMin, delayMsMax, slowChance } = this.#quality;
    const delay = random.between(delayMsMin, delayMsMax);
    return random.chance(slowChance) ? delay * 10 : delay;
  }

  /** Sends a message to an address, over a new connection if there is none. */
  send(from: Endpoint, address: Address, message: MemberMessage): void {
    const sockets = this.#sockets.get(from);
    if (sockets === undefined) return;
    const key = this.links !== undefined && urgent.has(message.type) ? `${address} urgent` : address;
    const connection = sockets.outgoing.get(key) ?? this.#connect(from, { address, key }, sockets);
    connection.awaits = true;
    if (connection.far === undefined) connection.waiting.push(message);
    else this.#transmit(connection, connection.far, message);
  }

  /** Sends a message over the connection on which another one came, if it is still open. */
  reply(from: Endpoint, link: Link, message: MemberMessage): void {
    const connection = this.#sockets.get(from)?.links.get(link);
    if (connection === undefined) return;
    const isNear = connection.near.endpoint === from && connection.near.link === link;
    const end = isNear ? connection.far : connection.near;
    if (end !== undefined) this.#transmit(connection, end, message);
  }

  #connect(from: Endpoint, { address, key }: { address: Address; key: string }, sockets: Sockets): Connection {
    const connection: Connection = {
      address,
      key,
      near: { endpoint: from, link: ++sockets.lastLink, lastArrival: 0, backlog: [] },
      state: "open",
      waiting: [],
      awaits: true,
    };
    sockets.outgoing.set(key, connection);
    sockets.links.set(connection.near.link, connection);
    this.#options.schedule(this.#openMs(connection), () => this.#arrive(connection));
    return connection;
  }

  /** How long it takes to open a connection, in milliseconds. */
  #openMs(connection: Connection): number {
    let ms = this.#tripMs(connection);
    if (this.links === undefined) return ms;
    for (let trip = 1; trip < handshakeTrips; trip++) ms += this.#tripMs(connection);
    return ms;
  }

  /** How long a message takes to the other end of a connection, in milliseconds. */
  #tripMs({ near, address }: Connection): number {
    return this.links?.delayMs(near.endpoint.address, address) ?? this.delayMs();
  }

  /** Handles a request to connect that has arrived or was lost. */
  #arrive(connection: Connection, tries = 1): void {
    const { near, address } = connection;
    if (!carries(connection, near.endpoint)) return;
    const isLost = this.#options.random.chance(this.#quality.lossChance);
    const met = isLost ? "silence" : this.reach(near.endpoint.address, address);
    if (met === "silence") return this.#redial(connection, tries);
    if (met === "refused") return this.#close(connection, "refused");
    const sockets = this.#sockets.get(met);
    if (sockets === undefined) return this.#close(connection, "refused");
    const far = { endpoint: met, link: ++sockets.lastLink, lastArrival: 0, backlog: [] };
    connection.far = far;
    connection.route = this.#routeOf(near.endpoint, met);
    sockets.links.set(far.link, connection);
    const { waiting } = connection;
    connection.waiting = [];
    for (const message of waiting) this.#transmit(connection, far, message);
  }

  /** Tries once more to connect; if that fails, the waiting messages are dropped. */
  #redial(connection: Connection, tries: number): void {
    this.#options.schedule(redialMs, () => {
      if (!carries(connection, connection.near.endpoint)) return;
      if (tries === 1) return this.#arrive(connection, 2);
      connection.state = "closed";
      this.#forget(connection);
    });
  }

  /** Sends a message to one end of a connection. */
  #transmit(connection: Connection, to: End, message: MemberMessage): void {
    const { random, onBreak } = this.#options;
    const from = (to === connection.near ? connection.far : connection.near)?.endpoint;
    if (from === undefined || !carries(connection, from)) return;
    if (random.chance(this.#quality.breakChance)) {
      onBreak?.();
      return this.#close(connection, "closed");
    }
    if (this.#closedPorts.get(connection.address) === "rejects") return this.#close(connection, "closed");
    const way = { connection, from, to };
    if (this.links !== undefined) return this.#stream(this.links, way, message);
    if (to.backlog.length > 0) return this.#hold(way, message);
    if (!this.#isLost(way)) return this.#deliver(way, message);
    this.#hold(way, message);
    this.#resend(way, 1);
  }

  /** Sends a message over a link; closes the connection if too many bytes are waiting. */
  #stream(links: Links, way: Way, message: MemberMessage): void {
    const { connection, from, to } = way;
    const stream = to.stream ??= links.open({
      from: from.address,
      to: to.endpoint.address,
      onBroken: () => this.#close(connection, "closed"),
    });
    const bytes = bytesOf(message);
    if (stream.bytesWaiting + bytes > sendQueueBytesMax) return this.#close(connection, "closed");
    stream.send(bytes, () => this.#hand(way, message), (arrivesAt) => this.#tellTravel(way, message, arrivesAt));
  }

  #tellTravel({ from, to }: Way, message: MemberMessage, arrivesAt: number): void {
    this.#options.onTravel?.({
      from: from.address,
      to: to.endpoint.address,
      message,
      leavesAt: this.#now(),
      arrivesAt,
    });
  }

  #isLost({ connection: { address, route }, from, to }: Way): boolean {
    if (this.#options.random.chance(this.#quality.lossChance) || this.#closedPorts.has(address)) return true;
    if (route === undefined) return this.isCutFrom(from.address, to.endpoint.address);
    const isLost = route.loses(from, to.endpoint);
    if (isLost) this.noteBreak();
    return isLost;
  }

  #hold({ from, to }: Way, message: MemberMessage): void {
    to.backlog.push(message);
    this.#options.onFlight?.(from, to.backlog.length);
  }

  /** Sends a lost message again later; the messages behind it follow when it has arrived. */
  #resend(way: Way, tries: number): void {
    const { connection, from, to } = way;
    if (tries > this.#quality.resends) return this.#close(connection, "closed");
    this.#options.schedule(resendMs * 2 ** (tries - 1), () => {
      if (!carries(connection, from)) return;
      if (this.#isLost(way)) return this.#resend(way, tries + 1);
      const [first, ...rest] = to.backlog;
      to.backlog = [];
      if (first !== undefined) this.#deliver(way, first);
      for (const message of rest) this.#transmit(connection, to, message);
    });
  }

  #deliver(way: Way, message: MemberMessage): void {
    const { from, to } = way;
    const { random, schedule, onFlight } = this.#options;
    const sender = this.#sockets.get(from);
    const times = random.chance(this.#quality.repeatChance) ? 2 : 1;
    for (let time = 0; time < times; time++) {
      const delayMs = this.delayMs() + this.#lagOf(from) + this.#lagOf(to.endpoint) +
        (way.connection.route?.relay === undefined ? 0 : this.delayMs());
      to.lastArrival = Math.max(to.lastArrival, this.#now() + delayMs);
      if (time === 0) this.#tellTravel(way, message, to.lastArrival);
      if (sender !== undefined) onFlight?.(from, ++sender.inFlight);
      schedule(to.lastArrival - this.#now(), () => {
        if (sender !== undefined) sender.inFlight--;
        this.#hand(way, message);
      });
    }
  }

  /** Delivers a message. */
  #hand({ connection, from, to }: Way, message: MemberMessage): void {
    if (!carries(connection, from) || !this.#sockets.has(to.endpoint)) return;
    if (to !== connection.near) return to.endpoint.handleMessage(to.link, message);
    connection.awaits = false;
    to.endpoint.handleMessage(to.link, message, connection.address);
  }

  #lagOf({ address }: Endpoint): number {
    return this.#lags.size === 0 ? 0 : this.#lags.get(hostOf(address)) ?? 0;
  }

  /** Closes a connection, and notifies its opener, at least if the opener expects an answer. */
  #close(connection: Connection, reason: "refused" | "closed"): void {
    if (connection.state === "closed") return;
    connection.state = "closed";
    const { near, far, address, flushing } = connection;
    if (far !== undefined) this.#sockets.get(far.endpoint)?.links.delete(far.link);
    if (flushing !== far?.endpoint) near.stream?.close();
    if (flushing !== near.endpoint) far?.stream?.close();
    this.#options.schedule(this.#tripMs(connection), () => {
      if (!this.#forget(connection)) return;
      const { tellsIdleBreaks } = this.#quality;
      if (connection.awaits || tellsIdleBreaks) near.endpoint.handleUnreachable(address, reason);
    });
  }

  /**
   * Removes a connection, so that its opener opens another one for the next message; returns whether the opener
   * still runs.
   */
  #forget(connection: Connection): boolean {
    const { near, key } = connection;
    const sockets = this.#sockets.get(near.endpoint);
    if (sockets === undefined) return false;
    sockets.links.delete(near.link);
    if (sockets.outgoing.get(key) === connection) sockets.outgoing.delete(key);
    return true;
  }
}

/** Whether messages of this process still arrive on a connection. */
function carries(connection: Connection, from: Endpoint): boolean {
  return connection.state === "open" || connection.flushing === from;
}

/** The bytes of a message and its body on the wire. */
function bytesOf(message: MemberMessage): number {
  const { head, body } = encodeMessage(message);
  return head.length + (body?.length ?? 0);
}
