/** Turns a user's file into text. */
import { legacyHookDecode } from "@exodus/bytes/encoding-lite";

/**
 * Decodes UTF-8, or UTF-16 with a byte order mark, as PowerShell writes it. Removes the mark. Invalid bytes become
 * U+FFFD.
 */
export function decodeText(bytes: Uint8Array): string {
  return legacyHookDecode(bytes, "utf-8");
}

/** Whether a decoded text has NUL or U+FFFD: the file is binary, or in another encoding. */
export function isInvalidText(text: string): boolean {
  return text.includes("\0") || text.includes("\ufffd");
}
