/**
 * Passes on the mark of a file that only its owner may read on a disk (`lib/sync/folder/owner_only.ts`).
 *
 * A client that has read the mode of the file states the mark as `true` or `false`. All other writes keep the mark of
 * the file that they replace or copy. So it outlasts an edit on a phone, or on Windows.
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
  const stated = factOf(line, "ownerOnly");
  if (stated === false) return { ...line, more: withFacts(line.more, { ownerOnly: undefined }) };
  if (stated || line.sha256 === undefined || !backend.folderOf(line.name).hasRecords) return line;
  const before = [
    recordOfName(backend, inheritedFrom(line, backend.look(line.name))),
    ...sources.map((one) => recordOfSource(backend, one)),
  ];
  if (!before.some((record) => record && factOf(record, "ownerOnly"))) return line;
  const more = withFacts(line.more, { ownerOnly: true });
  return isTooLong({ more }) ? line : { ...line, more };
}
