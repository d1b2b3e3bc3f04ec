/** Runs tests of a store in a temporary directory. */
import { setTimeout as delay } from "node:timers/promises";
import type { DiskStore } from "../../lib/storage/disk/disk_store.ts";
import { openDiskStore } from "../../lib/storage/disk/open_disk_store.ts";
import { StoreOpenError } from "../../lib/storage/store.ts";
import type { VersionOptions } from "../../lib/storage/versions/version_rules.ts";
import { needs } from "../support/permission.ts";
import { withEvenClock } from "./sample.ts";

/** Defines a test that gets an empty directory. The directory is removed after the test. */
export function testInDirectory(
  name: string,
  body: (directory: string) => void | Promise<void>,
  { ignore = false }: { ignore?: boolean } = {},
): void {
  Deno.test({
    name,
    ignore: ignore || needs("read", "write").ignore,
    fn: async () => {
      const directory = Deno.makeTempDirSync();
      try {
        await body(directory);
      } finally {
        Deno.removeSync(directory, { recursive: true });
      }
    },
  });
}

/** Opens the store in a directory, runs `body` with it, and closes it. */
export async function visit<Result>(
  directory: string,
  body: (store: DiskStore) => Result | Promise<Result>,
  versions: VersionOptions = {},
): Promise<Result> {
  const store = await openSoon(directory, versions);
  try {
    return await body(store);
  } finally {
    store.close();
  }
}

/**
 * Opens a store that may have been closed just before. Retries while it is locked: a child process that another test is
 * just starting has a copy of the lock for a moment.
 */
async function openSoon(directory: string, versions: VersionOptions): Promise<DiskStore> {
  for (let triesLeft = 100;; triesLeft--) {
    try {
      return openDiskStore(directory, { versions: withEvenClock(versions) });
    } catch (error) {
      const isInUse = error instanceof StoreOpenError && error.message.includes("it is in use");
      if (!isInUse || triesLeft === 0) throw error;
      await delay(1);
    }
  }
}
