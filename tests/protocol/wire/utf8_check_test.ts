import { assertEquals } from "@std/assert";
import { isUtf8 } from "node:buffer";
import { Utf8Check } from "../../../lib/file_kinds/content_type.ts";
import fc from "../../support/property.ts";

const encoder = new TextEncoder();

/** Whether Utf8Check accepts the bytes in chunks of these sizes. After the last size, the first one is used again. */
function isValidIn(bytes: Uint8Array, sizes: readonly number[] = [bytes.length]): boolean {
  const check = new Utf8Check();
  for (let start = 0, turn = 0; start < bytes.length; turn++) {
    const size = sizes[turn % sizes.length] ?? 1;
    check.update(bytes.subarray(start, start + size));
    start += size;
  }
  return check.end();
}

const sizes = fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1, maxLength: 5 });

Deno.test("Utf8Check accepts all UTF-8 text, in chunks of any size", () => {
  const text = fc.array(fc.constantFrom(..."a\0\x7f\x80ü\u07ff\u0800語\uffff🙂\u{10ffff}"));
  fc.assert(fc.property(text, sizes, (characters, sizes) => {
    assertEquals(isValidIn(encoder.encode(characters.join("")), sizes), true);
  }));
});

Deno.test("Utf8Check has the same result for chunks of any size", () => {
  const bytes = fc.uint8Array({ maxLength: 12 });
  const letters = fc.constantFrom(...["a", "ü", "語", "🙂"].map((text) => encoder.encode(text)));
  const parts = fc.array(fc.oneof(bytes, letters), { maxLength: 6 });
  const found = new Set<boolean>();
  fc.assert(fc.property(parts, sizes, (parts, sizes) => {
    const body = new Uint8Array(parts.flatMap((part) => [...part]));
    const whole = isUtf8(body);
    found.add(whole);
    assertEquals(isValidIn(body, sizes), whole);
  }));
  assertEquals(found.size, 2, "both outcomes were tried");
});

/** Texts in other encodings, in hexadecimal digits. */
const others = [
  ["windows-1252", "4752dcdf4520934752d6df45942053545241df4520c4d6dc20dc6265726de4df6967206772f6df65"],
  ["windows-1252 in capitals", "546f7573206c657320ea747265732068756d61696e73206e61697373656e74206c69627265732065"],
  ["windows-874", "c1b9d8c9c2ecb7d1e9a7cbc5d2c2e0a1d4b4c1d2c1d5cdd4cac3d0e1c5d0e0cac1cdc0d2a4a1d1b9"],
  [
    "GBK",
    "c8cbc8cbc9fab6f8d7d4d3c9a3acd4dad7f0d1cfbacdc8a8c0fbc9cfd2bbc2c9c6bdb5c8a1a3cbfbc3c7b8b3d3d0c0edd0d4bacdc1bcd0c4a3acb2a2d3a6d2d4d0d6b5dcb9d8cfb5b5c4beabc9f1cfe0",
  ],
  [
    "Big5",
    "a448a448a5cda6d3a6dba5d1a141a662b44cc459a94dc576a751a457a440abdfa5adb5a5a143a54cadccbde1a6b3b27aa9caa94da87da4dfa141a8c3c0b3a548a553a7ccc3f6ab59aababaebafabacdb",
  ],
  [
    "EUC-KR",
    "b8f0b5e720c0ceb0a3c0ba20c5c2beeeb3af20b6a7bacec5cd20c0dac0afb7cebfecb8e720b1d720c1b8bef6b0fa20b1c7b8aebfa120c0d6beee20b5bfb5eec7cfb4d92e20",
  ],
  [
    "Shift_JIS",
    "82b782d782c482cc906c8ad482cd814190b682dc82ea82c882aa82e782c982b582c48ea9975282c582a082e8814182a982c2814191b88cb582c68ca0979882c682c982c282a282c495bd939982c582a0",
  ],
  ["Shift_JIS, half-width", "b1b2b3b4b520b6ccdebcb7b6deb2bcac20c4b3b7aeb3c420bcddbcdeadb8b820c6bcbcddbcdeadb8"],
  [
    "EUC-JP",
    "a4b9a4d9a4c6a4cebfcdb4d6a4cfa1a2c0b8a4dea4eca4caa4aca4e9a4cba4b7a4c6bcabcdb3a4c7a4a2a4eaa1a2a4aba4c4a1a2c2bab8b7a4c8b8a2cdf8a4c8a4cba4c4a4a4a4c6cabfc5f9a4c7a4a2",
  ],
  ["KOI8-R", "f7d3c520ccc0c4c920d2cfd6c4c1c0d4d3d120d3d7cfc2cfc4ced9cdc920c920d2c1d7ced9cdc920"],
  ["windows-1251", "c2f1e520ebfee4e820f0eee6e4e0fef2f1ff20f1e2eee1eee4edfbece820e820f0e0e2edfbece820"],
  ["IBM866", "82e1a520abeea4a820e0aea6a4a0eee2e1ef20e1a2aea1aea4adebaca820a820e0a0a2adebaca820"],
  ["UTF-16 with a byte-order mark", "fffe4700fc00"],
  ["one word of windows-1252", "436166e9"],
] as const;
for (const [encoding, hex] of others) {
  Deno.test(`Utf8Check does not take ${encoding} for UTF-8`, () => {
    const bytes = Uint8Array.fromHex(hex);
    for (const size of [1, 2, 3, 1000]) assertEquals(isValidIn(bytes, [size]), false);
    const later = new Uint8Array([...encoder.encode("<p>".repeat(5000)), ...bytes]);
    assertEquals(isValidIn(later), false, "after a long ASCII text");
  });
}

Deno.test("Utf8Check refuses UTF-8 with one invalid byte, however late, or with an incomplete character", () => {
  const text = encoder.encode("Grüße aus Köln. 日本語".repeat(300));
  for (const bytes of [new Uint8Array([...text, 0xfc, ...text]), text.subarray(0, -1), text.subarray(3)]) {
    for (const size of [1, 2, 1000]) assertEquals(isValidIn(bytes, [size]), false);
  }
});

Deno.test("Utf8Check shows before the end whether the text may still be UTF-8", () => {
  const check = new Utf8Check();
  const chunks = [Uint8Array.of(0xc3), new Uint8Array(), Uint8Array.of(0xbc, 0xc3), Uint8Array.of(0x61)];
  assertEquals(chunks.map((chunk) => check.update(chunk)), [true, true, true, false]);
});
