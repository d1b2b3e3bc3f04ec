/** The answer to a FETCH of another server. */
import type { Activity } from "../../status/traffic/activity.ts";
import type { BodyReader } from "../../storage/store.ts";
import type { QueuedAnswer } from "./answer_queue.ts";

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
