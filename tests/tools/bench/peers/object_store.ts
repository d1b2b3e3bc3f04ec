/** Three servers that speak S3 and keep three copies: of ring, of Garage, or of SeaweedFS. */
import { randomBytes, randomInt } from "node:crypto";
import { ifFound } from "../../../../lib/storage/system/data_directory.ts";
import type { Machine } from "../../../e2e/ring_process.ts";
import { webOrigin } from "../../../e2e/web_front.ts";
import { eventually } from "../../../support/eventually.ts";
import { type S3Call, signedRequest, type Signer } from "../../../features/s3/s3_client.ts";
import { secretText } from "../real_ring.ts";
import { freePorts, PeerProcess } from "./peer_process.ts";

/** The bucket that each store has. */
export const bucket = "bench";

const servers = [0, 1, 2] as const;

/** How long a store may take to start, in milliseconds. SeaweedFS elects a master first. */
const startMsMax = 90_000;

/** A running store. */
export interface ObjectStore {
  /** The first server, which gets all requests. */
  readonly origin: string;
  readonly signer: Signer;
  readonly pids: readonly number[];
}

/** Starts a store, and waits until it takes objects. `running` stops its processes. */
export type StartStore = (machine: Machine, running: AsyncDisposableStack) => Promise<ObjectStore>;

/**
 * Sends a signed request, and returns the body of the answer.
 *
 * @throws {Error} If it fails.
 */
export async function askStore({ origin, signer }: ObjectStore, call: S3Call): Promise<Uint8Array> {
  const { method, target, headers: { Host: _, ...headers } } = signedRequest({
    ...call,
    headers: { host: new URL(origin).host },
  }, signer);
  const response = await fetch(origin + target, {
    method,
    // As the clients of S3 do.
    headers: { ...headers, "accept-encoding": "identity" },
    ...(call.body !== undefined && { body: call.body as BodyInit }),
  });
  const body = await response.bytes();
  if (response.ok) return body;
  const text = new TextDecoder().decode(body);
  throw new Error(`${method} ${origin}${target} has failed: ${response.status} ${text}`);
}

export const startRing: StartStore = async (machine) => {
  const ring = await machine.startRing(servers.length);
  const [origin = ""] = ring.map(webOrigin);
  return await ready({ origin, signer: { secretKey: secretText }, pids: ring.map(({ pid }) => pid) });
};

export const startGarage: StartStore = async (machine, running) => {
  const { ip, directory: cwd } = machine;
  const ports = freePorts(ip, 2 * servers.length);
  const rpcSecret = randomBytes(32).toString("hex");
  const pids = servers.map((server) => {
    const [s3Port, rpcPort] = ports.slice(2 * server);
    const settings = `
      metadata_dir = "garage-meta-${server}"
      data_dir = "garage-data-${server}"
      db_engine = "lmdb"
      replication_factor = ${servers.length}
      rpc_bind_addr = "${ip}:${rpcPort}"
      rpc_public_addr = "${ip}:${rpcPort}"
      rpc_secret = "${rpcSecret}"
      [s3_api]
      s3_region = "us-east-1"
      api_bind_addr = "${ip}:${s3Port}"`;
    Deno.writeTextFileSync(machine.path(`garage-${server}.toml`), settings, { mode: 0o600 });
    // By default it logs each request, which the others do not.
    const options = { args: ["-c", `garage-${server}.toml`, "server"], env: { RUST_LOG: "warn" } };
    return running.use(PeerProcess.spawn("garage", { ...options, cwd })).pid;
  });
  const tell = (words: string, server = 0) =>
    eventually(async () => {
      const args = ["-c", `garage-${server}.toml`, ...words.split(" ")];
      const { success, stdout } = await new Deno.Command("garage", { args, cwd }).output();
      return success && new TextDecoder().decode(stdout).trim();
    }, { what: `garage ${words}` });
  for (const server of servers) {
    const id = await tell("node id -q", server);
    if (server > 0) await tell(`node connect ${id}`);
    await tell(`layout assign -z zone${server} -c 10G ${id.slice(0, 16)}`);
  }
  const signer = newKey();
  await tell("layout apply --version 1");
  await tell(`key import --yes ${signer.accessKey} ${signer.secretKey}`);
  await tell(`bucket create ${bucket}`);
  await tell(`bucket allow --read --write --owner ${bucket} --key ${signer.accessKey}`);
  return await ready({ origin: `http://${ip}:${ports[0]}`, signer, pids });
};

export const startSeaweed: StartStore = async (machine, running) => {
  const { ip, directory: cwd } = machine;
  const signer = newKey();
  const identity = { name: "bench", credentials: [signer], actions: ["Admin"] };
  Deno.writeTextFileSync(machine.path("weed.json"), JSON.stringify({ identities: [identity] }));
  // Each service also takes the port 10,000 higher, and has a socket in /tmp that is named after that port.
  const firstPort = randomInt(11_000, 20_000);
  const services = ["master", "volume", "filer", "s3"] as const;
  const portOf = (service: typeof services[number], server: number) =>
    firstPort + services.length * server + services.indexOf(service);
  const processes = servers.map((server) => {
    for (const service of services) {
      const socket = `/tmp/seaweedfs-${service}-grpc-${portOf(service, server) + 10_000}.sock`;
      running.defer(() => ifFound(() => Deno.removeSync(socket)));
    }
    const data = machine.path(`weed-${server}`);
    Deno.mkdirSync(data);
    const args = [
      ...["server", "-filer", "-s3", `-dir=${data}`, `-ip=${ip}`, `-ip.bind=${ip}`],
      ...services.map((service) => `-${service}.port=${portOf(service, server)}`),
      `-master.peers=${servers.map((other) => `${ip}:${portOf("master", other)}`).join(",")}`,
      ...["-master.defaultReplication=002", "-master.telemetry=false"],
      ...["-master.volumeSizeLimitMB=1024", "-volume.max=40"],
      ...["-s3.config=weed.json", "-s3.port.iceberg=0"],
      ...[`-filer.localSocket=${data}/filer.sock`, `-s3.localSocket=${data}/s3.sock`],
    ];
    const env = { HOME: cwd, AWS_EC2_METADATA_DISABLED: "true" };
    return running.use(PeerProcess.spawn("weed", { args, cwd, env }));
  });
  // A PUT before all three have joined the master cannot get a volume with three copies.
  await eventually(async () => {
    for (const process of processes) process.assertRunning();
    const url = `http://${ip}:${portOf("master", 0)}/dir/status`;
    const status = await fetch(url).then((response) => response.text(), () => "");
    return servers.every((server) => status.includes(`${ip}:${portOf("volume", server)}`));
  }, { what: "three volume servers", withinMs: startMsMax });
  const pids = processes.map(({ pid }) => pid);
  return await ready({ origin: `http://${ip}:${portOf("s3", 0)}`, signer, pids }).catch((cause) => {
    const logs = processes.map(({ output }) => output.slice(-3000)).join("\n");
    throw new Error(`SeaweedFS takes no object:\n${logs}`, { cause });
  });
};

/** A key in the form that Garage requires. */
function newKey(): Required<Omit<Signer, "at">> {
  return { accessKey: `GK${randomBytes(12).toString("hex")}`, secretKey: randomBytes(32).toString("hex") };
}

/** Waits until a store has the bucket, and takes an object. */
async function ready(store: ObjectStore): Promise<ObjectStore> {
  let failure: unknown;
  const put = (target: string, body: string) =>
    askStore(store, { method: "PUT", target, body }).then(() => true, (error) => {
      failure = error;
      return false;
    });
  // Garage has the bucket already, and refuses to make it again.
  const probe = () => put(`/${bucket}`, "").then(() => put(`/${bucket}/first`, "first"));
  await eventually(probe, { withinMs: startMsMax }).catch(() => Promise.reject(failure));
  return store;
}
