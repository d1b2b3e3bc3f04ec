/**
 * One transfer over a slow line. This program runs in namespaces of its own (`slow_line.ts`). It prints an empty
 * line when it is prepared, and then its outcome.
 *
 * The client and the first server are at the near end of the line. The far end has the second server, or MinIO.
 */
import { hash, randomBytes } from "node:crypto";
import { Machine, ringCommand, withCodeCache } from "../../../e2e/ring_process.ts";
import { eventually } from "../../../support/eventually.ts";
import { runCommand } from "../../chaos/command.ts";
import { askStore, type ObjectStore } from "../peers/object_store.ts";
import { PeerProcess } from "../peers/peer_process.ts";
import { ownerFields, secretText, useRealRings } from "../real_ring.ts";
import { clients, type Endpoint, environmentOf } from "./clients.ts";

const [nearIp, farIp] = ["10.77.0.1", "10.77.0.2"];
const atFarEnd = ["ip", "netns", "exec", "far"];

/** How long a packet may wait in the queue of the line, in milliseconds. */
export const queueMs = 300;

/** How long the line is watched after the client has ended, in milliseconds: deleted parts may travel on. */
const afterMs = 10_000;

/** How long a server may take to start, in milliseconds. */
const startMsMax = 90_000;

/** The files of each work: their number, and the size of each in bytes. */
export const works = {
  film: { count: 1, size: 80_000_000 },
  photos: { count: 12, size: 6_000_000 },
  move: { count: 1, size: 44_000_000 },
} as const;

/** The far ends of the line, with the buckets of a transfer. `films` is mounted from MinIO. */
export const ways = {
  "MinIO": { from: "docs", to: "docs" },
  "two servers": { from: "docs", to: "docs" },
  "into a mount": { from: "docs", to: "films" },
  "out of a mount": { from: "films", to: "docs" },
} as const;

/** One row of the table. */
export interface Transfer {
  readonly megabits: number;
  readonly work: keyof typeof works;
  readonly way: keyof typeof ways;
  readonly client: string;
  /** The path of the client's program. */
  readonly program: string;
}

/** How a transfer went. */
export interface Outcome {
  readonly seconds: number;
  /** The bytes on the line in both directions, with the headers of the packets. */
  readonly bytes: number;
  /** The writes that the first server has got more than once, or has failed to answer. Absent for MinIO. */
  readonly retries?: number;
  readonly error?: string;
}

async function measure({ megabits, work, way, client: name, program }: Transfer): Promise<Outcome> {
  using _ = useRealRings();
  await using machine = await Machine.create();
  await using running = new AsyncDisposableStack();
  // rclone fails with a bundle, even without TLS.
  Deno.env.delete("AWS_CA_BUNDLE");
  await openLine();
  const endpoint = await startServers(machine, { way, running });
  const store = storeOf(endpoint);
  const { from, to } = ways[way];
  const { prepare = "", upload, move = "", verify } = clients.get(name) ?? { upload: "false" };
  const env = { ...environmentOf(endpoint), HOME: machine.directory, PROGRAM: program, FROM: from, TO: to };
  const run = async (script: string) => {
    const output = await new Deno.Command("bash", { args: ["-ec", script], cwd: machine.directory, env }).output();
    if (!output.success) throw new Error(new TextDecoder().decode(output.stderr).trim().slice(-500));
  };
  const contents = Array.from({ length: works[work].count }, () => randomBytes(works[work].size));
  await Deno.mkdir(machine.path("files"));
  for (const [index, body] of contents.entries()) {
    if (work === "move") await askStore(store, { method: "PUT", target: `/${from}/${index}.bin`, body });
    else await Deno.writeFile(machine.path("files", `${index}.bin`), body);
  }
  await run(prepare);
  console.log();

  const logged = way === "MinIO" ? undefined : () => Deno.readTextFileSync(machine.path("access.log"));
  // The server gathers the lines of its log for a second.
  await new Promise((resolve) => setTimeout(resolve, 2000));
  const countDeaths = () => machine.servers.flatMap(({ stderr }) => stderr.match(/ is dead/g) ?? []).length;
  const deathsBefore = countDeaths();
  const loggedBefore = logged?.().length;
  await shapeLine(["add", "root", "tbf", "rate", `${megabits}mbit`, "burst", "16k", "latency", `${queueMs}ms`]);
  const begunAt = performance.now();
  const failure = await run(work === "move" ? move : upload).catch(String);
  const seconds = (performance.now() - begunAt) / 1000;
  await new Promise((resolve) => setTimeout(resolve, afterMs));
  const bytes = await countBytes();
  const retries = logged && countRetries(logged().slice(loggedBefore));
  await shapeLine(["del", "root"]);

  const compare = async () => {
    for (const [index, content] of contents.entries()) {
      const target = `/${to}/${work === "move" ? "moved" : index}.bin`;
      const stored = await askStore(store, { method: "GET", target });
      if (hash("sha256", stored) !== hash("sha256", content)) throw new Error(`${target} differs`);
    }
  };
  // A write does not wait for a dead server, so the time would be too short.
  const hasDied = countDeaths() > deathsBefore;
  const error = failure ?? (hasDied ? "a server was declared dead" : undefined) ??
    await (verify === undefined ? compare() : run(verify)).catch(String);
  if (error || retries) console.error(logged?.().slice(loggedBefore), ...machine.servers.map((one) => one.transcript));
  return { seconds, bytes, ...(retries !== undefined && { retries }), ...(error && { error }) };
}

async function openLine(): Promise<void> {
  const script = `ip netns add far
    ip link add line type veth peer name line netns far
    ip address add ${nearIp}/24 dev line && ip link set line up
    ip -n far address add ${farIp}/24 dev line && ip -n far link set line up && ip -n far link set lo up`;
  await runCommand(["sh", "-ec", script]);
}

/** Changes the queues at both ends of the line. */
async function shapeLine([verb = "", ...words]: readonly string[]): Promise<void> {
  for (const prefix of [[], atFarEnd]) await runCommand([...prefix, "tc", "qdisc", verb, "dev", "line", ...words]);
}

async function countBytes(): Promise<number> {
  const show = "tc -s qdisc show dev line";
  const { stdout } = await new Deno.Command("sh", { args: ["-c", `${show}; ${atFarEnd.join(" ")} ${show}`] }).output();
  return new TextDecoder().decode(stdout).matchAll(/Sent (\d+) bytes/g).reduce((sum, [, n]) => sum + Number(n), 0);
}

/** Counts the requests in an access log that have failed at the server, and the writes of a file that were repeated. */
function countRetries(log: string): number {
  const written = new Set<string>();
  return [...log.matchAll(/"(\w+ \S+) HTTP\S+" (\d+)/g)].filter(([, request = "", status]) => {
    const isRepeated = written.has(request);
    if (/^(PUT|POST|MOVE) \/\w+\/./.test(request) && status !== "401") written.add(request);
    return isRepeated || Number(status) >= 499;
  }).length;
}

/** Starts what a way needs, with the bucket `docs`. Returns the address for the client. */
async function startServers(
  machine: Machine,
  { way, running }: { readonly way: Transfer["way"]; readonly running: AsyncDisposableStack },
): Promise<Endpoint> {
  const minio = way === "two servers" ? undefined : await startMinio(machine, running);
  if (way === "MinIO" && minio !== undefined) return minio;
  await machine.startServer(["--data", "near", "--site", "www/", "--access-log", "access.log"], { ip: nearIp });
  const ring = { s3: `http://${nearIp}:8043`, dav: `http://${nearIp}:4043`, accessKey: "ring", secretKey: secretText };
  if (minio === undefined) {
    const program = [...atFarEnd, ...withCodeCache(ringCommand())];
    await machine.startServer(["--data", "far", "--prev-ip", nearIp, "--prev-port", "4043"], { ip: farIp, program });
  }
  await eventually(async () => {
    const response = await fetch(`http://${minio ? nearIp : farIp}:8043/_ring/ready`, { headers: ownerFields });
    await response.bytes();
    return response.ok;
  }, { what: "a ready server", withinMs: startMsMax });
  await makeBucket(ring);
  if (minio !== undefined) {
    const args = ["mount", "films/", `${minio.s3}/docs`, "--ip", nearIp];
    const { code, stderr } = await machine.run(args, { env: environmentOf(minio) });
    if (code !== 0) throw new Error(stderr);
  }
  return ring;
}

async function startMinio({ directory: cwd }: Machine, running: AsyncDisposableStack): Promise<Endpoint> {
  const minio = { s3: `http://${farIp}:9000`, accessKey: "bench", secretKey: randomBytes(16).toString("hex") };
  const env = {
    HOME: cwd,
    MINIO_ROOT_USER: minio.accessKey,
    MINIO_ROOT_PASSWORD: minio.secretKey,
    MINIO_BROWSER: "off",
    MINIO_UPDATE: "off",
    MINIO_CALLHOME_ENABLE: "off",
  };
  const args = [...atFarEnd.slice(1), "minio", "server", "--quiet", "--address", `${farIp}:9000`, "minio"];
  const process = running.use(PeerProcess.spawn("ip", { args, cwd, env }));
  await makeBucket(minio).finally(() => process.assertRunning());
  return minio;
}

/** Makes the bucket `docs`, as soon as a store accepts that. */
async function makeBucket(endpoint: Endpoint): Promise<void> {
  const make = () => askStore(storeOf(endpoint), { method: "PUT", target: "/docs" }).then(() => true, () => false);
  await eventually(make, { what: `a bucket at ${endpoint.s3}`, withinMs: startMsMax });
}

function storeOf({ s3: origin, accessKey, secretKey }: Endpoint): ObjectStore {
  return { origin, signer: { accessKey, secretKey }, pids: [] };
}

if (import.meta.main) console.log(JSON.stringify(await measure(JSON.parse(Deno.args[0] ?? ""))));
