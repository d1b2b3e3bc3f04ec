/**
 * Downloads many small files with few requests. This is only a shortcut: `receive.ts` gets the rest, and reports
 * errors.
 */
import type { Remote } from "../client/remote.ts";
import { RingError } from "../client/ring_error.ts";
import { inlineBytesMax, packedBytesMax, packedFilesMax } from "../ring/file_record.ts";

/** Fewer files are not worth another connection. */
const filesMin = 64;

/** How many requests are under way, so that a distant server does not cost a round trip for each. */
const requestsAtOnce = 8;

interface ListedContent {
  readonly sha256: string;
  readonly size: number;
}

/** Yields those of the small files that the server can send, each with the content that has its hash. */
export async function* receiveSmall<File extends ListedContent>(
  remote: Remote,
  files: readonly File[],
): AsyncGenerator<{ readonly file: File; readonly bytes: Uint8Array }, void, void> {
  const small = files.filter(({ size }) => size <= inlineBytesMax);
  if (small.length < filesMin) return;
  const client = await remote.connect();
  try {
    // A key may not send BODIES.
    if (client.secret?.user !== undefined) return;
    const requests = groupsOf(small).map((group) => {
      const asked = client.getBodies(group);
      // Avoids an unhandled rejection before its turn.
      asked.catch(() => {});
      return { group, asked };
    });
    const waiting = Array.from({ length: requestsAtOnce }, () => requests.next().value);
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const bodies = await next.asked;
      waiting.push(requests.next().value);
      for (const file of next.group) {
        const bytes = bodies.get(file.sha256);
        if (bytes !== undefined) yield { file, bytes };
      }
    }
  } catch (error) {
    if (!(error instanceof RingError)) throw error;
  } finally {
    client.close();
  }
}

/** Divides files into groups that fit into one answer. */
function* groupsOf<File extends ListedContent>(files: readonly File[]): Generator<readonly File[], undefined, void> {
  let [group, bytes]: [File[], number] = [[], 0];
  for (const file of files) {
    if (group.length === packedFilesMax || bytes + file.size > packedBytesMax) {
      yield group;
      [group, bytes] = [[], 0];
    }
    group.push(file);
    bytes += file.size;
  }
  yield group;
}
