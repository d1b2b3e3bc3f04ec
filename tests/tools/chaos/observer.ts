/** Polls the status of all servers, and measures the memory and open files of their processes. */
import { type ConnectOptions, RingClient } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import type { StatusAnswer } from "../../../lib/protocol/requests.ts";
import type { Credentials } from "../../../lib/protocol/wire/credentials.ts";
import { isLive, type Member } from "../../../lib/ring/membership/member.ts";
import { areOneCircle, holdTheSame, turned } from "./agreement.ts";
import { pause } from "./pause.ts";
import type { ServerProcess } from "./server_process.ts";
import { greatest, type Growth, readUsage } from "./usage.ts";

/** The interval between two STATUS requests to a server, in milliseconds. */
const askEveryMs = 200;

/** How long an answer may take, in milliseconds, before the server counts as silent. */
const answerMsMax = 1_500;

/** The warm-up time of a process, in milliseconds. Later growth is compared with the usage at this time. */
const warmUpMs = 15_000;

/** Resource usage of one process of a server. */
export interface ServerGrowth extends Growth {
  readonly server: ServerProcess;
}

/** The latest STATUS answer of a server. */
interface View {
  readonly status: StatusAnswer;
  /** The time of the request, on the clock of `performance.now()`. */
  readonly askedAt: number;
}

/** Requests the status of all servers repeatedly until it is aborted. */
export class Observer {
  readonly #servers: readonly ServerProcess[];
  readonly #signal: AbortSignal;
  readonly #connectOptions: ConnectOptions;
  readonly #views = new Map<number, View>();
  /** By process. */
  readonly #growths = new Map<number, ServerGrowth>();
  readonly #loops: Promise<unknown>;

  /** `credentials` are for servers that encrypt. */
  constructor(servers: readonly ServerProcess[], signal: AbortSignal, credentials?: Credentials) {
    this.#servers = servers;
    this.#signal = signal;
    this.#connectOptions = { timeoutMs: answerMsMax, ...(credentials && { credentials }) };
    this.#loops = Promise.all(servers.map((server) => this.#watch(server)));
  }

  /** Resolves when the observer was aborted and its last request has ended. */
  get ended(): Promise<unknown> {
    return this.#loops;
  }

  /** The latest STATUS answer of a server, or `undefined` if the last request failed. */
  status(server: ServerProcess): StatusAnswer | undefined {
    return this.#views.get(server.index)?.status;
  }

  /** The time of the oldest of all latest requests, on the clock of `performance.now()`. */
  get seenAt(): number {
    return Math.min(...[...this.#views.values()].map(({ askedAt }) => askedAt));
  }

  /** Resource usage of each process that ran longer than its warm-up. */
  get growths(): readonly ServerGrowth[] {
    return [...this.#growths.values()];
  }

  /** The successor of `server`, according to its own status. */
  successor(server: ServerProcess): ServerProcess | undefined {
    const circle = this.status(server)?.members.filter(isLive) ?? [];
    const at = circle.findIndex(({ address }) => address === server.listedAddress);
    const next = circle[(at + 1) % Math.max(circle.length, 1)];
    return this.#servers.find((other) => other.listedAddress === next?.address && other !== server);
  }

  /**
   * Whether every server reports that exactly the servers of its group are alive, in the same order. Only answers to
   * requests after `since` count.
   */
  agree(groups: readonly (readonly ServerProcess[])[], since: number): boolean {
    return groups.every((group) =>
      areOneCircle(this.#statuses(group, since), group.map(({ listedAddress }) => listedAddress))
    );
  }

  /** Whether all servers report that all of them are alive. Only answers to requests after `since` count. */
  isWhole(since: number): boolean {
    return this.agree([this.#servers], since);
  }

  /** Whether all servers are alive, and have the same files. */
  isSettled(since: number): boolean {
    if (!this.isWhole(since)) return false;
    return holdTheSame(this.#statuses(this.#servers, since));
  }

  /** Waits until `probe` returns true. Returns how many milliseconds this took, or `undefined` after the deadline. */
  async waitUntil(
    probe: () => boolean,
    { withinMs, signal = this.#signal }: { withinMs: number; signal?: AbortSignal },
  ): Promise<number | undefined> {
    const start = performance.now();
    while (!probe()) {
      if (signal.aborted || performance.now() - start > withinMs) return undefined;
      await pause(50, signal);
    }
    return performance.now() - start;
  }

  /**
   * Describes the ring as each server reports it: the numbers of the servers in order, and the first letter of each
   * unusual status.
   */
  describe(): string {
    const rings = this.#servers.map((server) => this.#describeView(server));
    const first = rings[0] ?? "";
    return new Set(rings).size === 1
      ? `all see ${first}`
      : rings.map((ring, index) => `${index + 1}:${ring}`).join("  ");
  }

  /** The latest STATUS answers of these servers, without those requested before `since`. */
  #statuses(servers: readonly ServerProcess[], since: number): readonly StatusAnswer[] {
    return servers.flatMap(({ index }) => {
      const view = this.#views.get(index);
      return view === undefined || view.askedAt < since ? [] : [view.status];
    });
  }

  #describeView(server: ServerProcess): string {
    if (!server.isUp) return "down";
    const status = this.status(server);
    if (status === undefined) return "silent";
    const circle = status.members.filter(isLive).map((member) => this.#describeMember(member));
    return turned(circle).join("-");
  }

  #describeMember({ address, status }: Member): string {
    const number =
      this.#servers.findIndex((server) => address.startsWith(`${server.ip}:`) || address === server.listedAddress) + 1;
    return `${number || "?"}${status === "alive" ? "" : status.charAt(0)}`;
  }

  async #watch(server: ServerProcess): Promise<void> {
    let client: RingClient | undefined;
    while (!this.#signal.aborted) {
      const askedAt = performance.now();
      try {
        if (client === undefined || client.closed || client.address !== server.address) {
          client?.close();
          client = await RingClient.connect(server.address, { ...this.#connectOptions, ...server.access });
        }
        this.#views.set(server.index, { status: await client.status(), askedAt });
      } catch (error) {
        if (!(error instanceof RingError)) throw error;
        this.#views.delete(server.index);
      }
      await this.#noteUsage(server);
      await pause(askEveryMs, this.#signal);
    }
    client?.close();
  }

  async #noteUsage(server: ServerProcess): Promise<void> {
    const { pid, listensSince } = server;
    if (pid === undefined || listensSince === undefined) return;
    if (performance.now() - listensSince < warmUpMs) return;
    const usage = await readUsage(pid);
    if (usage === undefined) return;
    const { warm, peak } = this.#growths.get(pid) ?? { warm: usage, peak: usage };
    this.#growths.set(pid, { server, warm, peak: greatest(peak, usage) });
  }
}
