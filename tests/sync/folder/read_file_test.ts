import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import { assertNoKey, parseSecret, readSecret } from "../../../lib/cli/connection/credential_files.ts";
import { decodeText } from "../../../lib/runtime/text.ts";
import { hashFile, openFile, readTextFile, textBytesMax } from "../../../lib/sync/folder/read_file.ts";
import { LocalError } from "../../../lib/sync/local_error.ts";
import { sampleBytes } from "../../e2e/sample.ts";
import { needs } from "../../support/permission.ts";
import { TempDirectory } from "../../support/temp_directory.ts";

const secret = "0123456789-abcdef";

/** The same text in the encodings that programs use. */
const saved: [string, Uint8Array<ArrayBuffer>][] = [
  ["UTF-8", new TextEncoder().encode(`${secret}\n`)],
  ["UTF-8 with a byte-order mark", new TextEncoder().encode(`\ufeff${secret}\r\n`)],
  ["UTF-16, as PowerShell's > writes it", utf16(`\ufeff${secret}\r\n`, { isLittleEndian: true })],
  ["UTF-16, big endian", utf16(`\ufeff${secret}\r\n`, { isLittleEndian: false })],
];

for (const [encoding, bytes] of saved) {
  Deno.test(`decodeText() reads ${encoding}`, () => {
    assertEquals(decodeText(bytes).trim(), secret);
  });
}

Deno.test("a secret in UTF-16 without a byte-order mark is refused with the cause", () => {
  const text = decodeText(utf16(secret, { isLittleEndian: true }));
  assertThrows(() => parseSecret(text, "secret"), LocalError, "save it as UTF-8");
});

Deno.test({
  name: "a secret can be read in every encoding, and a file that is too large is refused",
  ...needs("read", "write"),
  async fn() {
    const path = await Deno.makeTempFile({ prefix: "ring-text-" });
    try {
      for (const [encoding, bytes] of saved) {
        await Deno.writeFile(path, bytes);
        assertEquals((await readSecret(path)).is(secret), true, encoding);
      }
      await Deno.writeFile(path, new Uint8Array(textBytesMax + 1));
      await assertRejects(() => readTextFile(path, "key"), LocalError, "it is too large");
    } finally {
      await Deno.remove(path);
    }
  },
});

Deno.test("the password of a key cannot be used as the secret of a server, an invitation or another key", () => {
  const key = parseSecret(`key.ci.${"a".repeat(43)}\n`, "$RING_SECRET");
  assertThrows(() => assertNoKey(key, "invite"), LocalError, "Cannot invite with the key ci");
  assertNoKey(parseSecret(secret, "$RING_SECRET"), "invite");
});

/** Changes to a file of 1 MB during its upload, and whether the upload then fails. */
const changes: [string, (path: string) => Promise<void>, { fails: boolean }][] = [
  ["is not changed", () => Promise.resolve(), { fails: false }],
  ["grows", (path) => Deno.writeFile(path, new Uint8Array(9), { append: true }), { fails: false }],
  ["is overwritten", overwrite, { fails: true }],
  ["is overwritten at its start and grows", (path) => rewriteAndGrow(path, 0), { fails: true }],
  ["is overwritten in the part to come, and grows", (path) => rewriteAndGrow(path, 600_000), { fails: true }],
  ["is truncated", (path) => Deno.truncate(path, 500_000), { fails: true }],
];

for (const [change, make, { fails }] of changes) {
  Deno.test({
    name: `an upload of a file that ${change} meanwhile ${fails ? "fails" : "keeps the old length"}`,
    ...needs("read", "write"),
    async fn() {
      const path = await Deno.makeTempFile({ prefix: "ring-changed-" });
      try {
        await Deno.writeFile(path, new Uint8Array(1_000_000));
        await Deno.utime(path, 1, 1);
        using source = await openFile(path);
        let taken = 0;
        const read = async () => {
          for await (const chunk of source.body as AsyncIterable<Uint8Array>) {
            if (taken === 0) await make(path);
            taken += chunk.length;
          }
        };
        if (fails) await assertRejects(read, LocalError, "it has changed in the meantime");
        else await read();
        // Without its last bytes, the server does not store the file.
        assertEquals(taken < source.size, fails);
      } finally {
        await Deno.remove(path);
      }
    },
  });
}

async function overwrite(path: string): Promise<void> {
  using file = await Deno.open(path, { write: true });
  await file.write(new Uint8Array(9).fill(1));
}

async function rewriteAndGrow(path: string, at: number): Promise<void> {
  using file = await Deno.open(path, { write: true });
  await file.seek(at, Deno.SeekMode.Start);
  await file.write(Uint8Array.of(1));
  await Deno.writeFile(path, new Uint8Array(9), { append: true });
}

Deno.test("a log that grows during every read has its first bytes in each range", needs("read", "write"), async () => {
  using directory = new TempDirectory();
  const [path, first] = [`${directory.path}/log`, sampleBytes(700_000)];
  await Deno.writeFile(path, first);
  using source = await openFile(path);
  for (const [start, end] of [[1, 300_000], [0, 700_000], [262_144, 262_145]] as const) {
    const chunks: Uint8Array[] = [];
    for await (const chunk of source.read?.({ start, end }) ?? []) {
      chunks.push(chunk.slice());
      await Deno.writeTextFile(path, "a line\n", { append: true });
    }
    assert(Buffer.concat(chunks).equals(first.subarray(start, end)), `from ${start} to ${end}`);
  }
});

Deno.test("ranges that are read at the same time have their own bytes", needs("read", "write"), async () => {
  using directory = new TempDirectory();
  const [path, bytes] = [`${directory.path}/film`, sampleBytes(1_500_000)];
  await Deno.writeFile(path, bytes);
  using source = await openFile(path);
  await Promise.all([0, 300_000, 600_000, 900_000].map(async (start) => {
    const chunks: Uint8Array[] = [];
    for await (const chunk of source.read?.({ start, end: bytes.length }) ?? []) {
      chunks.push(chunk.slice());
    }
    assert(Buffer.concat(chunks).equals(bytes.subarray(start)), `from ${start}`);
  }));
});

function utf16(text: string, { isLittleEndian }: { isLittleEndian: boolean }): Uint8Array<ArrayBuffer> {
  const view = new DataView(new ArrayBuffer(text.length * 2));
  for (let at = 0; at < text.length; at++) {
    view.setUint16(at * 2, text.charCodeAt(at), isLittleEndian);
  }
  return new Uint8Array(view.buffer);
}

Deno.test({
  name: "hashFile() does not block the uploads of other files",
  ...needs("read", "write"),
  fn: async () => {
    const path = await Deno.makeTempFile({ prefix: "ring-test-" });
    let turns = 0;
    const timer = setInterval(() => turns++);
    try {
      await Deno.truncate(path, 64 * 1024 * 1024);
      assertEquals(await hashFile(path), "3b6a07d0d404fab4e23b6d34bc6696a6a312dd92821332385e5af7c01c421351");
      assert(turns > 1, `There were ${turns} turns`);
    } finally {
      clearInterval(timer);
      await Deno.remove(path);
    }
  },
});
