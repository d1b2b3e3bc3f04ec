import { assertEquals } from "@std/assert";
import { KnownHashes } from "../../../lib/sync/folder/known_hashes.ts";
import { needs } from "../../support/permission.ts";

const permissions = needs("read", "write");

/** Syncs of folders, which share one cache. */
class Scene implements Disposable {
  readonly root = Deno.makeTempDirSync({ prefix: "ring-known-" });
  readonly hashes = `${this.root}/cache/ring/known-hashes`;
  /** The time of the last write, by the clock of the file system. */
  #writtenAt = 0;

  /** Writes a file, always with the same date. Returns what the system knows of it. */
  write(name: string, text = "a"): Deno.FileInfo {
    Deno.writeTextFileSync(`${this.root}/${name}`, text);
    Deno.utimeSync(`${this.root}/${name}`, 1, 1);
    const info = Deno.statSync(`${this.root}/${name}`);
    this.#writtenAt = Number(info.ctime);
    return info;
  }

  /** A sync that runs some time after the last write, and notes `sha256` for new files. Returns the known hashes. */
  sync(
    files: readonly Deno.FileInfo[],
    { folder = "site", sha256 = "1", laterMs = 60_000, cache = `${this.root}/cache` } = {},
  ): readonly (string | undefined)[] {
    const known = new KnownHashes(folder, { cache, now: () => this.#writtenAt + laterMs });
    const found = files.map((file) => known.hashOf(file));
    for (const [index, file] of files.entries()) if (!found[index]) known.noteHash(file, sha256);
    known.save();
    return found;
  }

  /** A sync that wants a hash of the large file `film`. Returns the known one, or else `found`. */
  async syncLarge(found: string, { kind = "sha256", laterMs = 60_000, readMs = 0 } = {}): Promise<string> {
    const known = new KnownHashes("site", { cache: `${this.root}/cache`, now: () => this.#writtenAt + laterMs });
    const read = () => {
      laterMs += readMs;
      return Promise.resolve(found);
    };
    const hash = await known.hashOfLarge(`${this.root}/film`, { kind, read });
    known.save();
    return hash;
  }

  get cacheFiles(): readonly string[] {
    return [...Deno.readDirSync(this.hashes)].map(({ name }) => `${this.hashes}/${name}`);
  }

  [Symbol.dispose](): void {
    Deno.removeSync(this.root, { recursive: true });
  }
}

Deno.test("KnownHashes: a hash is known until its file changes", permissions, () => {
  using scene = new Scene();
  const file = scene.write("a");
  // The file may still change in the same second.
  scene.sync([file], { laterMs: 0 });
  assertEquals(scene.sync([file], { sha256: "2" }), [undefined]);
  assertEquals(scene.sync([file]), ["2"]);
  let changed = file;
  while (Number(changed.ctime) === Number(file.ctime)) changed = scene.write("a", "b");
  assertEquals(scene.sync([changed]), [undefined]);
});

Deno.test("KnownHashes: the cache of a folder has only the files that it has now", permissions, () => {
  using scene = new Scene();
  const [a, b, c] = [scene.write("a"), scene.write("b"), scene.write("c")];
  scene.sync([a, b]);
  assertEquals(scene.sync([b, c], { sha256: "2" }), ["1", undefined]);
  assertEquals(scene.sync([a, b, c]), [undefined, "1", "2"]);
  assertEquals(scene.cacheFiles.map((path) => Deno.statSync(path).mode), [0o100600]);
});

Deno.test("KnownHashes: the 32 newest folders are remembered", permissions, () => {
  using scene = new Scene();
  const file = scene.write("a");
  scene.sync([file]);
  for (const path of scene.cacheFiles) Deno.utimeSync(path, 1, 1);
  for (let index = 0; index < 32; index++) scene.sync([file], { folder: `${index}` });
  assertEquals(scene.cacheFiles.length, 32);
  assertEquals([scene.sync([file], { folder: "0" }), scene.sync([file])], [["1"], [undefined]]);
});

Deno.test("KnownHashes: a cache that is cut off, or cannot be written, only costs time", permissions, () => {
  using scene = new Scene();
  const file = scene.write("a");
  scene.sync([file], { sha256: "123" });
  for (const path of scene.cacheFiles) Deno.truncateSync(path, Deno.statSync(path).size - 2);
  assertEquals(scene.sync([file]), [undefined]);
  for (const cache of ["/dev/null", `${scene.root}/a`, ""]) {
    scene.sync([file], { cache });
    assertEquals(scene.sync([file], { cache }), [undefined], cache);
  }
});

Deno.test(
  "KnownHashes: a large file is read once, until it changes with the same size and date",
  permissions,
  async () => {
    using scene = new Scene();
    const file = scene.write("film");
    assertEquals([await scene.syncLarge("1"), await scene.syncLarge("2")], ["1", "1"]);
    // That hash does not tell that the file has no secrets.
    assertEquals(scene.sync([file], { laterMs: -60_000 }), [undefined]);
    while (Number(scene.write("film", "b").ctime) === Number(file.ctime)) continue;
    assertEquals(await scene.syncLarge("3"), "3");
    assertEquals(await scene.syncLarge("4", { kind: "bucket" }), "4");
  },
);

Deno.test(
  "KnownHashes: a large file that was just written is read again, however long that takes",
  permissions,
  async () => {
    using scene = new Scene();
    scene.write("film");
    await scene.syncLarge("1", { laterMs: -60_000, readMs: 120_000 });
    assertEquals(await scene.syncLarge("2"), "2");
  },
);
