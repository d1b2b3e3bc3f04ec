/**
 * Compares S3 with plain HTTP at one of three servers: small objects, a large one, and lists.
 *
 * `RING_BENCH_S3=http://ACCESS_KEY:SECRET_KEY@127.0.0.1:8000` names another S3 server that runs already, such as Ceph's
 * gateway. It is measured in the same way.
 */
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { cpuSeconds } from "../../e2e/process_cost.ts";
import { Machine } from "../../e2e/ring_process.ts";
import { isInstalled, webOrigin } from "../../e2e/web_front.ts";
import { type S3Call, signedRequest, type Signer } from "../../features/s3/s3_client.ts";
import { median } from "./statistics.ts";
import { runWrk } from "./wrk.ts";

const smallBytes = 1024;
const largeBytes = 100 * 1024 ** 2;

/** The number of names for small objects: so many that clients rarely write the same one at the same time. */
const namesCount = 500;

const connections = 32;
const seconds = 3;

/**
 * The number of objects in the bucket that is listed, the number of objects in one list, and the number of list
 * requests.
 */
const listedCount = 100_000;
const pageObjects = 1000;
const listsCount = 20;

const bucket = "bench";

/** A server to measure over S3 or plain HTTP, and how to build requests for it. */
interface Place {
  readonly name: string;
  readonly origin: string;
  /** The path and the query that list objects after a key. */
  readonly listAfter: (key: string) => string;
  readonly headersOf: (call: S3Call) => Readonly<Record<string, string>>;
  /**
   * The process ID of the server, if this program has started it. CPU time depends less on other load than elapsed
   * time.
   */
  readonly pid?: number;
}

type Figures = ReadonlyMap<string, number>;

/** Measures rates and times at each server. */
export async function measureS3(): Promise<Figures> {
  if (!isInstalled("wrk")) {
    console.info("S3 is not measured: wrk is not installed (apt install wrk).");
    return new Map();
  }
  await using machine = await Machine.create();
  const secretKey = Secret.generate();
  await Deno.writeTextFile(machine.path("secret"), secretKey, { mode: 0o600 });
  const [server] = await machine.startRing(3, ["--secret-file", machine.path("secret"), "--site", "/"]);
  if (server === undefined) throw new Error("There is no server");
  const origin = webOrigin(server);
  const { pid } = server;
  const s3 = { ...s3Place("S3", origin, { secretKey }), pid };
  const http: Place = {
    name: "HTTP",
    origin,
    pid,
    listAfter: (key) => `/${bucket}/?after=${key}`,
    headersOf: () => ({ "Accept": "application/json", "Authorization": `Bearer ${secretKey}` }),
  };
  const others = otherPlaces();
  for (const place of [s3, ...others]) await makeBucket(place);
  const places = [s3, http, ...others];
  const figures = new Map<string, number>();
  for (const place of places) await measureSmall(place, figures);
  for (const place of places) await measureLarge(place, figures);
  for (const place of [s3, ...others]) {
    const targetOf = (index: number) => `/${bucket}/${keyOf(index)}`;
    await putMany(place, { count: listedCount, targetOf, body: "" });
  }
  for (const place of places) await measureLists(place, figures);
  return figures;
}

/** Returns the server that the environment variable selects. */
function otherPlaces(): readonly Place[] {
  const text = Deno.env.get("RING_BENCH_S3");
  if (text === undefined) return [];
  const { origin, username: accessKey, password: secretKey } = new URL(text);
  return [s3Place(`S3 at ${origin}`, origin, { accessKey, secretKey })];
}

function s3Place(name: string, origin: string, signer: Signer): Place {
  const { host } = new URL(origin);
  return {
    name,
    origin,
    listAfter: (key) => `/${bucket}?list-type=2&max-keys=${pageObjects}&start-after=${key}`,
    headersOf: (call) => {
      const { Host: _, ...headers } = signedRequest({ ...call, headers: { ...call.headers, host } }, signer).headers;
      return headers;
    },
  };
}

/** Makes an empty bucket. Another server may still have it from the previous round. */
async function makeBucket(place: Place): Promise<void> {
  await send(place, { method: "PUT", target: `/${bucket}` });
}

async function measureSmall(place: Place, figures: Map<string, number>): Promise<void> {
  const body = "x".repeat(smallBytes);
  const targetOf = (index: number) => `/${bucket}/small-${index}`;
  await putMany(place, { count: namesCount, targetOf, body });
  const targets = Array.from({ length: namesCount }, (_, index) => targetOf(index));
  for (const method of ["PUT", "GET"]) {
    const calls = targets.map((target) => ({ method, target, ...(method === "PUT" && { body }) }));
    const script = scriptOf(calls.map((call) => ({ ...call, headers: place.headersOf(call) })));
    const cpuBefore = await cpuOf(place);
    const { requests, seconds: lasted } = await runWrk({ url: place.origin, connections, seconds, script });
    const cpu = await cpuOf(place) - cpuBefore;
    figures.set(`${method} 1 KiB, ${place.name}, requests/s`, requests / lasted);
    if (cpu > 0) figures.set(`${method} 1 KiB, ${place.name}, CPU µs`, cpu / requests * 1e6);
  }
}

/** Returns a `wrk` script that sends these requests in turn. */
function scriptOf(calls: readonly S3Call[]): string {
  const lines = calls.map(({ method, target, headers = {}, body }) => {
    const fields = Object.entries(headers).map(([name, value]) => `[${JSON.stringify(name)}]=${JSON.stringify(value)}`);
    const content = typeof body === "string" ? JSON.stringify(body) : "nil";
    return `wrk.format("${method}", ${JSON.stringify(target)}, {${fields.join(",")}}, ${content})`;
  });
  return `
local calls
local count = 0
request = function()
  calls = calls or {${lines.join(",\n")}}
  count = count + 1
  return calls[count % #calls + 1]
end
`;
}

async function measureLarge(place: Place, figures: Map<string, number>): Promise<void> {
  const body = new Uint8Array(largeBytes);
  for (let start = 0; start < largeBytes; start += 65536) {
    crypto.getRandomValues(body.subarray(start, start + 65536));
  }
  const target = `/${bucket}/large`;
  const mebibytes = largeBytes / 1024 ** 2;
  for (const call of [{ method: "PUT", target, body }, { method: "GET", target }]) {
    figures.set(`${call.method} ${mebibytes} MiB, ${place.name}, s`, await send(place, call) / 1000);
  }
}

/** Puts `count` objects, several at the same time. */
async function putMany(
  place: Place,
  { count, targetOf, body }: {
    readonly count: number;
    readonly targetOf: (index: number) => string;
    readonly body: string;
  },
): Promise<void> {
  let next = 0;
  await Promise.all(Array.from({ length: connections }, async () => {
    while (next < count) await send(place, { method: "PUT", target: targetOf(next++), body });
  }));
}

async function measureLists(place: Place, figures: Map<string, number>): Promise<void> {
  const times: number[] = [];
  const cpuBefore = await cpuOf(place);
  for (let index = 0; index < listsCount; index++) {
    const after = keyOf(Math.floor(index * (listedCount - pageObjects) / listsCount));
    times.push(await send(place, { target: place.listAfter(after) }));
  }
  const cpu = await cpuOf(place) - cpuBefore;
  const what = `list ${pageObjects} of ${listedCount} objects, ${place.name}`;
  figures.set(`${what}, ms`, median(times));
  if (cpu > 0) figures.set(`${what}, CPU ms`, cpu / listsCount * 1000);
}

/** The CPU time that a server has used, in seconds; 0 if its process is unknown. */
async function cpuOf({ pid }: Place): Promise<number> {
  return pid === undefined ? 0 : await cpuSeconds(pid);
}

function keyOf(index: number): string {
  return `key-${String(index).padStart(6, "0")}`;
}

/**
 * Sends a request, and reads the answer. Returns how long that takes, in milliseconds, without the signature.
 *
 * @throws {Error} If it fails.
 */
async function send(place: Place, call: S3Call): Promise<number> {
  const { method = "GET", target, body } = call;
  const headers = place.headersOf(call);
  const start = performance.now();
  const response = await fetch(place.origin + target, {
    method,
    headers,
    ...(body !== undefined && { body: typeof body === "string" ? body : new Uint8Array(body) }),
  });
  const answer = await response.bytes();
  const took = performance.now() - start;
  if (response.ok) return took;
  const text = new TextDecoder().decode(answer);
  throw new Error(`${method} ${target} at ${place.name} has failed: ${response.status} ${text}`);
}
