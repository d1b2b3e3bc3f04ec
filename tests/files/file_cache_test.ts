import { assert, assertEquals, assertRejects } from "@std/assert";
import { ByteCache } from "../../lib/files/byte_cache.ts";
import { FileCache } from "../../lib/files/file_cache.ts";
import { BodyDamagedError, type BodyReader } from "../../lib/storage/store.ts";
import { BodyCache, keptBodyBytesMax, lentBytesMax } from "../../lib/web/files/body_cache.ts";
import { FakeBackend } from "../web/fake_backend.ts";

/** Lists the names of the records that are read. */
class LookedBackend extends FakeBackend {
  readonly looked: string[] = [];
  override look(name: string) {
    this.looked.push(name);
    return super.look(name);
  }
}

Deno.test("FileCache reads again only the file that was written", async () => {
  const backend = new LookedBackend();
  const cache = new FileCache(backend, { represent: () => undefined });
  const contentOf = async (name: string) => {
    const found = await cache.find(name);
    return typeof found === "object" && "bytes" in found && new TextDecoder().decode(found.bytes);
  };
  backend.put("a.txt", "1");
  backend.put("\u00e9.txt", "1");
  // A file is cached from the second request on.
  for (let i = 0; i < 2; i++) await Promise.all(["a.txt", "\u00e9.txt"].map(contentOf));
  backend.looked.length = 0;
  backend.put("b.txt", "1");
  assertEquals(await contentOf("a.txt"), "1");
  assertEquals(await contentOf("\u00e9.txt"), "1");
  assertEquals(backend.looked, []);
  backend.put("a.txt", "2");
  assertEquals(await contentOf("a.txt"), "2");
  assertEquals(backend.looked, ["a.txt"]);
});

Deno.test("FileCache looks for a missing file again only when it was written", () => {
  const backend = new LookedBackend();
  const cache = new FileCache(backend, { represent: () => undefined });
  assertEquals(cache.getRuleFromDisk("a.txt"), undefined);
  backend.put("b.txt", "1");
  assertEquals(cache.getRuleFromDisk("a.txt"), undefined);
  assertEquals(backend.looked, ["a.txt"]);
  const record = backend.put("a.txt", "1");
  assertEquals(cache.getRuleFromDisk("a.txt")?.record, record);
});

/** A body on a disk, which counts how often it is read and closed. */
class Source {
  opened = 0;
  closed = 0;
  constructor(readonly sha256: string, readonly size: number, readonly failure?: Error) {}

  readonly open = (): BodyReader => {
    this.opened++;
    const { size, failure } = this;
    return {
      size,
      async *chunks() {
        yield new Uint8Array(Math.floor(size / 2)).fill(1);
        if (failure !== undefined) throw failure;
        yield new Uint8Array(Math.ceil(size / 2)).fill(2);
      },
      close: () => this.closed++,
    };
  };
}

Deno.test("BodyCache reads a body once for all clients that ask at the same time", async () => {
  const cache = new BodyCache();
  const source = new Source("a", 101);
  const lent = await Promise.all([1, 2, 3].map(() => cache.lend(source, source.open)));
  const again = await cache.lend(source, source.open);
  const expected = new Uint8Array(101).fill(1, 0, 50).fill(2, 50);
  for (const bytes of [...lent, again]) assertEquals(bytes, expected);
  assertEquals([source.opened, source.closed, cache.lent], [1, 1, 101]);
  for (const _ of [...lent, again]) cache.giveBack(source);
  assertEquals(cache.lent, 0);
});

Deno.test("BodyCache lends no body that is too large, missing or damaged", async () => {
  const cache = new BodyCache();
  const large = new Source("large", keptBodyBytesMax + 1);
  assertEquals(await cache.lend(large, large.open), undefined);
  assertEquals(large.opened, 0);
  assertEquals(await cache.lend({ sha256: "gone", size: 1 }, () => undefined), undefined);
  const damaged = new Source("damaged", 10, new BodyDamagedError("Cannot read a body"));
  assertEquals(await cache.lend(damaged, damaged.open), undefined);
  assertEquals(await cache.lend(damaged, damaged.open), undefined);
  assertEquals([damaged.opened, damaged.closed, cache.lent], [2, 2, 0]);
});

Deno.test("BodyCache reports a disk error, and lends nothing", async () => {
  const cache = new BodyCache();
  const broken = new Source("broken", 10, new Error("input/output error"));
  await assertRejects(async () => await cache.lend(broken, broken.open), Error, "input/output error");
  assertEquals([broken.closed, cache.lent], [1, 0]);
});

Deno.test("BodyCache lends a limited number of bytes, and more when some are given back", async () => {
  const cache = new BodyCache();
  const lend = async (source: Source) => await cache.lend(source, source.open) !== undefined;
  const first = new Source("0", keptBodyBytesMax);
  for (let lent = 0; lent < lentBytesMax; lent += first.size) {
    assert(await lend(new Source(`${lent}`, first.size)));
  }
  const other = new Source("other", first.size);
  assertEquals([await lend(other), await lend(first)], [false, true]);
  cache.giveBack(first);
  assertEquals(await lend(other), false);
  cache.giveBack(first);
  assertEquals(await lend(other), true);
});

Deno.test("ByteCache evicts the oldest entry that was not used", () => {
  const cache = new ByteCache<number>(3 * 2048);
  cache.keep("a", 1, 1000);
  cache.keep("b", 2, 1000);
  cache.get("a");
  cache.keep("c", 3, 1000);
  cache.keep("d", 4, 1000);
  assertEquals(["a", "b", "c", "d"].map((key) => cache.get(key)), [1, undefined, 3, 4]);
});

Deno.test("ByteCache never exceeds its limit", () => {
  const cache = new ByteCache<number>(100_000);
  for (let i = 0; i < 1000; i++) {
    cache.keep(`key ${i % 37}`, i, (i * 7919) % 50_000);
    assert(cache.calculatedSize <= 100_000, `${cache.calculatedSize} bytes`);
  }
});

Deno.test("ByteCache keeps no value larger than its limit, and drops the old value", () => {
  const cache = new ByteCache<number>(10_000);
  cache.keep("a", 1, 1);
  cache.keep("b", 2, 1);
  cache.keep("a", 3, 20_000);
  assertEquals([cache.get("a"), cache.get("b")], [undefined, 2]);
});

Deno.test("ByteCache counts a replaced value once, and a deleted one not at all", () => {
  const cache = new ByteCache<number>(10_000);
  cache.keep("a", 1, 100);
  const bytes = cache.calculatedSize;
  cache.keep("a", 2, 100);
  assertEquals([cache.calculatedSize, cache.get("a")], [bytes, 2]);
  cache.delete("a");
  cache.delete("b");
  assertEquals([cache.calculatedSize, cache.get("a")], [0, undefined]);
});
