/**
 * Tells the user when a move brings files within the reach of a link. A file manager does not show which folders have
 * one.
 */
import { ReaderMap } from "../../client/reader_map.ts";
import { isWithin, parentOf, quoteText } from "../../protocol/records/name.ts";
import { commonName } from "../places.ts";
import { namesText } from "../words.ts";
import type { MirrorParts } from "./bookkeeping.ts";
import type { RingStep } from "./plan.ts";

/** Call this before the steps are carried out: a link that follows its folder gets nothing new. */
export async function tellLinked(
  steps: readonly RingStep[],
  { remote, ring, notes, hasKey }: MirrorParts,
): Promise<void> {
  const moves = steps.filter((step) => step.type === "put").flatMap(({ name, oldName = name, from = oldName }) =>
    parentOf(from) === parentOf(name) ? [] : { from: ring.nameInRing(from), to: ring.nameInRing(name) }
  );
  // The ring shows no links to a key.
  if (moves.length === 0 || hasKey) return;
  const readers = new ReaderMap();
  await remote.ask((client) => client.list(commonName(moves.map(({ to }) => to)), { readers }).next());
  for (const { name: link, places } of readers.keys?.filter(({ isLink }) => isLink) ?? []) {
    const reaches = (name: string) => places.some((place) => isWithin(name, place));
    const names = moves.filter(({ from, to }) => reaches(to) && !reaches(from)).map(({ to }) => to);
    if (names.length > 0) notes.warn(`The link ${quoteText(link)} now opens what was moved${namesText(names)}`);
  }
}
