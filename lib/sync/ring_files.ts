/** Reads single files of the ring. */
import { Buffer } from "node:buffer";
import type { RingClient } from "../client/client.ts";
import type { FileRecord } from "../ring/file_record.ts";

/** The record of the file with exactly this name. */
export async function findRecord(
  client: RingClient,
  name: string,
): Promise<FileRecord | undefined> {
  for await (const record of client.list(name)) {
    return record.name === name ? record : undefined;
  }
  return undefined;
}

/** Downloads a small file into memory. */
export async function readFile(client: RingClient, name: string): Promise<Buffer> {
  const { body } = await client.get(name);
  return Buffer.concat(await Array.fromAsync(body, (chunk) => Buffer.from(chunk)));
}
