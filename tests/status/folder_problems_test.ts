/** The problems of mirrors and backups: how many there are, how they are dismissed, and their reasons. */
import { assertEquals } from "@std/assert";
import { type ListedMirror, readMirrorReport } from "../../lib/protocol/internal_files/mirror_list.ts";
import { withoutDismissed } from "../../lib/status/folder_problems.ts";
import { explainBackup } from "../../lib/status/reasons.ts";
import { healthWith } from "./seen_servers.ts";

const dayMs = 86_400_000;
const now = 30 * dayMs;

function away(path: string, fields: Partial<ListedMirror> = {}): ListedMirror {
  return {
    machine: "laptop",
    path,
    folder: "",
    state: "away",
    waiting: 0,
    stuck: [],
    stuckCount: 0,
    seenAt: 0,
    ...fields,
  };
}

Deno.test("a laptop on holiday is one problem, and one dismissal ends just the mirrors that it names", () => {
  const mirrors = [
    away("/a"),
    away("/b"),
    away("/c", { seenAt: 5 }),
    away("/later", { seenAt: 29 * dayMs }),
    away("/other", { machine: "desktop", seenAt: 9 }),
  ];
  const { problems } = healthWith({ a: {} }, { mirrors, now });
  assertEquals(problems.map(({ names }) => names), [["/a", "/b", "/c"], ["/other"]]);
  const left = withoutDismissed({ mirrors, backups: [] }, { now, isDismissed: (id) => id === problems[0]?.id });
  assertEquals(left.mirrors, mirrors.slice(3));
});

Deno.test("a dismissal under the host name still counts for a computer with another name", () => {
  const backup = { machine: "laptop", path: "/b", triedAt: 0, doneAt: 0, periodMs: dayMs };
  const listOf = (fields = {}) => ({ mirrors: [away("/a", fields)], backups: [{ ...backup, ...fields }], now });
  const ids = healthWith({ a: {} }, listOf()).problems.map(({ id }) => id);
  const { problems } = healthWith({ a: {} }, { ...listOf({ computer: "ada" }), isDismissed: (id) => ids.includes(id) });
  assertEquals([ids.length, problems], [2, []]);
});

Deno.test("the reason of an alarm comes from the code, and names no file and no folder", () => {
  const failure = 'Cannot write "/mnt/tax.pdf": no space left on device';
  assertEquals(explainBackup(failure, { code: "diskFull" }), "No space is left on its disk. ");
  assertEquals(explainBackup(failure, { code: "noSpace" }), "The ring is out of disk space. ");
  for (const code of [undefined, "later", "constructor"]) assertEquals(explainBackup(failure, { code }), "");
  assertEquals(explainBackup("the NAS is switched off", {}), "The reason: the NAS is switched off. ");
  assertEquals(explainBackup("tax.pdf is in the way", {}), "");
});

/** The problems after a mirror has reported one stuck file. */
function problemsOf(file: object) {
  const report = { path: "/a", state: "stuck", waiting: 0, stuck: [{ name: "a", ...file }], stuckCount: 1, events: [] };
  const { stuck } = readMirrorReport(report, "report");
  return healthWith({ a: {} }, { mirrors: [away("/a", { state: "stuck", stuck, stuckCount: 1, seenAt: now })], now })
    .problems;
}

Deno.test("an error of a 2.0.0 mirror raises its alarm, and its dismissal outlasts the upgrade", () => {
  const reason = "Cannot mirror a: permission denied";
  const [old, ...others] = problemsOf({ reason });
  assertEquals([old?.kind, others], ["mirror", []]);
  const [coded] = problemsOf({ reason, code: "permissionDenied" });
  assertEquals([coded?.id, coded?.risk], [old?.id, `The system says: permission denied. ${old?.risk}`]);
});

Deno.test("the name of a stuck file does not choose the reason of an alarm", () => {
  assertEquals(problemsOf({ reason: "Cannot mirror private/secret" })[0]?.risk, problemsOf({ reason: "" })[0]?.risk);
});
