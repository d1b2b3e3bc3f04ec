/** Versions of a large file, for the tests of deltas. */
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { openSqlite } from "../../../lib/runtime/system/sqlite.ts";
import { chunkedBytesMin } from "../../../lib/protocol/chunks.ts";
import { purgedFolder } from "../../../lib/ring/file_record.ts";
import { isSha256 } from "../../../lib/storage/body.ts";
import type { DiskStore } from "../../../lib/storage/disk/disk_store.ts";
import { sampleBytes } from "../../e2e/sample.ts";
import { inline, readAll, recordOf, sha256Of, stampAt, upload } from "../sample.ts";

/** The same bytes with one more at `at`. */
export function withInsertion(body: Uint8Array, at: number): Uint8Array {
  return Buffer.concat([body.subarray(0, at), Buffer.of(1), body.subarray(at)]);
}

export const first: Uint8Array = sampleBytes(chunkedBytesMin);
export const second = withInsertion(first, 0);
export const third = withInsertion(second, 3_000_000);

/** A large body that has nothing in common with any other. */
export function unrelated(): Uint8Array {
  return randomBytes(chunkedBytesMin);
}

let lastStamp = Date.now();

/** A stamp for a new write, whose versions are young enough to be kept. */
export function nextStamp(): number {
  return ++lastStamp;
}

/** Stores files of a name, one after the other. Uploads only the bodies that the store lacks, as a restore does. */
export async function put(store: DiskStore, name: string, ...bodies: Uint8Array[]): Promise<void> {
  for (const body of bodies) {
    const record = recordOf(name, { stamp: nextStamp(), body });
    if (!store.hasBody(record.sha256)) await upload(store, body);
    assertEquals(store.write([{ record }])[0]?.outcome, "stored");
  }
  await store.sync();
}

/** Deletes a file; with `purges`, together with its versions. */
export async function remove(store: DiskStore, name: string, { purges = false } = {}) {
  const record = { name, stamp: stampAt(nextStamp()), sha256: "", size: 0, contentType: "" };
  const mark = inline(purgedFolder + name, { stamp: nextStamp(), body: new Uint8Array(0) });
  store.write([{ record: { ...record, deleted: true } }, ...purges ? [mark] : []]);
  await store.sync();
}

/** The hashes of the large files and versions of a store. */
export function hashesIn(store: DiskStore): ReadonlySet<string> {
  const all = [...store.scan({ limit: 999, tombstones: false }), ...store.versions({ limit: 999 })];
  return new Set(all.filter(({ size }) => size > 0).map(({ sha256 }) => sha256));
}

/** Checks the bytes of all files and versions. */
export async function assertReadable(store: DiskStore): Promise<void> {
  for (const sha256 of hashesIn(store)) {
    assertEquals(sha256Of(await readAll(store.openBody(sha256))), sha256);
  }
}

/** The paths of the files below `bodies/`, from there on. */
export function bodyFilesIn(directory: string): string[] {
  const namesIn = (path: string) => [...Deno.readDirSync(path)].map(({ name }) => name);
  return namesIn(`${directory}/bodies`).flatMap((folder) =>
    namesIn(`${directory}/bodies/${folder}`).filter(isSha256).map((name) => `${folder}/${name}`)
  ).sort();
}

/** The path of a whole body, below `bodies/`. */
export function whole(body: Uint8Array): string {
  return `${sha256Of(body).slice(0, 2)}/${sha256Of(body)}`;
}

/** The path of a delta, below `bodies/`. */
export function delta(body: Uint8Array): string {
  return `differences/${sha256Of(body)}`;
}

/** The format of a store that is not open. */
export function formatIn(directory: string): unknown {
  using database = openSqlite(`${directory}/ring.db`);
  return database.prepare("PRAGMA user_version").get()?.user_version;
}
