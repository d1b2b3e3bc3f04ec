/** Bugs in the first files: those that a joining server pulls before all others, and then answers for. */
import type { Mutant } from "./mutant.ts";

const bugs: readonly Mutant[] = [
  {
    name: "the first files never end",
    file: "lib/ring/repair/repair.ts",
    find: "this.#parts.firstFiles.lapse();",
    replace: "",
  },
  {
    name: "the first files outlast a missed change whose list cannot be read",
    file: "lib/ring/repair/repair.ts",
    find: "if (unstored.records === undefined && firstFiles.areIn(write)) return this.requireSync(settledAt);",
    replace: "",
  },
  {
    name: "the first files outlast every missed change",
    file: "lib/ring/repair/first_files.ts",
    find: "this.#changes.get(sha256)?.isFirst ?? this.areChosen",
    replace: "false",
  },
  {
    name: "the first files end with a missed private write",
    file: "lib/ring/repair/repair.ts",
    find: "unstored.records === undefined && firstFiles.areIn(write)",
    replace: "unstored.records === undefined || !firstFiles.areIn(write)",
  },
  {
    name: "the first files end with a missed private change",
    file: "lib/ring/repair/first_files.ts",
    find: "this.#changes.get(sha256)?.isFirst ?? this.areChosen",
    replace: "true",
  },
  {
    name: "the first files are not listed by their round",
    file: "lib/ring/repair/pull.ts",
    find: "page.filter(({ name }) => firstFiles.has(name))",
    replace: "page.slice(0, 0)",
  },
  {
    name: "the first files are here at the start",
    file: "lib/ring/repair/first_files.ts",
    find: "(isJoining && this.#hasCaughtUp &&",
    replace: "(isJoining && (this.#hasCaughtUp || this.#lapsedAt === -Infinity) &&",
  },
  {
    name: "the first files outlast a pause",
    file: "lib/ring/node.ts",
    find: "firstFiles.knowsNewest(name) && !this.#parts.ownDelays.isDelayedAt(now)",
    replace: "firstFiles.knowsNewest(name)",
  },
  {
    name: "the first files outlast MISSED",
    file: "lib/ring/repair/repair.ts",
    find: "if (firstFiles.areListed) this.#beginSync();",
    replace: 'if (this.#parts.membership.self?.status === "alive") this.#beginSync();',
  },
  {
    name: "the first files outlast the entry of a member",
    file: "lib/ring/repair/repair.ts",
    find: "this.#noticeEntries();",
    replace: "",
  },
  {
    name: "the first files outlast damage",
    file: "lib/ring/node.ts",
    find: "input.names.some((name) => parts.firstFiles.has(name))",
    replace: "false",
  },
  {
    name: "the first files outlast a further place",
    file: "lib/ring/repair/first_files.ts",
    find: "this.#parts.repair.requireFirstRound({ isWider });",
    replace: "",
  },
  {
    name: "the first files outlast a pull that meets a newer one",
    file: "lib/ring/repair/pull.ts",
    find: "if (isNewer && repair.noteUnlisted(",
    replace: "if (false && repair.noteUnlisted(",
  },
  {
    name: "the first files are pulled from one member only",
    file: "lib/ring/repair/round.ts",
    find: 'return pull !== "complete" &&',
    replace: 'return pull !== "complete" && !(this.isFirst && this.#hasAll) &&',
  },
  {
    name: "the first files are pulled before a missed write is settled",
    file: "lib/ring/repair/repair.ts",
    find: "this.#firstRound.require(settledAt);",
    replace: "this.#firstRound.require(-Infinity);",
  },
  {
    name: "the first files count as a comparison of all files",
    file: "lib/ring/repair/round.ts",
    find: "!this.isFirst && !pull.hasLeftOut",
    replace: "!pull.hasLeftOut",
  },
  {
    name: "the first files end the duty to pull from their source",
    file: "lib/ring/repair/round.ts",
    find: "peers.of(source).syncRequiredUntil ??= effects.now.monotonic;",
    replace: "",
  },
  {
    name: "the first files are pulled again after each missed private write",
    file: "lib/ring/repair/repair.ts",
    find: "this.completeness.noteAway(); const isDue",
    replace: "this.completeness.noteAway(); this.#firstRound.require(settledAt); const isDue",
  },
  {
    name: "the first files keep all others away if a member does not list them",
    file: "lib/ring/repair/repair.ts",
    find: " && !this.#firstRound.hasFailed) return;",
    replace: ") return;",
  },
  {
    name: "the first files get half of a deploy from a pull",
    file: "lib/ring/repair/pull.ts",
    find: "expected.includes(stamp) &&",
    replace: "false &&",
  },
  {
    name: "the first files end without a repeat of the reads under way",
    file: "lib/ring/node.ts",
    find: " + this.#parts.firstFiles.lapses",
    replace: "",
  },
  {
    name: "the first files count before their list is complete",
    file: "lib/ring/repair/pull.ts",
    find: "listed.push(record);",
    replace: "listed.push(record), this.#parts.due.noteConfirmed([record]);",
  },
  {
    name: "the first files wait for private bodies",
    file: "lib/ring/repair/round.ts",
    find: "localStore.cancelUnwanted();",
    replace: "",
  },
  {
    name: "a server with a closed port refuses its visitors",
    file: "lib/ring/node.ts",
    find: 'if (ask.type !== "GET") return describeCutOff(address);',
    replace: "return describeCutOff(address);",
  },
  {
    name: "a server with a closed port lists the others only once",
    file: "lib/ring/repair/follower.ts",
    find: "last?.files === files && (files === this.#parts.files || begunAt < last.begunAt + relistMs)",
    replace: "last !== undefined",
  },
  {
    name: "a server with a closed port answers before its first list",
    file: "lib/ring/repair/follower.ts",
    find: "listed.length === others.length ||",
    replace: "true ||",
  },
];

/** Bugs that show in a ring with a site. */
export const siteMutants: readonly Mutant[] = bugs.map((bug) => ({ ...bug, kind: "site" }));
