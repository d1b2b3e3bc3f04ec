/** Bugs in the due records of private files, and in the mark that they are all that a server lacks. */
import type { Mutant } from "./mutant.ts";

const names = "lib/ring/repair/missing_names.ts";
const awaited = "lib/ring/repair/awaited.ts";
const pull = "lib/ring/repair/pull.ts";
const refused = "lib/ring/repair/refused_writes.ts";

const bugs: readonly Mutant[] = [
  {
    name: "private due records do not come from a refused write",
    file: refused,
    find: "const due = records?.filter(({ name }) => missingNames.isPrivate(name)) ?? [];",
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
    file: names,
    find: 'if (!this.#parts.peers.of(id).isListed) this.#setUnknown(id, "seen");',
    replace: "",
  },
  {
    name: "the names of a lack are not known after a complete list",
    file: names,
    find: "for (const named of [id, ...compared]) this.#setUnknown(named, undefined);",
    replace: "",
  },
  {
    name: "the names of a lack end with each refused write",
    file: refused,
    find: "else if (peers.of(id).holdsDue) missingNames.noteNewer(id);",
    replace: "else missingNames.loseNames(id);",
  },
  {
    name: "the names of a lack end with a restart",
    file: names,
    find: "named: this.#idsOf(({ holdsDue, unknown }) => holdsDue && unknown === undefined)",
    replace: "named: []",
  },
  {
    name: "a list ends without the due records of its source",
    file: pull,
    find: "if (!this.#round.isFirst) this.#goneHolders = named;",
    replace: "",
  },
  {
    name: "a server that starts alone waits for nobody",
    file: awaited,
    find: "new Set([...earlier, ...live])",
    replace: "earlier",
  },
  {
    name: "a server goes on waiting after the list of an awaited member",
    file: awaited,
    find: "this.#lists.set(id, facts);",
    replace: "",
  },
  {
    name: "a server takes over the lack of files that it has",
    file: names,
    find: "const here = lacks.find(({ id }) => id === self);",
    replace: "const here = undefined;",
  },
];

/** Bugs that show when private files are written between faults. */
export const privateMutants: readonly Mutant[] = bugs.map((bug) => ({ ...bug, kind: "private" }));
