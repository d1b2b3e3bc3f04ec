/**
 * Writes in batches over several connections. Each connection sends a batch at once, waits until all its writes are
 * acknowledged, and sends the next one.
 */
import { writeAll } from "../../../lib/runtime/write_all.ts";

/** The maximum size of one read, in bytes. */
const readBytesMax = 64 * 1024;

/** A connection that writes batches, in any protocol. */
export interface BatchWriter {
  /** Writes `count` values under names of its own choice, and waits until all are acknowledged. */
  write(count: number): Promise<void>;
  close(): void;
}

export interface BatchLoad {
  readonly connections: number;
  readonly batch: number;
  readonly seconds: number;
}

/** Writes batches for some time, and returns the number of acknowledged writes per second. */
export async function runBatches(
  connect: () => Promise<BatchWriter>,
  { connections, batch, seconds }: BatchLoad,
): Promise<number> {
  const writers = await Promise.all(Array.from({ length: connections }, connect));
  const start = performance.now();
  const end = start + 1000 * seconds;
  let written = 0;
  await Promise.all(writers.map(async (writer) => {
    while (performance.now() < end) {
      await writer.write(batch);
      written += batch;
    }
  }));
  const rate = 1000 * written / (performance.now() - start);
  for (const writer of writers) writer.close();
  return rate;
}

/** Writes all bytes, and at the same time reads until `isEnough` returns true for the received bytes. */
export async function exchange(
  conn: Deno.Conn,
  bytes: Uint8Array,
  isEnough: (chunk: Uint8Array) => boolean,
): Promise<void> {
  await Promise.all([writeAll(conn, bytes), readUntil(conn, isEnough)]);
}

async function readUntil(conn: Deno.Conn, isEnough: (chunk: Uint8Array) => boolean): Promise<void> {
  const buffer = new Uint8Array(readBytesMax);
  while (true) {
    const count = await conn.read(buffer);
    if (count === null) throw new Error("A server has ended the connection");
    if (isEnough(buffer.subarray(0, count))) return;
  }
}
