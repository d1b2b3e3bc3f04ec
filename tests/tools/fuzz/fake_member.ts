/**
 * A misbehaving member. It joins the ring like any other server, answers CHECK messages to count as
 * alive, and forwards messages. It also sends lies, and answers requests wrongly or not at all.
 */
import { FrameConnection } from "../../../lib/protocol/wire/connection.ts";
import { encodeFrame, type JsonObject } from "../../../lib/protocol/wire/frame.ts";
import { decodeIncoming, encodeMessage } from "../../../lib/protocol/wire/messages.ts";
import { parseAddress } from "../../../lib/ring/address.ts";
import { compareMember, isLive, type Member } from "../../../lib/ring/membership/member.ts";
import type { Forward, MemberMessage, Update } from "../../../lib/ring/message.ts";
import type { Random } from "../../../lib/simulator/random.ts";
import { eventually } from "../../support/eventually.ts";
import { lyingPage } from "./lies.ts";

/** A body that matches none of the requested hashes. */
const wrongBody = new Uint8Array(100);

/** The limit for a body that this member receives, in bytes. */
const bodyBytesMax = 1024 * 1024;

/** One misbehaving member. */
export class FakeMember implements AsyncDisposable {
  readonly address: string;
  readonly id: string;
  readonly #random: Random;
  readonly #listener: Deno.TcpListener;
  readonly #connections = new Set<FrameConnection>();
  /** The connections by address: one for valid messages, and one for lies, after which servers close the connection. */
  readonly #honest = new Map<string, FrameConnection>();
  readonly #lying = new Map<string, FrameConnection>();
  readonly #members = new Map<string, Member>();
  /** The latest digest of each server's list of members. */
  readonly #lists = new Map<string, string>();
  #hops = 0;
  #isClosed = false;

  constructor(random: Random) {
    this.#random = random;
    this.id = random.hex(32);
    this.#listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    this.address = `127.0.0.1:${this.#listener.addr.port}`;
    void this.#accept();
  }

  /** Members of the ring, as learned from messages. */
  get members(): readonly Member[] {
    return [...this.#members.values()];
  }

  /** The latest digest of the list that a server has reported. */
  listOf(id: string): string {
    return this.#lists.get(id) ?? "0".repeat(64);
  }

  /** Joins the ring after the server at an address. */
  async join(address: string): Promise<void> {
    await this.send(address, { type: "INSERT", from: this.id, incarnation: 1, address: this.address, position: "" });
    await eventually(() => this.#members.has(this.id), { what: "a place on the circle" });
  }

  /** Sends a message to the server at an address; reconnects if the connection is closed. */
  async send(address: string, message: MemberMessage): Promise<void> {
    const { head, body } = encodeMessage(message);
    const connection = await this.#connect(address, this.#honest);
    await connection.send(head, ...(body === undefined ? [] : [body])).catch(() => {});
  }

  /** Sends arbitrary bytes over the connection for lies. */
  async lie(address: string, ...bytes: Uint8Array[]): Promise<void> {
    const connection = await this.#connect(address, this.#lying);
    // Ignores errors: the server may refuse a lie, and the next one follows.
    await connection.send(...bytes).catch(() => {});
  }

  /** Closes all connections without leaving the ring, like a killed process. */
  [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    this.#listener.close();
    for (const connection of this.#connections) connection.close();
    return Promise.resolve();
  }

  async #connect(address: string, opened: Map<string, FrameConnection>): Promise<FrameConnection> {
    const known = opened.get(address);
    if (known?.closed === false) return known;
    const { host: hostname = "", port = 0 } = parseAddress(address) ?? {};
    const conn = await Deno.connect({ hostname, port });
    conn.setNoDelay(true);
    const connection = new FrameConnection(conn);
    opened.set(address, connection);
    void this.#serve(connection);
    return connection;
  }

  async #accept(): Promise<void> {
    while (!this.#isClosed) {
      const conn = await this.#listener.accept().catch(() => undefined);
      conn?.setNoDelay(true);
      if (conn !== undefined) void this.#serve(new FrameConnection(conn));
    }
  }

  async #serve(connection: FrameConnection): Promise<void> {
    this.#connections.add(connection);
    try {
      for (let received = await connection.receive(); received !== undefined; received = await connection.receive()) {
        if (received.size !== undefined) await connection.readBody(bodyBytesMax);
        this.#take(connection, received.value, received.size);
      }
    } catch {
      // Ignores errors: the other server opens a new connection.
    } finally {
      this.#connections.delete(connection);
      connection.close();
    }
  }

  #take(connection: FrameConnection, value: JsonObject, size: number | undefined): void {
    if (value.type === "ERROR") return connection.close();
    const message = decodeIncoming(value, size);
    if ("members" in message) {
      for (const member of message.members ?? []) {
        const known = this.#members.get(member.id);
        if (known === undefined || compareMember(member, known) > 0) {
          this.#members.set(member.id, member);
        }
      }
    }
    if (message.type === "CHECK" || message.type === "CHECKED") {
      this.#lists.set(message.from, message.list);
    }
    if (message.type === "FORWARD" || message.type === "UPDATE") void this.#passOn(message);
    const reply = this.#replyTo(message);
    if (reply !== undefined) void connection.send(...reply).catch(() => {});
  }

  /**
   * Claims to have stored a write, and forwards the message. If a live member did not, no write would be settled, and
   * no server could know that a file does not exist.
   */
  async #passOn(message: Forward | Update): Promise<void> {
    const { creator, boot, sequence, visited } = message.circle;
    const home = this.#members.get(creator);
    if (home === undefined || creator === this.id) return;
    const [from, deed] = [this.id, "stored" as const];
    const circle = { ...message.circle, visited: [...visited, { id: from, deed }] };
    const seen = new Set(circle.visited.map(({ id }) => id));
    for (const next of [...this.members.filter((one) => isLive(one) && !seen.has(one.id)), home]) {
      const hop = { ...message, from, to: next.id, hop: ++this.#hops, circle };
      // If nobody listens at the address, tries the next member.
      if (await this.send(next.address, hop).then(() => true, () => false)) break;
    }
    if (message.type !== "FORWARD" || message.errand.type !== "WRITE") return;
    const report = { circle: { creator, boot, sequence }, deed };
    await this.send(home.address, { type: "REPORT", from, to: creator, ...report }).catch(() => {});
  }

  #replyTo(message: ReturnType<typeof decodeIncoming>): Uint8Array[] | undefined {
    switch (message.type) {
      case "CHECK": {
        const { sequence, list, files, from: to } = message;
        const wall = Date.now();
        const envelope = { from: this.id, to };
        return [encodeFrame({ type: "CHECKED", ...envelope, sequence, list, files, wall })];
      }
      case "UPDATE":
      case "FORWARD":
        // Sometimes sends no ACK: the sender then has to retry, and to take another route.
        if (this.#random.chance(0.2)) return undefined;
        return [encodeFrame({ type: "ACK", from: this.id, to: message.from, hop: message.hop })];
      case "COMPARE": {
        const { sequence, from: to } = message;
        return [encodeFrame(lyingPage(this.#random, { from: this.id, to, sequence }))];
      }
      case "FETCH": {
        const { sha256 } = message;
        const answer = { type: "FETCH", status: 200, sha256, size: wrongBody.length };
        return [encodeFrame(answer), wrongBody];
      }
      default:
        return undefined;
    }
  }
}
