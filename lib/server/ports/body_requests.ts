/**
 * Answers the requests for bodies by their hashes: the FETCH of another server, and the BODIES of a client. That has
 * many small files in one message, which takes a fraction of the time of their GETs.
 */
import { Buffer } from "node:buffer";
import { packedBytesMax } from "../../ring/file_record.ts";
import { forEachInTurns } from "../../runtime/turn.ts";
import type { Activity } from "../../status/traffic/activity.ts";
import { BytesReader, takeSmall } from "../../storage/body.ts";
import type { BodyReader, Store } from "../../storage/store.ts";
import { isTooManyOpenFiles } from "../../storage/system/disk_error.ts";
import type { Driver } from "../driver/driver.ts";
import type { QueuedAnswer } from "./answer_queue.ts";

/** Reads the bodies with these hashes. Leaves out those that are missing, damaged or large, or do not fit. */
export async function readSmallBodies(driver: Pick<Driver, "read">, hashes: readonly string[]): Promise<QueuedAnswer> {
  const [found, missing]: [Uint8Array[], string[]] = [[], []];
  let size = 0;
  await forEachInTurns(hashes, (sha256) => {
    const bytes = driver.read((store) => readSmall(store, sha256));
    if (bytes === undefined || size + bytes.length > packedBytesMax) missing.push(sha256);
    else {
      found.push(bytes);
      size += bytes.length;
    }
  });
  return { answer: { type: "BODIES", status: 200, size, missing }, body: new BytesReader(Buffer.concat(found)) };
}

function readSmall(store: Store, sha256: string): Uint8Array | undefined {
  try {
    return takeSmall(store.openBody(sha256));
  } catch (error) {
    if (isTooManyOpenFiles(error)) return undefined;
    throw error;
  }
}

/** A body, or the rest of it for a server that has the beginning. */
export function fetchedReply(
  stored: BodyReader,
  { sha256, offset, activity }: { sha256: string; offset: number | undefined; activity: Activity },
): QueuedAnswer {
  const body = counted(stored, activity);
  const answer = { type: "FETCH", status: 200, sha256 } as const;
  if (offset === undefined || offset > body.size) {
    return { answer: { ...answer, size: body.size }, body };
  }
  return { answer: { ...answer, size: body.size - offset, offset }, body, start: offset };
}

/** Counts the chunks of a large body while they are sent: `ring leave` waits while they move. */
function counted(body: BodyReader, activity: Activity): BodyReader {
  if (body.bytes !== undefined) return body;
  return {
    size: body.size,
    close: () => body.close(),
    async *chunks(range, options) {
      for await (const chunk of body.chunks(range, options)) {
        activity.sentChunks++;
        yield chunk;
      }
    },
  };
}
