/** The table of all known differences between the last release and today's program. Any other one fails. */
import type { Facts } from "./facts.ts";

/** The commit of 2.0.0. */
export const lastRelease = "83057daa";

/** A replacement in a test file or a page of the release. The path is relative to its folder `tests/`. */
export type Patch = readonly [file: string, from: string | RegExp, to: string];

/** A row with neither `command` nor `patch` is beyond what the old tests do. */
interface Difference {
  /** In the words of docs/changelog.md, which says what to type. */
  readonly what: string;
  readonly reason: "wrong result" | "leak" | "loss" | "now a success" | "not in the manual";
  /** The command of a scene, and the facts that it has to give now; `undefined` for one that it lacks. */
  readonly command?: string;
  readonly now?: Partial<Facts>;
  /** The upgrade step, or the new expectation of an old test. */
  readonly patch?: Patch;
}

/** The fields of `ring status --json` that were always `true`. */
export const constantFields: readonly string[] = (
  "bin changes changesFolders judges keepsPrivate keepsSite lines mirrors namesGains namesObjects packs pieces " +
  "undoesForKeys bodies expectsBackups knowsComputers listsAccess listsMarked"
).split(" ");

export const differences: readonly Difference[] = [{
  what: "`ring status --json` lacks `older` and the fields that were always `true`",
  reason: "not in the manual",
  command: "ring status",
  now: Object.fromEntries([...constantFields, "older.length"].map((name) => [`.${name}`, undefined])),
}, {
  what: "belong to the ring, and outlast their flags",
  reason: "wrong result",
}, {
  what: "A folder with a domain loses the passwords of the site folder once none reaches it",
  reason: "wrong result",
}, {
  what: "A server remembers `--listing`, `--cors`, `--access-log` and its limits",
  reason: "wrong result",
}, {
  what: "The problem `authority` is gone, and `domain` means a name that visitors cannot use",
  reason: "wrong result",
}];
