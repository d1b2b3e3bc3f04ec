/**
 * Checks at the end of a run: the ring settles, all servers hold the same files, and no process has grown
 * too much.
 */
import { createHash } from "node:crypto";
import { RingClient } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import type { FileRecord } from "../../../lib/ring/file_record.ts";
import type { History } from "./history.ts";
import type { Observer } from "./observer.ts";
import type { ServerProcess } from "./server_process.ts";
import { excessOf } from "./usage.ts";

/** How long the ring has to settle, in milliseconds. */
export const settleMsMax = 60_000;

/** How long each request of these checks may take, in milliseconds. */
const timeoutMs = 10_000;

export interface FinalScene {
  readonly servers: readonly ServerProcess[];
  readonly observer: Observer;
  readonly history: History;
  /** Called with a message for each broken guarantee. */
  readonly onViolation: (text: string) => void;
}

/** Servers, and the history of the clients' operations on their files. */
export interface FilesScene extends Pick<FinalScene, "history" | "onViolation"> {
  readonly servers: readonly Asked[];
}

/** A server whose files are read. */
type Asked = Pick<ServerProcess, "name" | "address"> & Partial<Pick<ServerProcess, "access">>;

/**
 * Waits until all servers have the same list of members and the same files. If that takes too long, reports the
 * differences.
 */
export async function checkSettled(
  { observer, onViolation }: Pick<FinalScene, "observer" | "onViolation">,
): Promise<number | undefined> {
  const since = performance.now();
  const took = await observer.waitUntil(() => observer.isSettled(since), { withinMs: settleMsMax });
  if (took === undefined) {
    onViolation(`The ring has not settled in ${settleMsMax / 1000} s: ${observer.describe()}`);
  }
  return took;
}

/** Reads every file from every server. All servers must have the same files, and these must match the history. */
export async function checkFiles({ servers, history, onViolation }: FilesScene): Promise<void> {
  const lists = await Promise.all(servers.map((server) => readAll(server, onViolation)));
  for (const name of history.names) {
    const records = lists.map((list) => list.get(name));
    for (const reason of compareRecords(name, { servers, records })) onViolation(reason);
    for (const final of new Map(records.map((record) => [record?.stamp, record])).values()) {
      const reason = history.judge(name, final);
      if (reason !== undefined) onViolation(reason);
    }
  }
  const unknown = lists.flatMap((list) => [...list.keys()]).find((name) => !history.has(name));
  if (unknown !== undefined) onViolation(`There is a file "${unknown}" that nobody put`);
}

/** Describes how the first deviating server differs from server 1. */
function compareRecords(
  name: string,
  { servers, records }: { readonly servers: readonly Asked[]; readonly records: readonly (FileRecord | undefined)[] },
): readonly string[] {
  const [first] = records;
  const odd = records.findIndex((record) => JSON.stringify(record) !== JSON.stringify(first));
  if (odd === -1) return [];
  const describe = (at: number) => `${JSON.stringify(records[at]) ?? "absent"} at ${servers[at]?.name}`;
  return [`"${name}" is ${describe(0)} and ${describe(odd)}`];
}

/** Reads the list of a server, and every file in it completely. */
async function readAll(server: Asked, onViolation: (text: string) => void): Promise<ReadonlyMap<string, FileRecord>> {
  const records = new Map<string, FileRecord>();
  try {
    const client = await RingClient.connect(server.address, { timeoutMs, ...server.access });
    try {
      for await (const record of client.list()) records.set(record.name, record);
      for (const record of records.values()) {
        if (await isGiven(client, record)) continue;
        onViolation(`${server.name} lists "${record.name}" as it is not`);
      }
    } finally {
      client.close();
    }
  } catch (error) {
    if (!(error instanceof RingError)) throw error;
    onViolation(`${server.name} does not give all its files: ${error.message}`);
  }
  return records;
}

/** Whether a GET returns the version and the bytes that the list names. */
async function isGiven(client: RingClient, { name, stamp, size, sha256 }: FileRecord): Promise<boolean> {
  const { answer, body } = await client.get(name);
  const hash = createHash("sha256");
  let bytes = 0;
  for await (const chunk of body) {
    hash.update(chunk);
    bytes += chunk.length;
  }
  return answer.stamp === stamp && bytes === size && hash.digest("hex") === sha256;
}

/** Reports processes whose memory or open files have grown too much since their warm-up. */
export function checkUsage({ observer, onViolation }: Pick<FinalScene, "observer" | "onViolation">): void {
  for (const growth of observer.growths) {
    const excess = excessOf(growth);
    if (excess !== undefined) onViolation(`${growth.server.name} ${excess}`);
  }
}

/** Checks that every server stops after SIGTERM, and that no log contains internal errors. */
export async function checkProcesses(
  { servers, onViolation }: Pick<FinalScene, "servers" | "onViolation">,
): Promise<void> {
  await Promise.all(servers.map((server) => server.terminate()));
  for (const server of servers) {
    for (const trace of await server.findTraces()) {
      onViolation(`${server.name} logged ${JSON.stringify(trace.trim())}`);
    }
  }
}
