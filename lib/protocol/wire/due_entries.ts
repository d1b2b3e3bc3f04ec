/** Decodes due records (`lib/ring/repair/due_set.ts`), as a page and the logs on disk have them. */
import { type MemberId, membersMax } from "../../ring/membership/member.ts";
import type { DueEntry } from "../../ring/repair/due_set.ts";
import { listOf, objectOf, type Reader, readId, readName, readRecord } from "../field.ts";

/** Reads the IDs of members. */
export const readIds: Reader<readonly MemberId[]> = listOf(readId, membersMax);

/** Reads the due records of one name. */
export const readDueEntry: Reader<DueEntry> = objectOf({ name: readName }, {
  confirmed: readRecord,
  unconfirmed: listOf(objectOf({ record: readRecord, holders: readIds }), Infinity),
});
