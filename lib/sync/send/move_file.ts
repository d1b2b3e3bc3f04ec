/**
 * Moves one file without a list, as into a bucket: copies it, and then deletes it at its old path if it has not
 * changed. So the file always exists in at least one place, and a second try continues.
 */
import { createHash } from "node:crypto";
import type { RingClient } from "../../client/client.ts";
import type { Remote } from "../../client/remote.ts";
import { isNotFound, RingError } from "../../client/ring_error.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { nameError, quoteText } from "../../protocol/records/name.ts";
import type { FileAnswer } from "../../protocol/requests.ts";
import { type FileRecord, inlineBytesMax } from "../../ring/file_record.ts";
import type { Stamp } from "../../ring/stamp.ts";
import { bytesOf, findRecord } from "../ring_files.ts";

/** How often a file is copied again because somebody else has changed it in the meantime. */
const triesMax = 5;

/** A file to move alone, and its new name. */
interface SingleMove {
  readonly remote: Remote;
  readonly client: RingClient;
  readonly record: FileRecord;
  readonly name: string;
}

/**
 * Moves a file.
 *
 * @throws {RingError} `conflict` if there is another file at the new path.
 */
export async function moveFile(move: SingleMove): Promise<Pick<FileAnswer, "copies" | "stamp">> {
  const { client, record, name } = move;
  const error = nameError(name);
  if (error !== undefined) throw new RingError("failed", error);
  let newest: FileRecord | undefined = record;
  for (let tries = 0; tries < triesMax && newest !== undefined; tries++) {
    const copy = await copyFile({ ...move, record: newest });
    try {
      return await client.delete(newest.name, { replaces: newest.stamp });
    } catch (error) {
      if (isNotFound(error)) return {};
      if (!(error instanceof RingError && error.kind === "conflict")) throw error;
      // Somebody else has changed it since it was read, so the copy is outdated. Or the server refuses to delete it.
      const copied: Stamp = newest.stamp;
      newest = await findRecord(client, record.name);
      if (newest !== undefined) await client.delete(name, { replaces: copy });
      if (newest?.stamp === copied) throw error;
    }
  }
  if (newest === undefined) return {};
  throw new RingError("conflict", "others keep changing it; try again later");
}

/** Copies a file, unless an earlier run has. Returns the stamp of the copy. */
async function copyFile({ remote, client, record, name }: SingleMove): Promise<Stamp> {
  const lost = new Set<string>();
  const there = await findRecord(client, name, { lost });
  if (there !== undefined) {
    const taken = `there is already a file ${quoteText(name)}`;
    if (lost.has(there.sha256)) {
      const advice = "start the server that is off, or use another name";
      throw new RingError("conflict", `${taken}, which no live server has: ${advice}`);
    }
    if (await isSame(client, record, there)) return there.stamp;
    throw new RingError("conflict", `${taken} with different content: delete it first, or use another name`);
  }
  const { size, contentType, modified } = record;
  const { body } = await client.get(record.name);
  const options = { size, contentType, replaces: "", source: record.name, ...(modified !== undefined && { modified }) };
  // A large file is sent over another connection while it is received.
  const { stamp } = size > inlineBytesMax
    ? await client.keepDownloadDuring(remote.ask((writer) => writer.put(name, { ...options, body }))).catch((error) => {
      // The next request would wait for the rest of the body.
      client.close();
      throw error;
    })
    : await client.put(name, { ...options, body: await bytesOf(body) });
  if (stamp !== undefined) return stamp;
  throw new RingError("failed", `The server did not confirm that it has stored ${quoteText(name)}; try again`);
}

async function isSame(client: RingClient, one: FileRecord, other: FileRecord): Promise<boolean> {
  return one.size === other.size && await hashOf(client, one) === await hashOf(client, other);
}

/** The SHA-256 of a file. For a file in a bucket, no list has it: it is computed from the content. */
async function hashOf(client: RingClient, record: FileRecord): Promise<string> {
  if (!factOf(record, "mounted")) return record.sha256;
  const hash = createHash("sha256");
  const { body } = await client.get(record.name);
  for await (const chunk of body) hash.update(chunk);
  return hash.digest("hex");
}
