/** Bugs in the due records of private files, and in the mark that they are all that a server lacks. */
import type { Mutant } from "./mutant.ts";

const names = "lib/ring/repair/lack_names.ts";
const pull = "lib/ring/repair/pull.ts";
const refused = "lib/ring/repair/refused_writes.ts";

const bugs: readonly Mutant[] = [
  {
    name: "private due records do not come from a refused write",
    file: refused,
    find: "const due = records?.filter(({ name }) => this.#countIn(name) > 0) ?? [];",
    replace: "const due: never[] = [];",
  },
  {
    name: "private due records do not come from a list",
    file: "lib/ring/repair/backlog.ts",
    find: "this.#makeDue(newer);",
    replace: "",
  },
  {
    name: "private due records count only when they are confirmed",
    file: "lib/ring/repair/private_due.ts",
    find: "protected counts(): boolean { return true;",
    replace: "protected counts(): boolean { return false;",
  },
  {
    name: "private due records are forgotten at a restart",
    file: "lib/ring/parts.ts",
    find: "this.privateDue.load(stored.privateDue);",
    replace: ";",
  },
  {
    name: "private due records end with the list of one of their holders",
    file: names,
    find: "if (!hasOtherHolders) privateDue.abandon(unlisted);",
    replace: "privateDue.abandon(unlisted);",
  },
  {
    name: "the names of a lack count as known after the log was lost",
    file: names,
    find: "named.includes(id) && saved?.incarnation === incarnation;",
    replace: "true;",
  },
  {
    name: "the names of a lack count as known after a part of a list",
    file: pull,
    find: "this.#parts.lackNames.noteContact(this.source);",
    replace: "",
  },
  {
    name: "the names of a lack are not known after a complete list",
    file: names,
    find: "for (const named of [id, ...compared]) this.#setNamed(named, true);",
    replace: "",
  },
  {
    name: "the names of a lack end with each refused write",
    file: refused,
    find: "else lackNames.noteContact(id);",
    replace: "else lackNames.loseNames(id);",
  },
  {
    name: "the names of a lack end with a restart",
    file: names,
    find: "named: this.#idsOf(({ isNamed }) => isNamed)",
    replace: "named: []",
  },
];

/** Bugs that show when private files are written between faults. */
export const privateMutants: readonly Mutant[] = bugs.map((bug) => ({ ...bug, kind: "private" }));
