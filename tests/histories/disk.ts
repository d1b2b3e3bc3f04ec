/**
 * Lets a player use its files without other threads. The files are in memory, so the way to another thread and back
 * takes longer than the work. And on a busy machine that thread could stand still while the clock (`clock.ts`) goes on.
 *
 * Importing this file replaces functions of `Deno` for good.
 */
import { existsSync, statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { setImmediate as nextTurn } from "node:timers/promises";
import { enlargeDisk } from "../support/large_disk.ts";

/** The free bytes that the histories need in memory. Docker gives /dev/shm only 64 MB. */
const memoryBytesMin = 500e6;

const memory = existsSync("/dev/shm") ? statfsSync("/dev/shm") : { bavail: 0, bsize: 0 };

/** The folder for the files of all histories. */
export const historiesFolder = memory.bavail * memory.bsize >= memoryBytesMin ? "/dev/shm" : tmpdir();

if (historiesFolder !== "/dev/shm") enlargeDisk(historiesFolder);

/** Replaces asynchronous methods by their synchronous twins. Each still returns in a later turn of the event loop. */
function useTwins(owner: object, names: readonly string[]): void {
  for (const name of names) {
    const twin: (...args: unknown[]) => unknown = Reflect.get(owner, `${name}Sync`);
    Reflect.set(owner, name, async function (this: unknown, ...args: unknown[]) {
      try {
        return twin.apply(this, args);
      } finally {
        await nextTurn();
      }
    });
  }
}

useTwins(Deno.FsFile.prototype, ["read", "write", "seek", "stat", "sync", "syncData", "truncate"]);
useTwins(Deno, [...["open", "stat", "lstat", "realPath", "readFile", "readTextFile"], ...[
  "mkdir",
  "rename",
  "copyFile",
  "remove",
  "chmod",
  "utime",
]]);
