/** Decodes the beginning of a text file, whatever editor has saved it. */

/** How much of a text is shown, in bytes. */
export const noteBytesMax = 1500;

/** The text in the first {@linkcode noteBytesMax} bytes, without a last character that is cut off. */
export function decodeNote(bytes: Uint8Array, contentType: string): string {
  const start = bytes.subarray(0, noteBytesMax);
  const mark = start.subarray(0, 2).join();
  const [, charset = "utf-8"] = /charset="?([\w-]+)/i.exec(contentType) ?? [];
  const encoding = mark === "255,254" ? "utf-16le" : mark === "254,255" ? "utf-16be" : charset;
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(start, { stream: start.length === noteBytesMax });
  } catch (error) {
    // The bytes are not in this encoding, or the browser does not know it.
    if (!(error instanceof TypeError || error instanceof RangeError)) throw error;
    return new TextDecoder("windows-1252").decode(start);
  }
}
