/** Lets a request wait for a few seconds while the server catches up, so that most clients need no retry. */
import { setTimeout as delay } from "node:timers/promises";

/** How long a request waits, and how often it checks whether it can be answered, in milliseconds. */
export const readyWaitMs = 5000;
export const readyLookMs = 20;

/** The answer if no server that has every file can be reached. */
export const incomplete = {
  type: "ERROR",
  status: 503,
  error: "This server may lack files, and cannot reach one that has them all; use another server, or try again",
} as const;

/** Waits for a while until this server is ready. Returns whether it is. */
export async function waitUntil(isReady: () => boolean): Promise<boolean> {
  const end = performance.now() + readyWaitMs;
  while (!isReady()) {
    if (performance.now() >= end) return false;
    await delay(readyLookMs);
  }
  return true;
}
