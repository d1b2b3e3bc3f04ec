/** A crash at any write of the compaction loses no version, and leaves no file behind. */
import { assert, assertEquals } from "@std/assert";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { replaceMethod } from "../../server/double.ts";
import { testInDirectory, visit } from "../in_directory.ts";
import {
  assertReadable,
  bodyFilesIn,
  first,
  formatIn,
  hashesIn,
  put,
  remove,
  second,
  third,
} from "./large_versions.ts";

/**
 * Copies a data directory before each write to it, as a crash would leave it. Copies that would differ only in an
 * unfinished file are made once. Also checks the order of the syncs, which decides what a power failure leaves.
 */
class Crashes implements Disposable {
  readonly copies: string[] = [];
  readonly #data: string;
  readonly #replaced = new DisposableStack();
  /** The files and folders with changes that a power failure would lose. */
  readonly #unsynced = new Set<string>();
  #lastState = "";

  constructor(data: string) {
    this.#data = data;
    const paths = new WeakMap<Deno.FsFile, string>();
    const named = (file: Deno.FsFile, path: string | URL) => (paths.set(file, `${path}`), file);
    const { prototype } = Deno.FsFile;
    const noteWrite = (file: Deno.FsFile) => (this.copy(), this.#unsynced.add(paths.get(file) ?? ""));
    const noteSync = (file: Deno.FsFile) => this.#unsynced.delete(paths.get(file) ?? "");
    [
      replaceMethod(Deno, "openSync", (open) => (path, how) => named(open(path, how), path)),
      replaceMethod(Deno, "open", (open) => async (path, how) => named(await open(path, how), path)),
      replaceMethod(prototype, "write", (write) =>
        function (this: Deno.FsFile, bytes) {
          return noteWrite(this), write.call(this, bytes);
        }),
      replaceMethod(prototype, "sync", (sync) =>
        function (this: Deno.FsFile) {
          return sync.call(this).then(() => void noteSync(this));
        }),
      replaceMethod(prototype, "syncSync", (sync) =>
        function (this: Deno.FsFile) {
          return sync.call(this), void noteSync(this);
        }),
      replaceMethod(Deno, "renameSync", (rename) => (from, to) => {
        assert(!this.#unsynced.has(`${from}`), `${to} gets its name before its bytes are durable`);
        this.copy();
        rename(from, to);
        this.#unsynced.add(dirname(`${to}`));
      }),
      replaceMethod(Deno, "removeSync", (remove) => (path, how) => {
        const isBody = /\/[0-9a-f]{64}$/.test(`${path}`);
        const renamed = [...this.#unsynced].filter((one) => /bodies\/\w+$/.test(one));
        assert(!isBody || renamed.length === 0, `${path} is removed before ${renamed} is synced`);
        this.copy();
        remove(path, how);
      }),
    ].forEach((replaced) => this.#replaced.use(replaced));
  }

  /** Makes a copy, unless it would be the same as the last one. */
  copy(): void {
    const data = this.#data;
    const bodies = bodyFilesIn(data).map((path) => `bodies/${path}`);
    const drafts = [...Deno.readDirSync(`${data}/bodies/tmp`)].map(({ name }) => `bodies/tmp/${name}`);
    const state = [
      ...bodies.map((path) => `${path} ${Deno.statSync(`${data}/${path}`).ino}`),
      Deno.statSync(`${data}/ring.db-wal`).size,
    ].join();
    if (state === this.#lastState) return;
    this.#lastState = state;
    const copy = `${data}-${this.copies.length}`;
    for (const path of [...bodies, ...drafts, "reserve", "reserve.spare"]) {
      Deno.mkdirSync(dirname(`${copy}/${path}`), { recursive: true });
      Deno.linkSync(`${data}/${path}`, `${copy}/${path}`);
    }
    for (const name of ["ring.db", "ring.db-wal"]) {
      Deno.copyFileSync(`${data}/${name}`, `${copy}/${name}`);
    }
    this.copies.push(copy);
  }

  [Symbol.dispose](): void {
    this.#replaced.dispose();
  }
}

testInDirectory("a crash at each write of the compaction loses nothing", async (directory) => {
  const data = `${directory}/data`;
  const copies = await visit(data, async (store) => {
    await put(store, "b", first, third);
    await put(store, "a", first, second, third);
    using crashes = new Crashes(data);
    const acts = [
      // Whole bodies become deltas.
      () => {},
      // A base is purged, so that a delta gets another one.
      () => remove(store, "a", { purges: true }),
      // A delta is restored, and becomes the base of its old base.
      () => put(store, "b", first),
    ];
    for (const act of acts) {
      await act();
      await store.compaction.finish();
    }
    crashes.copy();
    return crashes.copies;
  });
  assert(copies.length >= 12, `${copies.length} copies`);
  for (const copy of copies) {
    const hasOnlyDelta = bodyFilesIn(copy).some((path) => {
      const sha256 = path.slice(-64);
      return !existsSync(`${copy}/bodies/${sha256.slice(0, 2)}/${sha256}`);
    });
    if (hasOnlyDelta) assertEquals(formatIn(copy), 8, copy);
    await visit(copy, async (store) => {
      assert(hashesIn(store).size >= 2);
      await assertReadable(store);
      await store.compaction.finish();
      await assertReadable(store);
      const files = bodyFilesIn(copy).map((path) => path.slice(-64));
      assertEquals(files.sort(), [...hashesIn(store)].sort(), copy);
    });
  }
});
