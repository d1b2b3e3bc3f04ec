/** ZIP archives, and ranges of them. `unzip` reads them where it is installed. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import { Zip, type ZipContents, type ZipEntry } from "../../../lib/features/photos/zip.ts";
import { needsProgram } from "../../e2e/web_front.ts";
import fc from "../../support/property.ts";
import { needsLinux } from "../../support/system.ts";

/** Each file has its size as every byte. */
const contents: ZipContents<ZipEntry> = {
  async *read({ size }, { start, end }) {
    yield Buffer.alloc(end - start, size);
  },
  crcOf: ({ size }) => Promise.resolve(size > 1e6 ? 0 : crc32(Buffer.alloc(size, size))),
};

const small = [
  { name: "trip/Oma Käthe.jpg", size: 300, modified: Date.UTC(2024, 6, 14, 13, 30, 1) },
  { name: "trip/empty", size: 0, modified: 1000 },
];

async function bytesOf(zip: Zip<ZipEntry>, start = 0, end = zip.size): Promise<Buffer> {
  return Buffer.concat(await Array.fromAsync(zip.chunks({ start, end }, contents)));
}

Deno.test("any range of an archive has the same bytes as the whole", async () => {
  const zip = new Zip(small, { zone: "UTC" });
  const whole = await bytesOf(zip);
  assertEquals(whole.length, zip.size);
  await fc.assert(fc.asyncProperty(fc.nat(zip.size), fc.nat(zip.size), async (one, other) => {
    const [start, end] = [Math.min(one, other), Math.max(one, other)];
    assert(whole.subarray(start, end).equals(await bytesOf(zip, start, end)));
  }));
});

Deno.test("the date for Windows is in the zone of the person, and not before 1980", async () => {
  const whole = await bytesOf(new Zip(small, { zone: "Europe/Berlin" }));
  assertEquals(whole.readUInt16LE(10), 15 << 11 | 30 << 5);
  assertEquals(whole.readUInt16LE(whole.indexOf("trip/empty") - 18), 1 << 5 | 1);
});

Deno.test({
  name: "unzip finds the files with their dates, also after one of 5 GB",
  ignore: needsLinux("Info-ZIP", "read", "write", "run").ignore || needsProgram("unzip").ignore,
  async fn() {
    const large = { name: "film", size: 5e9, modified: 0 };
    const zip = new Zip([large, ...small], { zone: "UTC" });
    const folder = await Deno.makeTempDir();
    using cleanup = new DisposableStack();
    cleanup.defer(() => Deno.removeSync(folder, { recursive: true }));
    // The content of the video is a hole, which takes no room.
    using file = await Deno.create(`${folder}/a.zip`);
    await file.write(await bytesOf(zip, 0, 100));
    await file.seek(large.size, Deno.SeekMode.Start);
    await file.write(await bytesOf(zip, large.size));
    const unzip = (...args: string[]) =>
      new Deno.Command("unzip", { args, cwd: folder, env: { LC_ALL: "C.UTF-8", TZ: "UTC" } }).output();
    assertStringIncludes(new TextDecoder().decode((await unzip("-l", "a.zip")).stdout), "5000000000");
    assertEquals((await unzip("a.zip", "trip/*")).code, 0);
    for (const { name, size, modified } of small) {
      const found = await Deno.stat(`${folder}/${name}`);
      assertEquals([found.size, found.mtime?.getTime()], [size, modified]);
    }
  },
});
