/**
 * Passes on the mark of a file that only its owner may read on a disk (`lib/sync/folder/owner_only.ts`).
 *
 * Every write keeps the mark of the file that it replaces or copies. So the mark outlasts an edit on a phone, on
 * Windows, or in a copy that is open. Only a write that states it as `false`, and names the replaced record in
 * `opened`, ends it. Later writes keep `opened`, for the mirrors that were off.
 */
import { factOf, withFacts } from "../../protocol/records/facts.ts";
import { forEachInTurns } from "../../runtime/turn.ts";
import type { FileChange, Files, NameOptions, WriteRequest } from "../backend.ts";
import { isTooLong } from "./permission.ts";
import { inheritedFrom, recordOfName, recordOfSource } from "./put_by.ts";

type Records = Pick<Files, "look" | "past" | "folderOf">;

/** A single write, with the mark that its record gets. */
export function requestWithOwnerMark(backend: Records, ask: WriteRequest, options?: NameOptions): WriteRequest {
  if (ask.type !== "PUT") return ask;
  const { more } = withOwnerMark(backend, { ...ask, name: ask.item }, options);
  return more === undefined || more === ask.more ? ask : { ...ask, more };
}

/** The lines of a change, with the marks that their records get. */
export async function withOwnerMarks(backend: Records, lines: readonly FileChange[]): Promise<readonly FileChange[]> {
  const marked: FileChange[] = [];
  await forEachInTurns(lines, (line) => {
    marked.push(withOwnerMark(backend, line));
  });
  return marked;
}

function withOwnerMark(
  backend: Records,
  line: FileChange,
  { sources = line.source ? [line.source] : [] }: NameOptions = {},
): FileChange {
  if (line.sha256 === undefined || !backend.folderOf(line.name).hasRecords) return line;
  const [ownerOnly, opened] = [factOf(line, "ownerOnly"), factOf(line, "opened")];
  const replaced = recordOfName(backend, inheritedFrom(line, backend.look(line.name)));
  if (ownerOnly === false && opened !== undefined && opened === replaced?.stamp) {
    return { ...line, more: withFacts(line.more, { ownerOnly: undefined }) };
  }
  const copied = sources.map((one) => recordOfSource(backend, one));
  const isMarked = [line, replaced, ...copied].some((record) => record && factOf(record, "ownerOnly"));
  // The `chmod` of another file must not open the one that it replaces.
  const facts = isMarked
    ? { ownerOnly: true, opened: undefined }
    : { ownerOnly: undefined, opened: factOf(replaced ?? copied[0] ?? line, "opened") };
  if (facts.ownerOnly === ownerOnly && facts.opened === opened) return line;
  const more = withFacts(line.more, facts);
  return isTooLong({ more }) ? line : { ...line, more };
}
