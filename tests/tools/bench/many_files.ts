/**
 * Measures how long a request keeps all others waiting in a server with many files, on Linux: the longest turn of the
 * event loop, in CPU time, so that other programs do not matter.
 */
import { hash } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { RingClient } from "../../../lib/client/client.ts";
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import { encodeMore } from "../../../lib/protocol/records/facts.ts";
import type { RecordWrite } from "../../../lib/ring/step.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { freePort } from "../../support/free_port.ts";

/** Files in one folder, as many folders with a file each, and files with 100 versions each. */
const [flat, folders, changing, versions] = [100_000, 50_000, 500, 100] as const;
const batchWrites = 1000;
const ip = "127.0.0.1";

/** Sends a request, and reads the answer to its end. */
type Ask = () => Promise<unknown>;

/** Returns the longest turn of each request, in milliseconds of CPU time. */
export async function measureManyFiles(): Promise<ReadonlyMap<string, number>> {
  const directory = await Deno.makeTempDir();
  try {
    await fill(`${directory}/data`);
    const [port, httpPort] = [freePort(ip), freePort(ip)];
    const turns = `${directory}/turns`;
    const child = new URL("long_turns_child.ts", import.meta.url).pathname;
    const flags = [...["--ip", ip, "--port", `${port}`, "--http-port", `${httpPort}`], ...[
      "--data",
      `${directory}/data`,
      "--listing",
    ]];
    await using server = new Deno.Command(Deno.execPath(), {
      args: ["run", "--no-check", "-A", child, turns, ...flags],
      stdout: "null",
      stderr: "inherit",
    }).spawn();
    const timeoutMs = 600_000;
    const web = `http://${ip}:${httpPort}`;
    await tryAgain(async () => (await fetch(`${web}/_ring/health`)).bytes());
    const client = await tryAgain(() => RingClient.connect(`${ip}:${port}`, { timeoutMs }));
    const figures = new Map<string, number>();
    for (const [what, ask] of requestsOf(client, web)) {
      await Deno.writeTextFile(turns, "");
      await ask();
      const lengths = (await Deno.readTextFile(turns)).split("\n").map(Number);
      figures.set(`many files, longest turn: ${what}, ms`, Math.max(...lengths));
    }
    client.close();
    server.kill("SIGTERM");
    await server.status;
    return figures;
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

function requestsOf(client: RingClient, web: string): ReadonlyMap<string, Ask> {
  const http = (path: string, init?: RequestInit) => async () => {
    const reply = await fetch(web + path, init);
    await reply.bytes();
    if (!reply.ok) throw new Error(`${path} has the status ${reply.status}`);
  };
  const s3 = { headers: { "x-amz-date": "20261221T000000Z" } };
  return new Map<string, Ask>([
    ["GET of a folder", http("/flat/")],
    ["folder.json", http("/_ring/folder.json?name=folders/")],
    ["files.json?search", http("/_ring/files.json?search=9")],
    ["files.json?words", http("/_ring/files.json?words=txt+9999")],
    ["log.json", http("/_ring/log.json")],
    ["metrics", http("/_ring/metrics")],
    ["PROPFIND", http("/flat/", { method: "PROPFIND", headers: { Depth: "1" } })],
    ["list of S3", http("/folders?list-type=2&delimiter=%2F", s3)],
    ["versions of S3", http("/changing?versions", s3)],
    ["LIST", () => Array.fromAsync(client.list())],
    ["LOG", () => Array.fromAsync(client.log({ limit: 5000 }))],
    ["restore", () => client.plan({ prefix: "", at: Date.now(), partial: true })],
    ["VERIFY", () => client.verify()],
    ["DELETE of a folder", http("/flat/", { method: "DELETE" })],
    ["undo", () => client.plan({ undo: "" })],
    ["GC", () => client.collect()],
  ]);
}

/** Tries until the server answers. */
async function tryAgain<Result>(open: () => Promise<Result>): Promise<Result> {
  for (let tries = 0;; tries++) {
    try {
      return await open();
    } catch (error) {
      if (tries === 100) throw error;
      await delay(200);
    }
  }
}

/** Writes the files into a new store. */
async function fill(directory: string): Promise<void> {
  const store = openDiskStore(directory);
  const begin = Date.now() - 3_600_000;
  let written = 0;
  const write = (name: string, text: string): RecordWrite => {
    const time = begin + written++;
    const more = encodeMore({ command: commandId(time), what: "put", by: ip });
    const stamp = `${time.toString(16).padStart(12, "0")}-0000-${store.id}`;
    const sha256 = hash("sha256", text, "hex");
    const record = { name, stamp, sha256, size: text.length, contentType: "text/plain", more };
    return { record, body: new TextEncoder().encode(text) };
  };
  const writes = function* () {
    for (let i = 0; i < flat; i++) yield write(`flat/file ${i}.txt`, `${i}`);
    for (let i = 0; i < folders; i++) {
      yield write(`folders/${i}/file.txt`, "the same");
    }
    for (let version = 0; version < versions; version++) {
      for (let i = 0; i < changing; i++) {
        yield write(`changing/${i}.txt`, `${version}`);
      }
    }
  };
  let batch: RecordWrite[] = [];
  for (const next of writes()) {
    batch.push(next);
    if (batch.length < batchWrites) continue;
    await store.whenWritable();
    store.write(batch);
    batch = [];
  }
  await store.sync();
  store.close();
}
