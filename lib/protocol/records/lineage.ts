/**
 * The lineage of a record: the earlier records of its name that its write has seen. Servers that are apart each accept
 * a write, and later keep the one with the greater stamp. The lineage tells that from two successive writes.
 *
 * The server of a write records the stamp that it replaces, as the fact `after`. If that record is its own, it repeats
 * the fact of that record instead. So a run of writes at one server needs none of its versions to be understood, and
 * most records of a command keep sharing their facts.
 *
 * The fact names its server, as stored records may have a copy of it, such as those of an undo.
 */
import type { FileRecord } from "../../ring/file_record.ts";
import type { MemberId } from "../../ring/membership/member.ts";
import { type Stamp, stampOwner } from "../../ring/stamp.ts";
import { type After, factOf, factsBytesMax, withFacts } from "./facts.ts";
import { isLongerThan } from "./name.ts";

type Written = Pick<FileRecord, "stamp" | "more">;

const serverDigits = 8;

/** The fact for a write at the server `self` that replaces this record, or none. */
export function afterOf(replaced: Written | undefined, self: MemberId): After {
  const own = replaced !== undefined && stampOwner(replaced.stamp) === self ? readAfter(replaced) : undefined;
  return own ?? { server: self.slice(0, serverDigits), ...(replaced && { stamp: replaced.stamp }) };
}

/** The facts of a write with this fact, if they have space for it. */
export function withAfter(more: string | undefined, after: After | undefined): string | undefined {
  if (after === undefined && factOf({ more }, "after") === undefined) return more;
  const facts = withFacts(more, { after });
  return isLongerThan(facts, factsBytesMax) ? withFacts(more, { after: undefined }) : facts;
}

/** The stamp before the run of writes that ends with this record; empty if there was none, `undefined` if unknown. */
export function stampBefore(record: Written): Stamp | undefined {
  const after = readAfter(record);
  return after && (after.stamp ?? "");
}

/** Whether a record is known to descend from the one with an earlier stamp, without a look at other versions. */
export function follows(record: Written, stamp: Stamp): boolean {
  const before = stampBefore(record);
  return before === stamp || (before !== undefined && before < stamp && stampOwner(record.stamp) === stampOwner(stamp));
}

/**
 * The point at which the lineage of `winner` has passed over the record with an earlier stamp: the stamp that it has
 * replaced instead. `undefined` if the winner descends from that record, or if the `versions` of the name do not tell.
 */
export function findFork(
  winner: Written,
  { stamp, versions }: { readonly stamp: Stamp; readonly versions: readonly Written[] },
): Stamp | undefined {
  const before = stampBefore(winner);
  if (before === undefined || before >= winner.stamp || follows(winner, stamp)) return undefined;
  if (before < stamp) return before;
  const previous = versions.find((version) => version.stamp === before);
  return previous && findFork(previous, { stamp, versions });
}

function readAfter(record: Written): After | undefined {
  const after = factOf(record, "after");
  return after?.server === stampOwner(record.stamp).slice(0, serverDigits) ? after : undefined;
}
