/**
 * A cluster of etcd with default settings, except for the addresses. Every write is synced (no `--unsafe-no-fsync`).
 */
import type { Machine } from "../../../e2e/ring_process.ts";
import { eventually } from "../../../support/eventually.ts";
import { freePorts, PeerProcess } from "./peer_process.ts";

/** The deadline for electing a leader, in milliseconds. */
const startMsMax = 30_000;

const putPath = "v3/kv/put";

/** A running cluster of etcd. */
export class EtcdCluster implements AsyncDisposable {
  private constructor(
    readonly members: readonly PeerProcess[],
    /** The URL of each member for clients: `http://host:port/`. */
    readonly urls: readonly string[],
  ) {}

  /** Starts all members at the same time, on one address of the machine. Does not wait until they are ready. */
  static async spawn(machine: Machine, count: number): Promise<EtcdCluster> {
    const ports = freePorts(machine.ip, 2 * count);
    const urls = ports.map((port) => `http://${machine.ip}:${port}`);
    const [clientUrls, peerUrls] = [urls.slice(0, count), urls.slice(count)];
    const directory = machine.path("etcd");
    await Deno.mkdir(directory);
    const cluster = peerUrls.map((url, index) => `member-${index}=${url}`).join(",");
    const members = clientUrls.map((clientUrl, index) =>
      PeerProcess.spawn("etcd", {
        cwd: directory,
        args: [
          ...["--name", `member-${index}`, "--data-dir", `member-${index}`],
          ...["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl],
          ...["--listen-peer-urls", `${peerUrls[index]}`],
          ...["--initial-advertise-peer-urls", `${peerUrls[index]}`],
          ...["--initial-cluster", cluster, "--initial-cluster-state", "new"],
          ...["--log-level", "error"],
        ],
      })
    );
    return new EtcdCluster(members, clientUrls.map((url) => `${url}/`));
  }

  /** Starts a cluster, and waits until it accepts writes. */
  static async start(machine: Machine, count: number): Promise<EtcdCluster> {
    await using started = new AsyncDisposableStack();
    const cluster = started.use(await EtcdCluster.spawn(machine, count));
    await eventually(() => cluster.takesWrites(), { withinMs: startMsMax, what: "etcd" });
    started.move();
    return cluster;
  }

  /** Returns the URL for PUTs at the leader, so that no other member has to forward them. */
  async putUrl(): Promise<string> {
    for (const url of this.urls) {
      const status = await askJson(`${url}v3/maintenance/status`, {});
      if (status !== undefined && status.leader === memberId(status)) return url + putPath;
    }
    throw new Error("etcd has no leader");
  }

  /** Tries a write at the first member, and returns whether it succeeded. */
  async takesWrites(): Promise<boolean> {
    for (const member of this.members) member.assertRunning();
    const [url = ""] = this.urls;
    const answer = await askJson(url + putPath, { key: btoa("first"), value: btoa("put") });
    return answer !== undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.members.map((member) => member[Symbol.asyncDispose]()));
  }
}

function memberId(status: Record<string, unknown>): unknown {
  const { header } = status;
  return typeof header === "object" && header !== null && "member_id" in header ? header.member_id : undefined;
}

/** Sends a POST request to the JSON gateway; returns `undefined` if it is refused or cannot connect. */
async function askJson(url: string, question: unknown): Promise<Record<string, unknown> | undefined> {
  try {
    const response = await fetch(url, { method: "POST", body: JSON.stringify(question) });
    const answer = await response.json();
    return response.ok ? answer : undefined;
  } catch (error) {
    // fetch() throws a TypeError without details if the connection is refused.
    if (error instanceof TypeError) return undefined;
    throw error;
  }
}
