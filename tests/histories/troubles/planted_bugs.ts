/** Planted bugs with which the status or a message is wrong. The first ones bring back faults that a release had. */
import type { PlantedBug } from "../planted_bugs.ts";

const health = { rule: "status", file: "lib/status/health.ts" } as const;
const folders = { rule: "status", file: "lib/status/folder_problems.ts" } as const;
const backups = { rule: "status", file: "lib/protocol/own_files/backup_states.ts" } as const;

/** The bugs about the status. Histories with troubles find them. */
export const statusBugs: readonly PlantedBug[] = [
  {
    name: "a server that was catching up has every file when the other one dies",
    ...health,
    find: 'if (completeness.lacking > 0) return "lacking";',
    replace: "",
    also: [{ find: 'return completeness.isComplete ? "whole" : "unsure";', replace: 'return "whole";' }],
  },
  {
    name: "a server stays full until it has caught up",
    rule: "status",
    file: "lib/server/driver.ts",
    find: "this.#withoutRoom.delete(name);",
    replace: "",
  },
  {
    name: "a server keeps its lost files to itself",
    rule: "status",
    file: "lib/server/health/own_condition.ts",
    find: "...(lost && { lost }),",
    replace: "",
  },
  {
    name: "no message is sent about a server that has left",
    rule: "status",
    file: "lib/status/news.ts",
    find: "left: 10,",
    replace: "left: Infinity,",
  },
  {
    name: "a certificate that was never issued is no problem",
    rule: "status",
    file: "lib/server/health/own_condition.ts",
    find: "if (order !== undefined) return order.states;",
    replace: "",
  },
  {
    name: "a webhook that refuses every message is only logged",
    rule: "status",
    file: "lib/server/news/courier.ts",
    find: "this.#failure = { reason: this.#withoutHost(error), isProven };",
    replace: "",
  },
  {
    name: "a ring in which nobody would report a server's death is well",
    ...health,
    find: "...findUnwatched(servers),",
    replace: "",
  },
  {
    name: "a mirror without its folder looks like a sleeping laptop",
    rule: "status",
    file: "lib/sync/mirror/start/lost_state.ts",
    find: "await reportFolderGone(parts, gone)",
    replace: "true",
  },
  {
    name: "a mirror with a former secret looks like a sleeping laptop",
    ...folders,
    find: "!secretMarks.includes(secretMark)",
    replace: "false",
  },
  {
    name: "a dead backup drops off the list",
    rule: "status",
    file: "lib/protocol/own_files/mirror_list.ts",
    find: "list.isLasting || now - triedAt",
    replace: "now - triedAt",
  },
  {
    name: "a start without its lasting flags is no problem",
    rule: "status",
    file: "lib/server/health/lasting_flags.ts",
    find: "missingFlags: this.#watched",
    replace: "missingFlags: []",
  },
  {
    name: "a start without its lasting flags lets versions expire early",
    rule: "status",
    file: "lib/server/health/lasting_flags.ts",
    find: "Math.max(formerMs, keepMsDefault)",
    replace: "keepMsDefault",
  },
  {
    name: "a message says that the other server has every file, whatever its state",
    ...health,
    find: "const others = servers.filter(hasAnswered).map((other) => holdingOf(other, servers));",
    replace: `const others = servers.filter(hasAnswered)
      .map((other) => ({ ...holdingOf(other, servers), has: "everything" }));`,
  },
  {
    name: "a problem is sent again and again",
    rule: "status",
    file: "lib/status/news.ts",
    find: "sent.id !== id && size > (sent.size ?? 0) && date - sent.at >= repeatMs",
    replace: "date - sent.at >= 600_000",
  },
  {
    name: "a dismissed problem stays in the status",
    ...health,
    find: "!isAccepted(one, isDismissed)",
    replace: "true",
  },
  {
    name: "a server without internet blames its webhook",
    rule: "status",
    file: "lib/server/news/courier.ts",
    find: "!isAnswered && this.#isAlone",
    replace: "false",
  },
  {
    name: "an alarm from one side of a partition gets no all-clear",
    rule: "status",
    file: "lib/server/news/alarms.ts",
    find: "logs.reduce(mergeLogs, notes.sent)",
    replace: "logs[0]",
  },
  {
    name: "only the first sender ever sends an alarm",
    rule: "status",
    file: "lib/server/news/alarms.ts",
    find: "const turnTimes = 3",
    replace: "const turnTimes = 1e9",
  },
  {
    name: "an alarm about an earlier absence stands for the next one",
    rule: "status",
    file: "lib/status/news.ts",
    find: "incarnation > (sent.incarnation ?? Infinity)",
    replace: "false",
  },
  {
    name: "a slow webhook gets each alarm several times",
    rule: "status",
    file: "lib/server/news/webhook.ts",
    find: "answerMsMax = 30_000",
    replace: "answerMsMax = 10_000",
  },
  {
    name: "an installed backup that never runs is not missed",
    ...backups,
    find: "backup.periodMs !== undefined ||",
    replace: "",
  },
  {
    name: "a dismissed backup stays off the list although it fails",
    ...backups,
    find: "{ watchedAt: report.triedAt }",
    replace: "{}",
  },
  {
    name: "a single backup by hand becomes late",
    ...backups,
    find: "const habitDays = 3",
    replace: "const habitDays = 1",
  },
  {
    name: "a stuck file is no problem while its laptop sleeps",
    ...folders,
    find: " && stuckCount <= busyCount",
    replace: "",
  },
  {
    name: "a holiday is one problem for each folder",
    ...folders,
    find: "Map.groupBy(sorted, nameMirror)",
    replace: "Map.groupBy(sorted, ({ path }) => path)",
  },
  {
    name: "a partition loses the failure of a backup",
    rule: "status",
    file: "lib/server/news/mirror_keeper.ts",
    find: "if (isCurrent) await this.#restoreBackups(stored);",
    replace: "",
  },
];
