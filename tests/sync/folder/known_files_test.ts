import { assertEquals, assertMatch } from "@std/assert";
import { KnownFiles } from "../../../lib/sync/folder/known_files.ts";
import { needs } from "../../permission.ts";

/** A file of two gigabytes would be slow: instead, this counts how often the file is hashed. */
class Scene implements Disposable {
  readonly folder = Deno.makeTempDirSync({ prefix: "ring-known-" });
  readonly path = `${this.folder}/film.mp4`;
  readonly cache = `${this.folder}/cache`;
  hashes = 0;

  /** Writes the file as Nix does: always with the same date. */
  write(text: string): void {
    Deno.writeTextFileSync(this.path, text);
    Deno.utimeSync(this.path, 1, 1);
  }

  /** A command that runs some time after the last write. Returns whether the file has this text. */
  hasText(text: string, { cache = this.cache, laterMs = 60_000 } = {}): Promise<boolean> {
    const known = new KnownFiles(cache, { now: () => Date.now() + laterMs });
    return known.hasHash(this.path, text, () => {
      this.hashes++;
      return Deno.readTextFile(this.path);
    });
  }

  [Symbol.dispose](): void {
    Deno.removeSync(this.folder, { recursive: true });
  }
}

function testScene(name: string, test: (scene: Scene) => Promise<void>): void {
  Deno.test({
    name: `KnownFiles: ${name}`,
    ...needs("read", "write"),
    async fn() {
      using scene = new Scene();
      await test(scene);
    },
  });
}

testScene("a file that has not changed is hashed once, by all commands together", async (scene) => {
  scene.write("a");
  assertEquals([await scene.hasText("a"), await scene.hasText("a")], [true, true]);
  assertEquals(scene.hashes, 1);
  assertEquals(Deno.statSync(`${scene.cache}/ring`).mode, 0o40700);
  assertEquals(Deno.statSync(`${scene.cache}/ring/known-files`).mode, 0o100600);
});

testScene("a change is found although size and date are the same", async (scene) => {
  scene.write("a");
  assertEquals(await scene.hasText("a"), true);
  const { ctime } = Deno.statSync(scene.path);
  do scene.write("b"); while (Deno.statSync(scene.path).ctime?.getTime() === ctime?.getTime());
  assertEquals([await scene.hasText("a"), await scene.hasText("b")], [false, true]);
});

testScene("a file that was just written is hashed again, as it may still change", async (scene) => {
  scene.write("a");
  assertEquals(await scene.hasText("a", { laterMs: 0 }), true);
  assertEquals(await scene.hasText("a", { laterMs: 0 }), true);
  assertEquals(scene.hashes, 2);
});

testScene("a damaged cache, or one that cannot be written, only costs time", async (scene) => {
  scene.write("a");
  await scene.hasText("a");
  const path = `${scene.cache}/ring/known-files`;
  const text = Deno.readTextFileSync(path);
  assertMatch(text, /^(\d+ ){5}a\n$/);
  Deno.writeTextFileSync(path, text.slice(0, -2));
  assertEquals([await scene.hasText("a"), scene.hashes], [true, 2]);
  for (const cache of ["/dev/null", scene.path, ""]) {
    assertEquals(await scene.hasText("a", { cache }), true, cache);
  }
  assertEquals(scene.hashes, 5);
});

testScene("a cache that has grown too large loses its older half", async (scene) => {
  scene.write("a");
  await scene.hasText("a");
  const path = `${scene.cache}/ring/known-files`;
  const [line = ""] = Deno.readTextFileSync(path).split("\n");
  const others = `${"x".repeat(99)}\n`.repeat(170_000);
  Deno.writeTextFileSync(path, `${others}${line}\n`);
  assertEquals([await scene.hasText("a"), scene.hashes], [true, 1]);
  assertEquals(Deno.statSync(path).size < others.length / 2 + 1000, true);
});
