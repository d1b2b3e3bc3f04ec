/** The planted bugs of a server that lacks private files (`../steps/due_files.ts`). */
import type { PlantedBug } from "../planted_bugs.ts";

/** At least one bug for each rule about due files. */
export const dueFileBugs: readonly PlantedBug[] = [
  {
    name: "a lone server sends the private file that a due record has replaced",
    rule: "current",
    file: "lib/server/driver/known_files.ts",
    find: "return isUnusable ? stored : newest;",
    replace: "return isUnusable || this.#node.privateDue.has(name) && this.#node.isOutOfReach(name) ? stored : newest;",
  },
  {
    name: "a ZIP leaves out the due files",
    rule: "wholeFolders",
    file: "lib/files/photos/archives.ts",
    find: "if (lacking) throw missingError(lacking);",
    replace: "if (lacking) mayRead = ((may) => (name) => !isMissing(files, name) && may(name))(mayRead);",
  },
  {
    name: "a server that knows the names of its due files refuses all lists",
    rule: "unaffected",
    file: "lib/server/backend/own_state.ts",
    find: "!freshness.knowsNamesAt(completeness.onlyAt.filter(({ id }) => !givenUp.includes(id)))",
    replace: "completeness.onlyAt.some(({ id }) => !givenUp.includes(id))",
  },
  {
    name: "a due file closes the WebDAV lists of all folders above it",
    rule: "unaffected",
    file: "lib/web/partial_lists.ts",
    find: '{ prefix, delimiter: "/", mayRead }',
    replace: "{ prefix, mayRead }",
  },
  {
    name: "a HEAD of S3 confirms a due file",
    rule: "dueCopies",
    file: "lib/web/s3/objects.ts",
    find: "if (record !== undefined && isMissing(this.#backend, record.name)) throw missingError(record.name);",
    replace: "",
  },
  {
    name: "S3 lists a due file as an empty folder",
    rule: "current",
    file: "lib/web/s3/key_list.ts",
    find: "asFile !== prefix && isMissing(backend, asFile)",
    replace: "false",
  },
  {
    name: "WebDAV lists a due file as a stored one",
    rule: "dueCopies",
    file: "lib/web/partial_lists.ts",
    find: 'return headers.depth === "1" ?',
    replace: "return false ?",
  },
  {
    name: "an upload is skipped as equal to a due file",
    rule: "dueCopies",
    file: "lib/files/uploads/additions.ts",
    find: "same.find((other) => !isUnstored(backend, other.name))",
    replace: "same[0]",
  },
  {
    name: "a mirror says that it is equal while it lacks a due file",
    rule: "dueMirrors",
    file: "lib/sync/mirror/report/stuck_files.ts",
    find: "for (const name of this.#findMissing()) {",
    replace: "for (const name of []) {",
  },
  {
    name: "the content that a due file has replaced comes back after a deletion",
    rule: "dueUndo",
    file: "lib/server/driver/write_queue.ts",
    find: "if (skipped.length > 0) this.#options.store.noteSkipped(skipped);",
    replace: "",
  },
  {
    name: "a lone server that stores a due file takes its versions for complete",
    rule: "wholeFolders",
    file: "lib/server/driver/write_queue.ts",
    find: " || (record.stamp === stamp && node.circle.length === 1)",
    replace: "",
  },
  {
    name: "a mirror overlooks the purge of a former name",
    rule: "wholeFolders",
    file: "lib/sync/mirror/observe/ancestry.ts",
    find: "if (isPurged(entry, purge)) corrected.delete(entry);",
    replace: "if (false) corrected.delete(entry);",
  },
  {
    name: "the trash restores an earlier file in the place of a due one",
    rule: "dueUndo",
    file: "lib/files/trash/trash.ts",
    find: " && !this.#lacksLater(kept[index])",
    replace: "",
  },
];
