/** The rule for uploads and for the limits of links. `steps/additions.ts` says which name an added file gets. */
import { isWithin, textOf } from "./names.ts";
import type { Evidence } from "./rules.ts";
import type { View } from "./view.ts";

/** The folders that a link has filled beyond its limit, and the unfinished uploads that somebody sees. */
export function* wrongAdditions({ person, intent, result, before, after }: Evidence): Generator<string> {
  for (const name of result.shown ?? []) yield `a list has ${name} of an unfinished upload`;
  if (intent.hasReservedRoom) return;
  const { place = "", bytes = Infinity } = person.grant ?? {};
  const [had, has] = [bytesIn(before, place), bytesIn(after, place)];
  if (has > had && has > bytes) yield `${person.name} fills ${place} to ${has} of ${bytes} bytes`;
}

function bytesIn({ files }: View, place: string): number {
  return [...files].filter(([name]) => isWithin(name, place)).reduce(
    (sum, [, { content }]) => sum + textOf(content).length,
    0,
  );
}
