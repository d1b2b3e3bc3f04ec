import { assertEquals } from "@std/assert";
import { decodeNote, noteBytesMax } from "../../lib/page/files/note_text.ts";

Deno.test("a note is read in the encoding in which it was saved", () => {
  const cases = [
    ["636166c3a9", "; charset=utf-8", "café"],
    ["efbbbfc3a9", "", "é"],
    ["636166e9", "", "café"],
    ["80fc93", "; charset=utf-8", "€ü“"],
    ["fffeac20fc00", "", "€ü"],
    ["feff20ac00fc", "", "€ü"],
    ["e4e0", "; charset=windows-1251", "да"],
    ["e9", "; charset=unknown", "é"],
  ] as const;
  for (const [hex, charset, text] of cases) {
    assertEquals(decodeNote(Uint8Array.fromHex(hex), `text/plain${charset}`), text);
  }
});

Deno.test("a long note stays UTF-8 if its preview ends inside a character", () => {
  const bytes = new TextEncoder().encode(`a${"ü".repeat(noteBytesMax)}`);
  assertEquals(decodeNote(bytes, "text/plain"), `a${"ü".repeat(noteBytesMax / 2 - 1)}`);
});
