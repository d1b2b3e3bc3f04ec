/** Bugs in the due records: those that a server knows of, but has not stored. */
import type { Mutant } from "./mutant.ts";

const records = "lib/ring/repair/due_records.ts";
const set = "lib/ring/repair/due_set.ts";
const fetches = "lib/ring/repair/due_fetches.ts";
const repair = "lib/ring/repair/repair.ts";
const reads = "lib/ring/replication/reads.ts";
const writes = "lib/ring/replication/writes.ts";

const bugs: readonly Mutant[] = [
  {
    name: "due records are forgotten at a restart",
    file: set,
    find: "if (confirmed !== undefined) this.#confirmed.set(name, confirmed);",
    replace: "",
  },
  {
    name: "due records wait for the next save",
    file: records,
    find: "this.isUnsaved = true;",
    replace: "",
  },
  {
    name: "due records do not come from a refused write",
    file: repair,
    find: "due.noteUnconfirmed(records, { holders, settledAt });",
    replace: "",
  },
  {
    name: "due records do not come from a write that its own creator has refused",
    file: repair,
    find: "due.noteConfirmed(records);",
    replace: "",
  },
  {
    name: "due records do not count for a GET",
    file: reads,
    find: "const newest = known.newestConfirmed(item, own);",
    replace: "const newest = own;",
  },
  {
    name: "due records do not count after a search",
    file: reads,
    find: "const newest = known.newest(item, find?.record); if (newest",
    replace: "const newest = find?.record; if (newest",
  },
  {
    name: "due records do not count if they are stored during a search",
    file: reads,
    find: "find: isNewer ? { record: own, holder: self } : find",
    replace: "find",
  },
  {
    name: "due records keep visitors of other files waiting",
    file: "lib/ring/repair/first_files.ts",
    find: "(this.areListed && this.has(name))",
    replace: "(this.areListed && this.has(name) && this.#parts.due.isEmpty)",
  },
  {
    name: "due records outlast a deploy that was refused everywhere",
    file: writes,
    find: "this.#tellOutcome(write.record, broadcast);",
    replace: "",
  },
  {
    name: "due records of a deploy that was refused everywhere are confirmed",
    file: repair,
    find: 'isStored: status === "stored" }));',
    replace: "isStored: true }));",
  },
  {
    name: "due records end with a list that began before their write was settled",
    file: set,
    find: " && (this.#settledAt.get(record) ?? -Infinity) <= begunAt",
    replace: "",
  },
  {
    name: "due records open before they are confirmed",
    file: set,
    find: "if (this.counts(record, newest))",
    replace: "if (true)",
  },
  {
    name: "due records close only when they are confirmed",
    file: set,
    find: "if (this.counts(record, newest))",
    replace: "if (false)",
  },
  {
    name: "due records win against a later write of their server",
    file: set,
    find: "clock.forgo(stamp, effects.now.wall);",
    replace: "",
  },
  {
    name: "due records that could not be saved reopen the site",
    file: "lib/ring/repair/first_files.ts",
    find: 'if (due.hasLostRecords) return "closed";',
    replace: "",
  },
  {
    name: "due records that could not be saved close the site beside their holder",
    file: records,
    find: " && !this.parts.membership.others.some(({ id }) => this.#omittedAt.includes(id))",
    replace: "",
  },
  {
    name: "due records do not come from a search",
    file: reads,
    find: " && repair.noteUnlisted(find)",
    replace: " && false",
  },
  {
    name: "due files are fetched in any order",
    file: fetches,
    find: ".sort((a, b) => compareUrgency(b, a))",
    replace: "",
  },
  {
    name: "due files are fetched all at once",
    file: fetches,
    find: "this.#runningBytes >= windowBytes || ",
    replace: "",
  },
  {
    name: "due media do not give way to a visitor",
    file: fetches,
    find: "this.#parts.localStore.cancel(fetch.record.sha256);",
    replace: "",
  },
  {
    name: "the reserve of the site refuses the only copy of a file",
    file: writes,
    find: "return this.#sendApart(broadcast, { writes, isRequired: true });",
    replace: "",
  },
  {
    name: "the reserve of the site refuses a copy that --min-copies requires",
    file: writes,
    find: " || membership.others.length < minCopies",
    replace: "",
  },
];

/** Bugs that show when deploys and faults follow each other. */
export const dueMutants: readonly Mutant[] = bugs.map((bug) => ({ ...bug, kind: "deploys" }));
