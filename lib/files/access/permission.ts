/** The facts of a record that are about its readers (`lib/protocol/records/facts.ts`), and how a write gets them. */
import { type Facts, factsBytesMax, withFacts } from "../../protocol/records/facts.ts";
import { isLongerThan } from "../../protocol/records/name.ts";
import type { FileRecord } from "../../ring/file_record.ts";

/** The facts that control read access to a file or a folder. */
export type Permission = Pick<Facts, "acl" | "aclFrom" | "passwordFrom" | "staysPrivate" | "was">;

/** A version of a file, and the record that has replaced or deleted it. */
export interface Version {
  readonly record: FileRecord;
  readonly end: FileRecord;
}

/** Whether a user has made a file private. The ring also makes copies private automatically. */
export function isDeclared({ acl, aclFrom }: Permission): boolean {
  return acl === "private" && aclFrom === undefined;
}

/** Whether the field `more` may have facts of a permission, or `restores`. Does not parse it. */
export function hasPermission(more = ""): boolean {
  return /"(?:acl|aclFrom|passwordFrom|staysPrivate|was|restores)":/.test(more);
}

/** Replaces the permission in the field `more` of a write, and removes `restores`, which no record keeps. */
export function withPermission<Line extends { readonly more?: string }>(
  line: Line,
  { acl, aclFrom, passwordFrom, staysPrivate, was }: Permission,
): Line {
  const isNone = (acl ?? was ?? passwordFrom) === undefined;
  if (isNone && !hasPermission(line.more)) return line;
  const facts = { acl, aclFrom, passwordFrom, staysPrivate, was, restores: undefined };
  const more = withFacts(line.more, facts);
  if (!isTooLong({ more })) return { ...line, more };
  // Without the name of its source, the file stays private wherever it goes.
  return { ...line, more: withFacts(more, { aclFrom: aclFrom && "", passwordFrom: undefined }) };
}

/** Whether a write has more facts than the other servers accept. */
export function isTooLong({ more = "" }: { readonly more?: string }): boolean {
  return isLongerThan(more, factsBytesMax) &&
    isLongerThan(withFacts(more, { by: undefined, command: undefined, what: undefined }), factsBytesMax);
}
