/** Reads `shortest.txt`. */
import type { Script } from "./script.ts";

/** The shortest histories that once failed, the oldest first, each with the line on what it found. */
export function readShortest(): { readonly found: string; readonly script: Script }[] {
  const text = Deno.readTextFileSync(new URL("./shortest.txt", import.meta.url));
  return Array.from(
    text.matchAll(/^# (.*)\n(\{.*)$/gm),
    ([, found = "", json = ""]) => ({ found, script: JSON.parse(json) }),
  );
}
