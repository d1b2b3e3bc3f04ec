/**
 * Discards what a client still sends after it was refused.
 *
 * Many programs read the reply only after they have sent the whole body: Java, wget and Python do. If the connection
 * were closed earlier, the system would reset it, and the program would report a broken pipe instead of the reply (RFC
 * 9112, section 9.6). nginx calls this a lingering close.
 */
import type { Readable } from "node:stream";

/** The most bytes that are discarded: more than the largest file that is accepted by default. */
const discardedBytesMax = 4 * 1024 ** 3;

/** How long discarding may take, and how long the client may send nothing meanwhile, in milliseconds. */
const discardMsMax = 300_000;
export const discardSilenceMs = 5000;

/** Reads and discards `source`. Calls `onEnd` once, when it ends or a limit is reached. */
export function discard(
  source: Readable,
  onEnd: () => void,
  { bytesMax = discardedBytesMax, msMax = discardMsMax, silenceMs = discardSilenceMs } = {},
): void {
  if (source.destroyed) return onEnd();
  const begunAt = performance.now();
  let bytes = 0;
  const silence = setTimeout(end, silenceMs);
  const endings = ["end", "close", "error", "aborted"];
  function end(): void {
    clearTimeout(silence);
    source.off("data", count);
    for (const event of endings) source.off(event, end);
    onEnd();
  }
  function count(chunk: Uint8Array): void {
    bytes += chunk.length;
    if (bytes > bytesMax || performance.now() - begunAt > msMax) end();
    else silence.refresh();
  }
  for (const event of endings) source.on(event, end);
  source.on("data", count);
}
