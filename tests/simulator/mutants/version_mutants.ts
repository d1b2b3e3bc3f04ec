/** Bugs in older versions of files. */
import type { Mutant } from "./mutant.ts";

/** Bugs that lose versions, or keep what was purged. */
export const versionMutants: readonly Mutant[] = [
  {
    name: "a write that loses against a simultaneous one is not kept as a version",
    file: "lib/storage/versions/version_rules.ts",
    find: "previous === undefined || previous.stamp === record.stamp",
    replace: "previous === undefined || previous.stamp >= record.stamp",
  },
  {
    name: "a body is removed with its version although a file needs it",
    file: "lib/storage/memory/memory_records.ts",
    find: "this.#references.has(sha256) || this.versions",
    replace: "this.versions",
  },
  {
    name: "a body is removed with its version although another version needs it",
    file: "lib/storage/memory/memory_records.ts",
    find: "this.#references.has(sha256) || this.versions.needsBody(sha256)",
    replace: "this.#references.has(sha256)",
  },
  {
    name: "a purge does not remove existing versions",
    file: "lib/storage/memory/memory_records.ts",
    find: "this.versions.purge(purged, record);",
    replace: "",
  },
  {
    name: "a purge does not apply to versions that are added later",
    file: "lib/storage/memory/memory_records.ts",
    find: "!mark.deleted && purgedBefore(mark) > record.stamp",
    replace: "mark.deleted && purgedBefore(mark) > record.stamp",
  },
  {
    name: "a dropped tombstone is not kept as a version",
    file: "lib/storage/memory/memory_records.ts",
    find: "      this.keep({ record, ended: stampMillis(stamp) }, { hasBody: () => true, max: Infinity });\n",
    replace: "",
  },
  {
    name: "versions are part of the digest",
    file: "lib/storage/memory/memory_records.ts",
    find: "else if (isWhole) this",
    replace: "if (!isPurged && isWhole) " + "this.totals.add({ name: record.name, previous: undefined, record }), this",
  },
];
