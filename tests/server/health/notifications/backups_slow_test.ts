/** Backups that fail or stop running are told: in the status, on the page, and to a webhook. */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { existsSync } from "node:fs";
import {
  backupsMax,
  currentBackups,
  troubleOf,
  withInstallation,
  withReport,
} from "../../../../lib/protocol/internal_files/backup_states.ts";
import type { ListedBackup } from "../../../../lib/protocol/internal_files/mirror_list.ts";
import { HealthNotes } from "../../../../lib/server/health/health_notes.ts";
import { Jobs } from "../../../../lib/server/jobs.ts";
import { Courier } from "../../../../lib/server/health/notifications/courier.ts";
import { Notifier } from "../../../../lib/server/health/notifications/notifier.ts";
import { reportInstallation } from "../../../../lib/features/backup/backup_report.ts";
import { readMirrorList } from "../../../../lib/sync/listed_mirrors.ts";
import { MirrorFile } from "../../../../lib/web/api/mirror_file.ts";
import { testWithoutSite } from "../../../cli/owner.ts";
import { healthWith, memberOf } from "../../../status/seen_servers.ts";
import { eventually } from "../../../support/eventually.ts";
import { testWithNet } from "../../../support/permission.ts";
import { FakeBackend } from "../../../web/fake_backend.ts";
import { replaceMethod } from "../../double.ts";
import { FakeWebhook } from "../../fake_webhook.ts";
import { fakeHealth } from "./fake_health.ts";

const dayMs = 86_400_000;

function afterDays(days: readonly number[], path = "/a"): readonly ListedBackup[] {
  return days.reduce<readonly ListedBackup[]>(
    (list, day) => withReport(list, { machine: "nas", path, triedAt: day * dayMs }),
    [],
  );
}

Deno.test("a backup that has run on three days is late after days, or after more than its usual interval", () => {
  const cases = [
    [[0], 300, undefined],
    [[0, 1], 300, undefined],
    [[0, 0.1, 0.2, 0.3, 1], 300, undefined],
    [[0, 1, 2], 4, undefined],
    [[0, 1, 2], 5, "late"],
    [[0, 7, 14], 22, undefined],
    [[0, 7, 14], 25, "late"],
    [[0, 0.1, 7, 7.1, 14, 14.1], 22, undefined],
    [[0, 30, 31], 34, "late"],
    [[0, 1, 2, 40], 43, "late"],
    [[0, 7, 14, 15], 21, undefined],
  ] as const;
  for (const [days, today, expected] of cases) {
    const troubles = afterDays(days).map((backup) => troubleOf(backup, today * dayMs));
    assertEquals(troubles, [expected], `${days} on day ${today}`);
  }
});

Deno.test("the list keeps ten occasional backups for a year, and the expected ones for good", () => {
  const pathsOn = (today: number, ...lists: (readonly ListedBackup[])[]) =>
    currentBackups(lists.flat(), today * dayMs).map(({ path }) => path);
  const many = (days: number[]) => Array.from({ length: backupsMax + 1 }, (_, index) => afterDays(days, `/${index}`));
  assertEquals(pathsOn(300, ...many([0]), afterDays([0, 1, 2])).slice(9), ["/9", "/a"]);
  assertEquals(pathsOn(400, ...many([0]), afterDays([0, 1, 2])), ["/a"]);
  assertEquals(pathsOn(2, ...many([0, 1, 2])).length, backupsMax);
});

Deno.test("an installed backup is expected from its first installation on, and is no success", () => {
  const on = (day: number) => ({ machine: "nas", path: "/a", triedAt: day * dayMs });
  const install = (list: readonly ListedBackup[], day: number) =>
    withInstallation(list, { ...on(day), periodMs: dayMs });
  const troublesOn = (day: number, list: readonly ListedBackup[]) => list.map((one) => troubleOf(one, day * dayMs));
  const lists = {
    "new": install([], 10),
    "installed twice": install(install([], 10), 12),
    "made by hand long before": install(afterDays([0]), 10),
    "made by hand afterwards": withReport(install([], 9), on(10)),
  };
  for (const [name, list] of Object.entries(lists)) {
    assertEquals([...troublesOn(12, list), ...troublesOn(13, list)], [undefined, "late"], name);
  }
  assertEquals(lists.new[0]?.doneAt, undefined);
  assertEquals(troublesOn(1, install(withReport([], { ...on(0), failure: "full" }), 1)), ["failed"]);
});

Deno.test("a backup is known by its computer, and by its host name only without one", () => {
  const cases = [
    [{ machine: "a", computer: "c" }, { machine: "b", computer: "c" }, 1],
    [{ machine: "a" }, { machine: "a", computer: "c" }, 1],
    [{ machine: "a", computer: "c" }, { machine: "a", computer: "d" }, 2],
    [{ machine: "a" }, { machine: "b" }, 2],
  ] as const;
  const run = { path: "/a", triedAt: 0 };
  for (const [first, second, count] of cases) {
    assertEquals(withReport([{ ...run, ...first }], { ...run, ...second }).length, count);
  }
  const withGhost = ["new", "old"].map((machine) => ({ ...run, machine, computer: "c" }));
  assertEquals(currentBackups(withGhost, 0), withGhost.slice(0, 1));
});

testWithoutSite("an installation lists its backup in place of the former one, and a key cannot", async (owner) => {
  await reportInstallation(owner.context(), { folder: "/old" });
  await reportInstallation(owner.context(), { folder: "/new", replaces: "/old" });
  owner.logIn(await owner.addKey({ name: "ada", write: [""], read: [] }));
  const installedBackup = { path: "/key", periodMs: 1, replaces: "/new" };
  await owner.context().ask((client) => client.watch("", "", { installedBackup }));
  await assertRejects(() => reportInstallation(owner.context(), { folder: "/key" }));
  owner.logIn();
  const { output } = await owner.run("status");
  assertMatch(output.match(/^backup .*/gm)?.join("\n") ?? "", /^backup .*:\/new: installed .*, not run yet$/);
});

testWithoutSite("a dismissed backup is a problem again when it runs and fails", async (owner) => {
  for (const _ of [1, 2, 3]) {
    await assertRejects(() => owner.run("backup ~/disk --report-failure unplugged"));
    const [, id] = /The reason: unplugged[^]*--dismiss (\w+)/.exec((await owner.run("status")).output) ?? [];
    await owner.run(`status --dismiss ${id}`);
    assert(!/backup/.test((await owner.run("status")).output));
  }
});

testWithoutSite(
  "a nightly backup without its disk is a failed one, writes nothing, and stays expected",
  async (owner) => {
    await assertRejects(
      () => owner.run("backup ~/disk --nightly --report-failure unmounted"),
      Error,
      "No backup was made",
    );
    assertMatch((await owner.run("status")).output, /^backup .*disk: never complete; failed .*: unmounted$/m);
    assert(!existsSync(owner.path("disk")));
    const { backups } = await owner.context().ask(async (client) => readMirrorList(client, await client.status()));
    const afterGap = backups.map((backup) => ({ ...backup, triedAt: 0, intervalMs: 30 * dayMs }));
    assertEquals(afterGap.map((backup) => troubleOf(backup, 3 * dayMs)), ["late"]);
  },
);

testWithoutSite("the status and the page show a backup, and why it has failed", async (owner) => {
  using _ = replaceMethod(Deno.stderr, "isTerminal", () => () => false);
  const alerts = async () => {
    const url = new URL("_ring/mirrors.json", owner.ring.server().web);
    const headers = { Authorization: `Bearer ${owner.secret?.reveal()}` };
    const { alerts } = await (await fetch(url, { headers })).json();
    return alerts.map(({ title }: { title: string }) => title).join();
  };
  owner.save({ "a.txt": "a", "disk/other": "b" });
  await owner.run("put ~/a.txt");
  await assertRejects(() => owner.run("backup ~/disk"));
  assertMatch((await owner.run("status")).output, /^backup .*disk: never .*failed .*other files/m);
  assertMatch(await alerts(), /^The backup on \S+ has failed$/);
  owner.save({ "disk/other": undefined });
  await owner.run("backup ~/disk");
  assertMatch((await owner.run("status")).output, /^backup .*disk: last complete \w+ at [\d:]+$/m);
  assertEquals(await alerts(), "");
});

testWithNet("each trouble of a backup is sent once, without its folder", async () => {
  await using webhook = new FakeWebhook();
  const backend = new FakeBackend();
  const file = new MirrorFile(backend);
  const start = () => {
    const sender = { self: "a", address: "a:4043", page: undefined, members: () => [memberOf("a")] };
    const notifier = new Notifier({
      ...sender,
      backend,
      notes: new HealthNotes(undefined),
      health: fakeHealth(async () => healthWith({ a: {} }, { backups: (await file.read()).backups })),
      courier: new Courier({ url: webhook.url, settleMs: 1 }, sender),
    });
    const jobs = new Jobs({ lookMs: 2 });
    jobs.start([notifier]);
    return { [Symbol.asyncDispose]: () => jobs.close() };
  };
  const report = (fields: { path: string; triedAt: number; failure?: string }) =>
    file.change((list) => ({
      ...list,
      backups: withReport(list.backups, { machine: "nas", periodMs: dayMs, ...fields }),
    }));
  await using _ = start();
  await report({ path: "/secret", triedAt: Date.now(), failure: "secret.txt is in the way" });
  await eventually(() => webhook.texts.length > 0);
  await report({ path: "/secret", triedAt: Date.now(), failure: "secret.txt is still in the way" });
  await report({ path: "/other/secret", triedAt: Date.now() - 4.5 * dayMs });
  await eventually(() => webhook.texts.length > 1);
  assertEquals(webhook.texts.map((text) => text.split("\n")[0]), [
    "The backup on nas has failed",
    "The backup on nas has not succeeded for 4 days",
  ]);
  assert(!/secret/.test(webhook.texts.join()));
});
