/** When problems are sent. */
import { assertEquals } from "@std/assert";
import { problemKinds } from "../../lib/protocol/health.ts";
import type { ListedMirror } from "../../lib/protocol/internal_files/mirror_list.ts";
import type { HealthFacts } from "../../lib/status/health.ts";
import { ProblemNotifications, type Told } from "../../lib/status/notifications.ts";
import { readPage } from "../support/manual_pages.ts";
import { needs } from "../support/permission.ts";
import { type Difference, healthWith } from "./seen_servers.ts";

type Ring = Readonly<Record<string, Difference>>;

const well: Ring = { a: {}, b: {}, c: {} };
const withB = (b: Difference): Ring => ({ ...well, b });
const lostAt = (lastAt: number) => withB({ condition: { since: {}, lost: { since: 1, lastAt, count: 1, names: [] } } });

/** Plays states of a ring for so many seconds each. Returns each message, with its second. */
function play(...phases: readonly (readonly [Ring, number, Partial<HealthFacts>?])[]): string[] {
  const news = new ProblemNotifications();
  const messages: string[] = [];
  let [told, second]: [Told, number] = [{}, 0];
  for (const [ring, seconds, facts] of phases) {
    const health = healthWith(ring, facts);
    for (const end = second + seconds; second < end; second += 5) {
      const result = news.look(health, told, { now: second * 1000, date: second * 1000 });
      if (result.states.length > 0) messages.push(`${second}: ${result.states.map(({ title }) => title).join("; ")}`);
      told = result.told;
    }
  }
  return messages;
}

Deno.test("a restart and a reboot send nothing", () => {
  assertEquals(play([withB({ status: "dead" }), 25], [well, 5], [withB({ status: "left" }), 290], [well, 600]), []);
});

Deno.test("a server that is gone is sent once, however it went, and so is its return", () => {
  assertEquals(play([withB({ status: "dead" }), 1000], [well, 100]), [
    "30: b:4043 does not answer",
    "1030: b:4043 is back",
  ]);
  assertEquals(play([withB({ status: "left" }), 400], [withB({ status: "dead" }), 400]), ["300: b:4043 was stopped"]);
});

Deno.test("a server that is forgotten is not back", () => {
  assertEquals(play([withB({ status: "dead" }), 60], [{ a: {}, c: {} }, 100]), ["30: b:4043 does not answer"]);
});

Deno.test("servers that stop one after the other share a message", () => {
  const both = { ...withB({ status: "dead" }), c: { status: "dead" } } as const;
  assertEquals(play([withB({ status: "dead" }), 20], [both, 100]), [
    "50: b:4043 does not answer; c:4043 does not answer",
  ]);
});

Deno.test("a problem is not sent again after a reboot of its server, but a day later if it is worse", () => {
  const title = "b:4043 has lost 1 file";
  assertEquals(play([lostAt(1), 60], [withB({ status: "left" }), 200], [lostAt(1), 90_000]), [`30: ${title}`]);
  assertEquals(play([lostAt(1), 60], [lostAt(2), 90_000]), [`30: ${title}`, `86430: ${title}`]);
  assertEquals(play([lostAt(1), 60], [well, 60], [lostAt(2), 60]), [
    `30: ${title}`,
    "90: b:4043 has no lost files any more",
    `150: ${title}`,
  ]);
});

Deno.test("a disk that is full again within an hour is not sent again, and one that stays mended is", () => {
  const full = withB({ readOnly: true });
  assertEquals(play([full, 60], [well, 3000], [full, 60], [well, 4000], [full, 60]), [
    "30: b:4043 is full, and takes no new files",
    "6720: b:4043 has free disk space again",
    "7150: b:4043 is full, and takes no new files",
  ]);
});

Deno.test("a server that catches up is sent only if that takes an hour", () => {
  const behind = withB({ condition: { since: { behind: 1 } } });
  assertEquals(play([behind, 3500], [well, 5], [behind, 3700]), ["7105: b:4043 is catching up"]);
});

Deno.test("a problem that is dismissed, hidden by another one, or given up gets no all-clear", () => {
  const withCondition = (fields: Partial<Difference["condition"]>) => withB({ condition: { since: {}, ...fields } });
  const clock = withCondition({ clock: { seconds: 600, side: "behind" } });
  const room = withCondition({ room: { freeBytes: 1, bytesInAll: 1000 } });
  const certificate = withCondition({ certificate: { hosts: "example.org" } });
  const cases: readonly (readonly [Ring, Ring, string[], Partial<HealthFacts>?])[] = [
    [clock, well, ["The clock of b:4043 agrees with the others again"]],
    [clock, clock, [], { isDismissed: () => true }],
    [room, well, ["b:4043 has free disk space again"]],
    [room, withB({ readOnly: true }), ["b:4043 is full, and takes no new files"]],
    [certificate, well, ["No certificate is missing or overdue any more"]],
    [certificate, withB({ status: "dead" }), ["b:4043 does not answer"]],
  ];
  for (const [before, after, expected, facts = {}] of cases) {
    assertEquals(
      play([before, 400], [after, 4000, facts]).slice(1).map((text) => text.replace(/^\d+: /, "")),
      expected,
    );
  }
});

Deno.test("a stuck mirror is sent once, and again only if more files are stuck", () => {
  const laptop = { machine: "laptop", path: "/a", folder: "", waiting: 0, stuck: [], seenAt: Date.now() };
  const phase = (state: ListedMirror["state"], stuckCount: number, more = {}) =>
    [well, 100_000, { mirrors: [{ ...laptop, state, stuckCount, ...more }] }] as const;
  const sleepsAndStarts = [
    phase("away", 2),
    phase("behind", 0),
    phase("stuck", 2, { machine: "new", computer: "laptop" }),
  ];
  assertEquals(play(phase("stuck", 2), ...sleepsAndStarts, phase("stuck", 1), phase("stuck", 3), phase("current", 0)), [
    "1800: The mirror on laptop cannot transfer 2 files",
    "500000: The mirror on laptop cannot transfer 3 files",
    "600030: The mirror on laptop is up to date again",
  ]);
  assertEquals(play(phase("away", 1, { busyCount: 1 })), [], "the lid was closed during a recording");
});

Deno.test("a holiday begins and ends once, although the laptop gets a name, and its mirrors return one by one", () => {
  const phase = (back: readonly string[], more = {}) => {
    const idle = { machine: "laptop", folder: "", state: "away", waiting: 0, stuck: [], stuckCount: 0 } as const;
    const mirrors = ["/a", "/b"].map((path) => ({
      ...idle,
      ...more,
      path,
      seenAt: back.includes(path) ? Date.now() : 0,
    }));
    return [well, 100_000, { mirrors }] as const;
  };
  const named = [[], ["/a"], ["/a", "/b"]].map((back) => phase(back, { computer: "ada" }));
  assertEquals(play(phase([]), ...named).slice(1), ["300030: The mirror on ada is back"]);
});

Deno.test("the manual has each kind of problem, with the time after which it is sent", needs("read"), () => {
  const unitMs: Record<string, number> = { s: 1000, min: 60_000, hour: 3_600_000, day: 86_400_000 };
  const rows = [...readPage("docs/reference/monitoring.md").matchAll(/^\| `(\w+)` +\|.*\| (\d+) (\w+) +\|/gm)];
  assertEquals(rows.map(([, kind]) => kind), [...problemKinds]);
  for (const [, kind = "", count, unit = ""] of rows) {
    const news = new ProblemNotifications();
    const problems = [{ kind, key: kind, since: 0, title: "", risk: "", steps: [] }];
    news.look({ problems, dismissed: 0, servers: [] }, {}, { now: 0, date: 0 });
    assertEquals(news.dueAt, Number(count) * (unitMs[unit] ?? 0), kind);
  }
});

Deno.test("a problem gets no all-clear while another sender finds it", () => {
  const [news, told] = [new ProblemNotifications(), { "gone b": { kind: "gone", server: "b", at: 0 } }];
  const countAt = (now: number, seenByOthers: string[]) =>
    news.look(healthWith(well), told, { now, date: now, seenByOthers }).states.length;
  assertEquals([countAt(0, ["gone b"]), countAt(60_000, ["gone b"]), countAt(90_000, [])], [0, 0, 1]);
});
