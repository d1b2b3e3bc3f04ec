/** The list of mirrors: servers keep it, and only the owner sees it. */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { existsSync } from "node:fs";
import { RingError } from "../../../../lib/client/ring_error.ts";
import { optional } from "../../../../lib/protocol/field.ts";
import {
  currentList,
  decodeMirrorList,
  fitText,
  type ListedMirror,
  mirrorsMax,
  readMirrorReport,
} from "../../../../lib/protocol/internal_files/mirror_list.ts";
import { internalNames } from "../../../../lib/protocol/internal_files/names.ts";
import type { MirrorReport } from "../../../../lib/protocol/requests.ts";
import { hostName } from "../../../../lib/sync/host_name.ts";
import { readText } from "../../../../lib/sync/ring_files.ts";
import { type Owner, testWithoutSite } from "../../../cli/owner.ts";
import { eventually } from "../../../support/eventually.ts";
import { needs } from "../../../support/permission.ts";
import { FakeWebhook } from "../../fake_webhook.ts";
import { Ring } from "../../ring.ts";

const current = { machine: "laptop", path: "/docs", state: "current", waiting: 0, stuck: [], stuckCount: 0 } as const;
const conflict = { id: "1", type: "conflict", count: 1, name: "docs/salary.txt" } as const;
const report: MirrorReport = {
  ...current,
  state: "stuck",
  stuckCount: 3,
  events: [conflict],
  stuck: [{ name: "tax.pdf", reason: "the disk is full" }],
};

/** Connects a mirror, and waits until it is listed. */
async function connect(owner: Owner, mirror = report): Promise<Disposable> {
  const client = await owner.context().connect();
  await client.watch("docs/", "", { mirror });
  if (owner.secret !== undefined) owner.logIn();
  await untilStatus(owner, /laptop.*behind/);
  return { [Symbol.dispose]: () => client.close() };
}

/** Asks once more at the end: a status reads its verdict before its mirrors, and a report may arrive in between. */
async function untilStatus(owner: Owner, text: RegExp): Promise<string> {
  const status = async () => (await owner.run("status")).output;
  await eventually(async () => text.test(await status()), { what: `${text}` });
  return await status();
}

async function getList(owner: Owner, password?: string): Promise<{ status: number; text: string }> {
  const headers: HeadersInit = password ? { Authorization: `Bearer ${password}` } : {};
  const answer = await fetch(new URL("/_ring/mirrors.json", owner.ring.server().web), { headers });
  return { status: answer.status, text: await answer.text() };
}

testWithoutSite("a mirror is listed while it runs and afterwards, outside the history", async (owner) => {
  const { digest } = await owner.context().status();
  {
    using _ = await connect(owner);
    const { output } = await owner.run("status");
    assertMatch(output, /laptop:\/docs of docs\/: behind, 3 stuck\n +stuck +tax.pdf: the disk is full\n.*2 more/);
    assertMatch(output, /laptop found 1 conflict .*: docs\/salary.txt/);
  }
  await untilStatus(owner, /last seen .*, 3 stuck/);
  using _ = await connect(owner);
  const { json } = await owner.run("status");
  assertEquals([json.mirroredFolders, json.mirrorEvents].map((list) => Object(list).length), [1, 1]);
  assertEquals(json.files, 0);
  await owner.context().ask(async (client) => {
    assertEquals(await Array.fromAsync(client.log()), []);
    assertEquals((await client.status()).mirrorDigest, digest);
  });
});

testWithoutSite("a missing folder is reported, also behind a link, but only that of a listed mirror", async (owner) => {
  const { machine: _, ...nameless } = report;
  const mirror = { ...nameless, ...optional("machine", hostName()), path: owner.path("disk/docs") };
  await owner.context().ask((client) => client.watch("docs/", "", { mirror }));
  await untilStatus(owner, /last seen/);
  Deno.symlinkSync("disk/docs", owner.path("docs"));
  await owner.run("mirror ~/typo --report-missing");
  assert(!/gone|typo/.test((await owner.run("status")).output));
  await owner.run("mirror ~/docs --report-missing");
  assertMatch((await owner.run("status")).output, /disk\/docs of docs\/: its folder is gone[^]*\n1 problem/);
  assert(!existsSync(owner.path("typo")) && !existsSync(owner.path("disk")));
});

testWithoutSite("dismissed stuck files are a problem again only when another one is stuck", async (owner) => {
  const statusWith = async (names: readonly string[], reason: string) => {
    const stuck = names.map((name) => ({ name, reason }));
    using _ = await connect(owner, { ...report, stuck, stuckCount: stuck.length });
    return await untilStatus(owner, new RegExp(reason));
  };
  await owner.run(/status --dismiss \w+/.exec(await statusWith(["x", "y"], "9 MB are missing"))?.[0] ?? "");
  assertMatch(await statusWith(["y"], "3 MB are missing"), /All is well/);
  assertMatch(await statusWith(["y", "z"], "4 MB are missing"), /^1 problem/m);
});

testWithoutSite("a mirror with a key is listed, and only the secret opens the list", async (owner) => {
  const key = await owner.addKey({ name: "ada", write: [""], read: [] });
  owner.logIn(key);
  using _ = await connect(owner);
  assertMatch((await getList(owner, owner.secret?.reveal())).text, /tax\.pdf.*"key": ?"ada"/s);
  assertEquals([(await getList(owner)).status, (await getList(owner, key)).status], [401, 403]);
  owner.logIn(key);
  assert(!(await owner.run("status")).output.includes("laptop"));
  await assertRejects(() => owner.context().ask((client) => client.get(internalNames.mirrors)), RingError);
});

testWithoutSite("without a secret, the list has no names that need a password", async (owner) => {
  using _ = await connect(owner);
  assertMatch((await getList(owner)).text, /tax\.pdf/);
  owner.save({ "_headers": "/docs/*\n  Basic-Auth: ada:password\n" });
  await owner.run("put ~/_headers");
  const { text } = await getList(owner);
  assert(!/tax|salary/.test(text), text);
}, { hasSecret: false });

Deno.test("an event at one server reaches the webhook of another once, without names", needs("net"), async () => {
  await using webhook = new FakeWebhook();
  const notify = { url: webhook.url, lookMs: 5, settleMs: 10 };
  await using ring = await Ring.start({ size: 2, server: { notify } });
  using wire = await ring.connect(1);
  const deletion = { id: "2", type: "deletion", count: 200, name: "docs/a", command: "2albz8lzdi" } as const;
  const news = () => webhook.texts.filter((text) => text.startsWith("The mirror"));
  // Both servers know by then which of them sends.
  await eventually(async () => {
    const { body } = await wire.ask({ type: "GET", item: "_ring/notices/told.json" });
    return Object.keys(body.length > 0 ? JSON.parse(new TextDecoder().decode(body)).tested : {}).length === 2;
  });
  for (const [index, events] of [[conflict], [conflict, deletion]].entries()) {
    await wire.ask({ type: "WATCH", prefix: "", after: "", mirror: { ...current, events } });
    await eventually(() => news().length > index);
  }
  const [first = "", second = "", ...others] = news();
  assertMatch(first, /^The mirror on laptop found 1 conflict/);
  assertMatch(second, /^The mirror on laptop deleted 200 files\n.*ring undo 2albz8lzdi/);
  assert(others.length === 0 && !/salary|docs|conflict/.test(second) && !/salary|docs/.test(first));
});

Deno.test("the list drops mirrors that an older release has given up, and those with keys first", () => {
  const [day, now] = [24 * 3_600_000, Date.UTC(2026, 0)];
  const members = (["alive", "dead"] as const).map((status) => ({
    id: status,
    status,
    incarnation: 1,
    address: "a:1",
    position: "",
  }));
  const at = (machine: string, days: number, more: Partial<ListedMirror>): ListedMirror => ({
    ...current,
    machine,
    folder: "",
    seenAt: now - days * day,
    ...more,
  });
  const listed = (mirrors: readonly ListedMirror[]) =>
    currentList({ mirrors, events: [], backups: [] }, { members, now }).mirrors.map((one) =>
      `${one.machine} ${one.state}`
    );
  assertEquals(
    listed([
      at("sold", 31, { state: "away" }),
      at("asleep", 29, { state: "away" }),
      at("cut off", 1, { server: "dead" }),
      at("moved", 0, { server: "dead" }),
      at("moved", 2, { server: "alive" }),
    ]),
    ["moved current", "cut off away", "asleep away"],
  );
  const guests = Array.from({ length: mirrorsMax }, (_, index) => at(`${index}`, 0, { key: "ada", server: "alive" }));
  const full = listed([...guests, at("own", 9, { state: "away" })]);
  assertEquals([full.length, full[0]], [mirrorsMax, "own away"]);
});

Deno.test("any text fits into a report", () => {
  for (const text of ["a".repeat(5000), "😀".repeat(999), "\ud800"]) {
    const path = fitText(text);
    assertEquals(readMirrorReport({ ...report, path }, "report").path, path);
  }
});

testWithoutSite("the entries that an older release still shows stay listed until they are dismissed", async (owner) => {
  const ago = (days: number) => Date.now() - days * 86_400_000;
  const mirrors = [20, 31].map((days) => ({
    ...current,
    path: `/${days}`,
    folder: "",
    state: "away",
    seenAt: ago(days),
  }));
  const backups = [90, 101].map((days) => ({ machine: "nas", path: `/${days}`, triedAt: ago(days), intervalMs: 1 }));
  const body = new TextEncoder().encode(JSON.stringify({ version: 1, mirrors, events: [], backups }));
  await owner.context().ask((client) => client.put(internalNames.mirrors, { size: body.length, body }));
  const stored = await eventually(async () => {
    const list = decodeMirrorList(await owner.context().ask((client) => readText(client, internalNames.mirrors)));
    return list.isLasting && list;
  });
  const inAYear = currentList(stored, { members: [], now: ago(-365) });
  assertEquals([...inAYear.mirrors, ...inAYear.backups].map(({ path }) => path), ["/20", "/90"]);
  const dismissals = (await owner.run("status")).output.match(/status --dismiss \w+/g) ?? [];
  assertEquals(dismissals.length, 2);
  for (const command of dismissals) await owner.run(command);
  const { exitCode, json } = await owner.run("status --check");
  assertEquals([exitCode, json.mirroredFolders, json.backups], [0, [], []]);
  assert(!/laptop|nas/.test((await getList(owner, owner.secret?.reveal())).text));
});
