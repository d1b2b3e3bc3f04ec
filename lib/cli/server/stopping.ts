/**
 * The stop of a server, as other programs see it: how long it may take, and whether it has begun.
 *
 * A server that has received a signal locks its data folder itself, in addition to `ring.lock`. Unlike a file, that
 * lock needs no space on the disk, and ends with the process.
 */
import { ignoring } from "../../runtime/errors.ts";
import { logger } from "../../runtime/log.ts";
import { isInUse } from "../../storage/system/data_directory.ts";

/**
 * How long a stop may take, in milliseconds. Downloads have 30 s, and the other steps of `lib/server/server.ts` have
 * 18 s together. The rest is for a slow machine.
 */
export const stopMsMax = 60_000;

const log = logger("server");

/** Shows other processes that the server of a data folder is stopping, until the result is disposed of. */
export function markStopping(folder: string): Disposable | undefined {
  const report = (error: unknown) => log.debug(() => `Cannot mark ${folder} as stopping: ${String(error)}`);
  try {
    const file = Deno.openSync(folder);
    // `isStopping` may have the lock for a moment.
    if (!file.tryLockSync(true)) file.lock(true).catch(report);
    return file;
  } catch (error) {
    report(error);
    return undefined;
  }
}

/** Whether the server of a data folder is stopping. False if the folder cannot be locked. */
export function isStopping(folder: string): boolean {
  return ignoring([Error], () => {
    using file = Deno.openSync(folder);
    // A script may lock the folder, too, as with flock(1).
    return !file.tryLockSync(false) && isInUse(folder);
  }) ?? false;
}
