import { assert, assertEquals } from "@std/assert";
import { setImmediate } from "node:timers";
import { brotliCompressSync, brotliDecompressSync, constants, gunzipSync, gzipSync } from "node:zlib";
import type { FileRecord } from "../../../lib/ring/file_record.ts";
import { BytesReader, sha256Of } from "../../../lib/storage/body.ts";
import type { BodyReader } from "../../../lib/storage/store.ts";
import {
  Compressor,
  isWorthCompressing,
  type Pair,
  SidecarCheck,
  type Task,
} from "../../../lib/web/files/content_coding.ts";
import { acceptedCodings, type Coding } from "../../../lib/web/http/codings.ts";
import { isCompressible } from "../../../lib/web/files/representation.ts";
import { eventually } from "../../support/eventually.ts";

Deno.test("acceptedCodings() puts the preferred coding first", () => {
  const cases = [
    [undefined, "identity"],
    ["", "identity"],
    ["identity", "identity"],
    ["br", "br identity"],
    ["gzip, deflate, br, zstd", "br gzip identity"],
    ["gzip", "gzip identity"],
    ["x-gzip", "identity"],
    ["GZip;Q=1", "gzip identity"],
    ["gzip;q=1.0, br;q=0.5", "gzip br identity"],
    ["gzip; q=0.001 , br;q=0", "gzip identity"],
    ["identity, gzip;q=0.5", "identity gzip"],
    ["*", "br gzip identity"],
    ["*;q=0.5, gzip", "gzip br identity"],
    ["br;q=0, *", "gzip identity"],
    ["deflate, zstd", "identity"],
    // `*;q=0` refuses everything that the header does not name.
    ["identity;q=0", ""],
    ["gzip, identity;q=0", "gzip"],
    ["*;q=0", ""],
    ["br, *;q=0", "br"],
    ["*;q=0, identity;q=0.1", "identity"],
    // An invalid weight counts as a refusal.
    ["br;q=x", "identity"],
    ["br;q=x, gzip", "gzip identity"],
  ] as const;
  for (const [header, expected] of cases) {
    assertEquals(acceptedCodings(header).join(" "), expected, header);
  }
});

Deno.test("isCompressible() is true for types that shrink", () => {
  const yes = [...["text/html; charset=utf-8", "text/plain", "Text/CSS", "application/json"], ...[
    "text/javascript",
    "application/javascript",
    "application/manifest+json",
  ], ...["application/xml", "application/atom+xml", "image/svg+xml", "application/wasm"]];
  const no = ["image/png", "application/octet-stream", "video/mp4", "font/woff2", "", "text/"];
  for (const type of yes) assertEquals(isCompressible(type), true, type);
  for (const type of no) assertEquals(isCompressible(type), false, type);
});

Deno.test("isWorthCompressing() is true from 1 KiB to 4 MiB", () => {
  const sizes = [0, 1024, 1025, 4 * 1024 * 1024, 4 * 1024 * 1024 + 1];
  assertEquals(sizes.map(isWorthCompressing), [false, false, true, true, false]);
});

const play = new TextEncoder().encode("All work and no play. ".repeat(50_000));

function task(body: Uint8Array, options: Partial<Task> = {}): Task {
  const { length: size } = body;
  return { sha256: "a", size, coding: "gzip", open: () => new BytesReader(body), ...options };
}

Deno.test("Compressor returns bytes that unpack to the file", async () => {
  const compressor = new Compressor();
  const gzip = await compressor.compress(task(play));
  const brotli = await compressor.compress(task(play, { coding: "br" }));
  assertEquals(new Uint8Array(gunzipSync(gzip ?? "")), play);
  assertEquals(new Uint8Array(brotliDecompressSync(brotli ?? "")), play);
  assertEquals([compressor.get("a", "gzip"), compressor.get("a", "br")], [gzip, brotli]);
});

Deno.test("Compressor does not compress a file again that does not shrink", async () => {
  const compressor = new Compressor();
  const noise = crypto.getRandomValues(new Uint8Array(2000));
  assertEquals(await compressor.compress(task(noise)), undefined);
  let isOpened = false;
  const open = () => {
    isOpened = true;
    return undefined;
  };
  assertEquals(await compressor.compress(task(noise, { open })), undefined);
  assertEquals(isOpened, false);
});

Deno.test("Compressor ends its work when the server stops", async () => {
  const compressor = new Compressor();
  const result = compressor.compress(task(play));
  await compressor.close();
  assertEquals([await result, compressor.isDone("a", "gzip")], [undefined, false]);
});

Deno.test("Compressor does not block the event loop", async () => {
  let turns = 0;
  let isDone = false;
  const turn = () => {
    turns++;
    if (!isDone) setImmediate(turn);
  };
  setImmediate(turn);
  await new Compressor().compress(task(play));
  isDone = true;
  assert(turns > play.length / 65536, `${turns} turns`);
});

Deno.test("Compressor compresses few files at the same time, and skips the others", async () => {
  for (const [body, count] of [[play, 4], [play.subarray(0, 100_000), 12]] as const) {
    const compressor = new Compressor();
    const tasks = Array.from({ length: 20 }, (_, index) => task(body, { sha256: `${index}` }));
    const done = await Promise.all(tasks.map((task) => compressor.compress(task)));
    assertEquals(done.filter((bytes) => bytes !== undefined).length, count);
    assert(await compressor.compress(task(body, { sha256: "19" })) !== undefined);
  }
});

Deno.test("Compressor returns nothing if the file cannot be read, and tries again next time", async () => {
  const compressor = new Compressor();
  const reader = new BytesReader(play);
  let isClosed = false;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield play.subarray(0, 100_000);
    throw new Error("The disk is gone");
  }
  const broken = { size: reader.size, chunks, close: () => void (isClosed = true) };
  assertEquals(await compressor.compress(task(play, { open: () => broken })), undefined);
  assertEquals(isClosed, true);
  const open = () => {
    throw new Error("Too many open files");
  };
  assertEquals(await compressor.compress(task(play, { open })), undefined);
  assert(await compressor.compress(task(play)) !== undefined);
});

const encoder = new TextEncoder();
const fast = { params: { [constants.BROTLI_PARAM_QUALITY]: 1 } };
const text = encoder.encode("day,total\n".repeat(20_000));

function recordOf(body: Uint8Array): FileRecord {
  const { length: size } = body;
  return { name: "a", sha256: sha256Of(body), size, contentType: "", stamp: "" as never };
}

/**
 * A check of these sidecars. `counts` has the number of bodies that it has opened, the number that are open now, and
 * the bytes that it has read.
 */
function openCheck(...sidecars: readonly Uint8Array[]) {
  const bodies = new Map(sidecars.map((body) => [sha256Of(body), body]));
  const counts = { opened: 0, open: 0, read: 0 };
  const openBody = (sha256: string): BodyReader | undefined => {
    const body = bodies.get(sha256);
    if (body === undefined) return undefined;
    counts.opened++;
    counts.open++;
    const reader = new BytesReader(body);
    return {
      size: body.length,
      async *chunks(range) {
        for await (const chunk of reader.chunks(range)) {
          counts.read += chunk.length;
          yield chunk;
        }
      },
      close: () => {
        counts.open--;
      },
    };
  };
  return { check: new SidecarCheck({ openBody }), counts, bodies };
}

/** The final verdict on a sidecar. */
async function judge(sidecar: Uint8Array, coding: Coding, file = text): Promise<boolean> {
  const { check, counts } = openCheck(sidecar);
  const pair: Pair = { file: recordOf(file), sidecar: recordOf(sidecar), coding };
  assertEquals(check.isSame(pair), false, "nothing is known yet");
  await eventually(() => counts.open === 0, { what: "a verdict" });
  const verdict = check.isSame(pair);
  assertEquals(counts.opened, 1, "the verdict is remembered");
  return verdict;
}

const other = text.slice();
other[text.length - 2] = 0x20;

const sidecars: [string, Uint8Array, Coding, boolean][] = [
  ["the file in gzip", gzipSync(text), "gzip", true],
  ["the file in brotli", brotliCompressSync(text), "br", true],
  ["a file of the same size", gzipSync(other), "gzip", false],
  ["a file of the same size in brotli", brotliCompressSync(other), "br", false],
  ["a longer file", brotliCompressSync(new Uint8Array([...text, 0x20])), "br", false],
  ["a shorter file", brotliCompressSync(text.subarray(1)), "br", false],
  ["gzip where brotli is expected", gzipSync(text), "br", false],
  ["a file that broke off", gzipSync(text).subarray(0, -1), "gzip", false],
  ["brotli that broke off", brotliCompressSync(text).subarray(0, -1), "br", false],
  ["the file itself", text, "gzip", false],
  ["nothing", new Uint8Array(0), "gzip", false],
  // Browsers show only the first part.
  [
    "the file in two parts",
    new Uint8Array([...gzipSync(text.subarray(0, 10)), ...gzipSync(text.subarray(10))]),
    "gzip",
    false,
  ],
];
for (const [what, sidecar, coding, isSame] of sidecars) {
  Deno.test(`SidecarCheck ${isSame ? "takes" : "does not take"} ${what}`, async () => {
    assertEquals(await judge(sidecar, coding), isSame);
  });
}

Deno.test("SidecarCheck does not block the event loop, even if few bytes unpack to many", async () => {
  const size = 10_000_000;
  const bomb = brotliCompressSync(new Uint8Array(size), fast);
  let turns = 0;
  let isDone = false;
  const turn = () => {
    turns++;
    if (!isDone) setImmediate(turn);
  };
  setImmediate(turn);
  assertEquals(await judge(bomb, "br", new Uint8Array(size)), true);
  isDone = true;
  assert(turns > size / 131_072, `${turns} turns`);
});

Deno.test("SidecarCheck unpacks no more bytes than the file has", async () => {
  const noise = new Uint8Array(8_000_000);
  for (let start = 0; start < noise.length; start += 50_000) {
    crypto.getRandomValues(noise.subarray(start, start + 50_000));
  }
  const sidecar = brotliCompressSync(noise, fast);
  const { check, counts } = openCheck(sidecar);
  check.isSame({ file: recordOf(text), sidecar: recordOf(sidecar), coding: "br" });
  await eventually(() => counts.open === 0, { what: "a verdict" });
  assert(counts.read < noise.length / 4, `${counts.read} bytes were read`);
});

Deno.test("SidecarCheck checks one sidecar at a time, and the others when clients ask again", async () => {
  const versions = [0, 1, 9].map((level) => gzipSync(text, { level }));
  const { check, counts } = openCheck(...versions);
  const file = recordOf(text);
  const areSame = () =>
    versions.filter((version) => check.isSame({ file, sidecar: recordOf(version), coding: "gzip" }));
  assertEquals(areSame().length, 0);
  assertEquals(counts.opened, 1);
  await eventually(() => areSame().length === 3, { what: "all verdicts" });
  assertEquals([counts.opened, counts.open], [3, 0]);
});

Deno.test("SidecarCheck tries again if a body was missing", async () => {
  const sidecar = gzipSync(text);
  const { check, bodies } = openCheck();
  const pair: Pair = { file: recordOf(text), sidecar: recordOf(sidecar), coding: "gzip" };
  assertEquals(check.isSame(pair), false);
  bodies.set(pair.sidecar.sha256, sidecar);
  await eventually(() => check.isSame(pair), { what: "the sidecar to be taken" });
});
