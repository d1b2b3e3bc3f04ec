/**
 * Compares GETs from a mounted folder with GETs from its S3 store, one request at a time.
 *
 * The store is another ring. `RING_BENCH_S3=http://ACCESS_KEY:SECRET_KEY@127.0.0.1:8000` names one that runs already,
 * such as Ceph's gateway. Each object is read only once, so that no answer comes from memory.
 */
import { Agent, request } from "node:http";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { Machine } from "../../e2e/ring_process.ts";
import { webOrigin } from "../../e2e/web_front.ts";
import { signedRequest, type Signer } from "../../features/s3/s3_client.ts";
import { median } from "./statistics.ts";

const bucket = "bench-mount";
const filmBytes = 100 * 1024 ** 2;
const seekBytes = 64 * 1024;

/**
 * The measured reads: their number, and the size of each in bytes. The same number of reads before them warms up the
 * servers.
 */
const reads = [
  { name: "GET 1 KiB", count: 600, size: 1024 },
  { name: "GET 1 MiB", count: 60, size: 1024 ** 2 },
  { name: "seek in 100 MiB", count: 200, size: seekBytes },
] as const;

type Headers = Readonly<Record<string, string>>;

/** Returns median times in milliseconds, and the ratio of the ring's time to the store's. */
export async function measureMount(): Promise<ReadonlyMap<string, number>> {
  await using machine = await Machine.create();
  const secret = Secret.generate();
  const flags = ["--secret-file", machine.path("secret")];
  await Deno.writeTextFile(machine.path("secret"), secret, { mode: 0o600 });
  const [first, second] = await machine.startRing(2, [...flags, "--site", "/"]);
  if (first === undefined || second === undefined) throw new Error("There is no ring");
  const { origin, signer } = storeIn(Deno.env.get("RING_BENCH_S3")) ?? await startStore(machine, secret);
  const { host } = new URL(origin);
  const atStore = (method: string, target: string, headers: Headers = {}): Headers =>
    signedRequest({ method, target, headers: { ...headers, host } }, signer).headers;
  const agent = new Agent({ keepAlive: true });
  try {
    await send(agent, { url: `${origin}/${bucket}`, method: "PUT", headers: atStore("PUT", `/${bucket}`) });
    const { accessKey = "ring", secretKey } = signer;
    const mounted = await machine.run(["mount", "films/", `http://${host}/${bucket}`, ...first.clientFlags, ...flags], {
      env: { AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey },
    });
    if (mounted.code !== 0) throw new Error(mounted.stderr);
    const inRing = { "Authorization": `Bearer ${secret}` };
    const put = async (name: string, size: number) => {
      const url = `${webOrigin(first)}/films/${name}`;
      await send(agent, { url, method: "PUT", headers: inRing, body: new Uint8Array(size).fill(65) });
    };
    const figures = new Map<string, number>();
    await put("film", filmBytes);
    for (const { name, count, size } of reads) {
      const isSeek = size === seekBytes;
      const times = { ring: [] as number[], store: [] as number[] };
      for (let index = 0; index < 4 * count; index++) {
        const key = isSeek ? "film" : `${size}-${index}`;
        if (!isSeek) await put(key, size);
        const start = Math.floor(Math.random() * (filmBytes - size));
        const range: Headers = isSeek ? { "range": `bytes=${start}-${start + size - 1}` } : {};
        const target = `/${bucket}/${key}`;
        const [place, url, headers] = index % 2 === 0
          ? ["ring", `${webOrigin(second)}/films/${key}`, range] as const
          : ["store", origin + target, atStore("GET", target, range)] as const;
        const begun = performance.now();
        const bytes = await send(agent, { url, method: "GET", headers });
        if (index >= 2 * count) times[place].push(performance.now() - begun);
        if (bytes !== size) throw new Error(`${url} has ${bytes} bytes, and not ${size}`);
      }
      const [ring, store] = [median(times.ring), median(times.store)];
      figures.set(`${name}, through the ring, ms`, ring);
      figures.set(`${name}, at the store, ms`, store);
      figures.set(`${name}, times the store`, ring / store);
    }
    return figures;
  } finally {
    agent.destroy();
  }
}

/** Returns the store that the environment variable selects. */
function storeIn(text: string | undefined): { origin: string; signer: Signer } | undefined {
  if (text === undefined) return undefined;
  const { origin, username: accessKey, password: secretKey } = new URL(text);
  return { origin, signer: { accessKey, secretKey } };
}

async function startStore(machine: Machine, secretKey: string): Promise<{ origin: string; signer: Signer }> {
  const path = machine.path("secret");
  const store = await machine.startServer(["--port", "4143", "--secret-file", path]);
  return { origin: webOrigin(store), signer: { secretKey } };
}

/** Sends a request, and returns how many bytes the answer has. */
async function send(
  agent: Agent,
  { url, method, headers, body }: {
    readonly url: string;
    readonly method: string;
    readonly headers: Headers;
    readonly body?: Uint8Array;
  },
): Promise<number> {
  const { Host: _, ...fields } = headers;
  const outgoing = request(url, { method, agent, headers: fields });
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  outgoing.on("error", reject);
  outgoing.on("response", (answer) => {
    let bytes = 0;
    answer.on("data", (chunk: Uint8Array) => bytes += chunk.length);
    answer.on("error", reject);
    answer.on("end", () => {
      const { statusCode = 0 } = answer;
      if (statusCode < 300) resolve(bytes);
      else reject(new Error(`${method} ${url} was answered with ${statusCode}`));
    });
  });
  outgoing.end(body);
  return await promise;
}
