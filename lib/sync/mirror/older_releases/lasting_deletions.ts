/**
 * Holds back the deletions that a server of an older release could not undo, as it lacks the space for their versions.
 * Nobody watches a mirror, so it cannot ask. Later servers keep whatever is deleted, so nothing is held back there.
 */
import { describeAbsence } from "../../../ring/abilities.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import { countText } from "../../../runtime/counts.ts";
import { LocalError } from "../../local_error.ts";
import { canUndo, commonName } from "../../places.ts";
import { shellWord, sizeText } from "../../words.ts";
import type { Bookkeeping, MirrorParts } from "../note/bookkeeping.ts";
import type { Entry, RingStep } from "../plan.ts";

/**
 * Returns the steps that may be carried out, and postpones the others. These stay held: deleted a few at a time, each
 * batch would drop the versions of the last.
 */
export async function holdBackLasting(
  steps: readonly RingStep[],
  { entries, books, parts: { remote, yes } }: { entries: readonly Entry[]; books: Bookkeeping; parts: MirrorParts },
): Promise<readonly RingStep[]> {
  const moved = new Set(steps.map((step) => step.type === "put" ? step.from : undefined));
  const deleted = new Set(steps.flatMap(({ type, name }) => type === "remove" ? name : [])).difference(moved);
  if (yes || deleted.size === 0) return steps;
  const status = await remote.status();
  // The server may have been updated meanwhile.
  if (status.undoBytes === Number.MAX_SAFE_INTEGER) return steps;
  const fresh = entries.filter(({ name }) => deleted.has(name) && !books.is(name, "lasting"));
  const records = fresh.flatMap(({ remote }) => remote ?? []);
  if (records.length > 0 && !canUndo(status, records)) {
    const progress = { type: "lasting", reason: heldText(records) } as const;
    for (const { name } of fresh) books.note(name, { progress });
  }
  return steps.filter(({ name }) => {
    const { progress } = books.of(name);
    if (progress.type !== "lasting" || !deleted.has(name)) return true;
    books.postpone(name, new LocalError(progress.reason));
    return false;
  });
}

function heldText(records: readonly FileRecord[]): string {
  const bytes = records.reduce((sum, { size }) => sum + size, 0);
  const place = shellWord(commonName(records.map(({ name }) => name)) || "/");
  return `Left ${countText(records.length, "deleted file")} of ${sizeText(bytes)} in the ring, at ${place}: ` +
    `${describeAbsence("keepsDeleted", "the server")}. Upgrade it; ` +
    "to delete anyway, use ring delete, or start the mirror with --yes; to get a file back, use ring get";
}
