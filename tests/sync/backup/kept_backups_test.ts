/** Which kept backups stay, and when a backup is on the disk. */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { basename, relative } from "node:path";
import { expiredBackups, listBackups } from "../../../lib/sync/backup/kept_backups.ts";
import { type Owner, testAsOwner } from "../../cli/owner.ts";
import { replaceMethod } from "../../server/double.ts";

const days = ["2025-12-31", "2026-01-05", "2026-01-31", "2026-04-01", "2026-04-30", "2026-05-01", "2026-05-02"];

for (
  const [last, monthly, staying] of [
    [2, 0, ["2026-05-01", "2026-05-02"]],
    [0, 1, ["2026-05-02"]],
    [0, 3, ["2026-01-31", "2026-04-30", "2026-05-02"]],
    [3, 2, ["2026-04-30", "2026-05-01", "2026-05-02"]],
    [2, 12, ["2025-12-31", "2026-01-31", "2026-04-30", "2026-05-01", "2026-05-02"]],
  ] as const
) {
  Deno.test(`the last ${last} backups and ${monthly} months are ${staying.join(" ")}`, () => {
    const pathOf = (day: string) => `nas/${day}_02-00-00`;
    const expired = expiredBackups(days.map(pathOf), { last, monthly });
    assertEquals(days.filter((day) => !expired.includes(pathOf(day))), [...staying]);
  });
}

testAsOwner("--keep-monthly works without --keep, and a dry run names the same backups", async (owner) => {
  await owner.send({ method: "PUT", target: "/a", body: "a" });
  for (const day of ["2020-01-09", "2020-02-01", "2020-02-09"]) {
    const { json } = await owner.run("backup ~/b --keep 9");
    Deno.renameSync(String(json.folder), owner.path(`b/${day}_02-00-00`));
  }
  const before = listBackups(owner.path("b"));
  assertEquals((await owner.run("backup ~/b --keep-monthly 2 --dry-run")).json.deleted, before.slice(0, 2));
  const { json } = await owner.run("backup ~/b --keep-monthly 2");
  assertEquals(listBackups(owner.path("b")), [...before.slice(2), String(json.folder)]);
});

testAsOwner("a refused backup names the last one for a restore", async (owner) => {
  for (const name of ["a", "b", "c"]) await owner.send({ method: "PUT", target: `/${name}`, body: name });
  const { json } = await owner.run("backup ~/b --keep 2");
  await owner.run("delete / --yes");
  await assertRejects(() => owner.run("backup ~/b --keep 2"), Error, `--from ${json.folder}`);
});

/** Runs a command, and returns its syncs, renames and removals of folders. Names of backups are `DATE`. */
async function traceOf(owner: Owner, line: string): Promise<readonly string[]> {
  const calls: string[] = [];
  const note = (call: string, path: string | URL) =>
    calls.push(`${call} ${relative(owner.home, String(path)).replace(/\d{4}-[\d_-]+/, "DATE") || "."}`);
  const watch = (file: Deno.FsFile, path: string | URL) => {
    for (const method of ["sync", "syncData"] as const) {
      const sync = file[method].bind(file);
      file[method] = () => sync().then(() => void note("sync", String(path).replace(/\.ring-\w+\.part/, "part")));
    }
    return file;
  };
  using _open = replaceMethod(Deno, "open", (open) => async (path, how) => watch(await open(path, how), path));
  using _openSync = replaceMethod(Deno, "openSync", (open) => (path, how) => watch(open(path, how), path));
  using _rename = replaceMethod(Deno, "renameSync", (rename) => (from, to) => {
    rename(from, to);
    note("rename to", to);
  });
  using _remove = replaceMethod(Deno, "removeSync", (remove) => (path, how) => {
    remove(path, how);
    if (how?.recursive && !basename(String(path)).startsWith(".")) note("remove", path);
  });
  assertEquals((await owner.run(line)).exitCode, 0);
  return calls;
}

testAsOwner("files, folders, the list and the name of a backup are synced before an older one goes", async (owner) => {
  for (const name of ["same/a", "new/a"]) await owner.send({ method: "PUT", target: `/${name}`, body: "1" });
  assertEquals((await traceOf(owner, "backup ~/b --keep 1"))[0], "sync .");
  await owner.send({ method: "PUT", target: "/new/a", body: "2" });
  for (const folder of ["empty/", "same/"]) await owner.mark(folder);
  const calls = await traceOf(owner, "backup ~/b --keep 1");
  const after = calls.slice(calls.indexOf("rename to b/incomplete/new/a") + 1);
  assertEquals(
    after.slice(0, -6).sort(),
    ["", "/.ringprivate", "/empty", "/new", "/new/a", "/same"].map((path) => `sync b/incomplete${path}`),
  );
  assertEquals(after.slice(-6), [
    "sync b/incomplete/part",
    "rename to b/incomplete/.ringbackup",
    "sync b/incomplete",
    "rename to b/DATE",
    "sync b",
    "remove b/DATE",
  ]);
});

testAsOwner(
  "the files of an interrupted backup are synced by the next one, and unchanged ones are not",
  async (owner) => {
    await owner.send({ method: "PUT", target: "/a", body: "a" });
    await owner.run("backup ~/b");
    assert(!(await traceOf(owner, "backup ~/b")).includes("sync b/a"));
    const list = owner.path("b/.ringbackup");
    Deno.writeTextFileSync(list, Deno.readTextFileSync(list).replace('Z"}', 'Z","pending":true}'));
    assert((await traceOf(owner, "backup ~/b")).includes("sync b/a"));
  },
);

testAsOwner("no older backup goes if the disk fails to sync the new one", async (owner) => {
  await owner.send({ method: "PUT", target: "/a", body: "1" });
  const { json } = await owner.run("backup ~/b --keep 1");
  await owner.send({ method: "PUT", target: "/a", body: "2" });
  using _ = replaceMethod(Deno, "openSync", (open) => (path, how) => {
    const file = open(path, how);
    if (String(path).endsWith("/a")) file.sync = () => Promise.reject(new Error("Input/output error (os error 5)"));
    return file;
  });
  assertMatch(String(await assertRejects(() => owner.run("backup ~/b --keep 1"))), /Cannot write .*input\/output/);
  assertEquals(listBackups(owner.path("b")), [String(json.folder)]);
});
