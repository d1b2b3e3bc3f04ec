/**
 * The messages of a client, for `-vv`. The client cannot import `log.ts`: LogTape adds a property to `globalThis`
 * when it is loaded, and the library leaves the global objects of other people's programs alone.
 */

let write: ((message: () => string) => void) | undefined;

/** Logs a message, if `log.ts` is configured to. */
export function logClient(message: () => string): void {
  write?.(message);
}

/** Sends all further messages to this function, or nowhere. */
export function sendClientLog(to: typeof write): void {
  write = to;
}
