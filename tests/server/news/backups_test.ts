/** Backups that fail or stop running are told: in the status, on the page, and to a webhook. */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { existsSync } from "node:fs";
import {
  backupsMax,
  currentBackups,
  type ListedBackup,
  troubleOf,
  withReport,
} from "../../../lib/protocol/own_files/backup_states.ts";
import { Jobs } from "../../../lib/server/jobs.ts";
import { Notifier } from "../../../lib/server/news/notifier.ts";
import { readMirrorList } from "../../../lib/sync/mirror/report/listed_mirrors.ts";
import { MirrorFile } from "../../../lib/web/api/mirror_file.ts";
import { testWithoutSite } from "../../cli/owner.ts";
import { healthWith } from "../../status/seen_servers.ts";
import { eventually } from "../../support/eventually.ts";
import { testWithNet } from "../../support/permission.ts";
import { FakeBackend } from "../../web/fake_backend.ts";
import { replaceMethod } from "../double.ts";
import { FakeWebhook } from "../fake_webhook.ts";
import { fakeHealth } from "./fake_health.ts";

const dayMs = 86_400_000;

function afterDays(days: readonly number[], path = "/a"): readonly ListedBackup[] {
  return days.reduce<readonly ListedBackup[]>(
    (list, day) => withReport(list, { machine: "nas", path, triedAt: day * dayMs }),
    [],
  );
}

Deno.test("a backup is late after days, or after more than its usual interval", () => {
  const cases = [
    [[0], 2, undefined],
    [[0], 3, "late"],
    [[0, 1], 4, "late"],
    [[0, 7], 15, undefined],
    [[0, 7], 18, "late"],
    [[0, 30, 31], 34, "late"],
    [[0, 1, 2, 40], 43, "late"],
    [[0, 7, 14, 15], 21, undefined],
  ] as const;
  for (const [days, today, expected] of cases) {
    const troubles = afterDays(days).map((backup) => troubleOf(backup, today * dayMs));
    assertEquals(troubles, [expected], `${days} on day ${today}`);
  }
});

Deno.test("the list drops a single backup that another folder has followed, but no old one", () => {
  const pathsOn = (today: number, ...lists: (readonly ListedBackup[])[]) =>
    currentBackups(lists.flat(), today * dayMs).map(({ path }) => path);
  assertEquals(pathsOn(5, afterDays([0]), afterDays([5], "/b")), ["/b"]);
  assertEquals(pathsOn(5, afterDays([0, 1]), afterDays([5], "/b")), ["/a", "/b"]);
  const many = Array.from({ length: backupsMax + 1 }, (_, index) => afterDays([0], `/${index}`));
  assertEquals(pathsOn(0, ...many).length, backupsMax);
  assertEquals(pathsOn(102, afterDays([0, 1])), ["/a"]);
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
    const notifier = new Notifier({
      self: "a",
      address: "a:4043",
      page: undefined,
      backend,
      members: () => [{ id: "a", incarnation: 1, status: "alive", address: "a:4043", position: "a" }],
      health: fakeHealth(async () => healthWith({ a: {} }, { backups: (await file.read()).backups })),
      notify: { url: webhook.url, settleMs: 1 },
    });
    const jobs = new Jobs({ lookMs: 2 });
    jobs.start([notifier]);
    return { [Symbol.asyncDispose]: () => jobs.close() };
  };
  const report = (fields: { path: string; triedAt: number; failure?: string }) =>
    file.change((list) => ({ ...list, backups: withReport(list.backups, { machine: "nas", ...fields }) }));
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
