/** Planted bugs in the protection of first contents, in restores and in purges. */
import type { PlantedBug } from "./planted_bugs.ts";

/** These bugs. */
export const versionBugs: readonly PlantedBug[] = [
  {
    name: "a listed version needs its successor to come back",
    rule: "listed",
    file: "lib/files/versions/past_steps.ts",
    find: "at < (store.replacedAt(then) ?? 0)",
    replace: "false",
  },
  {
    name: "a listed version fills the gap after it",
    rule: "listed",
    file: "lib/files/versions/past_steps.ts",
    find: "at < (store.replacedAt(then) ?? 0)",
    replace: "true",
  },
  {
    name: "a mirror deletes the log of a database that comes back from a backup",
    rule: "listed",
    file: "lib/protocol/records/command_kind.ts",
    find: '"restore", "restoreBackup"]',
    replace: '"restore"]',
  },
  {
    name: "a server that is catching up sends a purged version",
    rule: "purge",
    file: "lib/files/versions/version_requests.ts",
    find: "purgedBefore(mark) > stamp",
    replace: "false",
  },
];
