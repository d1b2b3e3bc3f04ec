/**
 * The time of a link that was extended. It has a file of its own, as the file of a key is never rewritten: after a
 * partition, that could undo a click on End.
 */
import type { Stamp } from "../../ring/stamp.ts";
import { internalNames } from "./names.ts";

/** The file with the time of a link. */
export function linkTimeOf(name: string): string {
  return internalNames.linkTimes + name;
}

/** `key` is the stamp of the link's key, and `until` in milliseconds since 1970; `Infinity` for no end. */
export function encodeLinkTime(key: Stamp, until: number): Uint8Array<ArrayBuffer> {
  return new TextEncoder().encode(`1 ${key} ${until}\n`);
}

/**
 * Reads the time for the key with this stamp; `undefined` if the file is damaged, or for an earlier key of that name.
 */
export function decodeLinkTime(text: string, key: Stamp): number | undefined {
  const [, stamp, until] = /^1 (\S+) (\d+|Infinity)\n$/.exec(text) ?? [];
  return stamp === key ? Number(until) : undefined;
}
