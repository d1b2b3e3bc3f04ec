/** Stores whose write-ahead log has become long. Their clocks have to stand still, so that every disk seems quick. */
import { assert } from "@std/assert";
import { Buffer } from "node:buffer";
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import { reserveBytes } from "../../../lib/storage/space/disk_space.ts";
import type { Store } from "../../../lib/storage/store.ts";
import { inline } from "../sample.ts";

function bodyOf(index: number): Uint8Array {
  return new Uint8Array(new Uint32Array(inlineBytesMax / 4).fill(index).buffer);
}

/** Durably adds half a MiB in files whose names are numbers. */
export async function addFiles(store: Store): Promise<void> {
  const { files } = store.summary();
  store.write(Array.from({ length: 8 }, (_, index) => inline(`${files + index}`, { body: bodyOf(files + index) })));
  await store.sync();
  await store.whenWritable();
}

/** Adds files until the usual reserve is far too small for those that only the log has. Returns their number. */
export async function fillLongLog(store: Store, directory: string): Promise<number> {
  while (store.summary().bytes - Deno.statSync(`${directory}/ring.db`).size < 1.5 * reserveBytes) {
    assert(store.summary().files < 1500, "the log stays short");
    await addFiles(store);
  }
  return store.summary().files;
}

/** Copies the files of an open store. */
export function copyAsAfterCrash(directory: string, copy: string): void {
  Deno.mkdirSync(copy);
  for (const { name, isFile } of Deno.readDirSync(directory)) {
    if (isFile) Deno.copyFileSync(`${directory}/${name}`, `${copy}/${name}`);
  }
}

export function assertHasAll(store: Store, count: number): void {
  for (let index = 0; index < count; index++) {
    const bytes = store.openBody(store.look(`${index}`)?.sha256 ?? "")?.bytes;
    assert(bytes !== undefined && Buffer.compare(bytes, bodyOf(index)) === 0, `the file ${index} is lost`);
  }
}
