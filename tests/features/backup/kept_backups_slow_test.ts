/** Which kept backups stay, and when a backup is on the disk. */
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { basename, relative } from "node:path";
import { expiredBackups, listBackups } from "../../../lib/features/backup/kept_backups.ts";
import { type Owner, testWithoutSite } from "../../cli/owner.ts";
import { useTerminal } from "../../cli/terminal.ts";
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

/** Makes three backups of two months with these flags, and returns their folders. */
async function backUpMonths(owner: Owner, flags: string): Promise<readonly string[]> {
  await owner.send({ method: "PUT", target: "/a", body: "a" });
  for (const day of ["2020-01-09", "2020-02-01", "2020-02-09"]) {
    const { json } = await owner.run(`backup ~/b ${flags}`);
    Deno.renameSync(String(json.folder), owner.path(`b/${day}_02-00-00`));
  }
  return listBackups(owner.path("b"));
}

for (
  const [first, then, deletedDays] of [
    ["--keep 3 --keep-monthly 12", "", []],
    ["--keep 3 --keep-monthly 12", "--keep 1", ["02-01"]],
    ["--keep 3 --keep-monthly 12", "--keep-monthly 0", ["01-09"]],
    ["--keep 9", "--keep-monthly 2", []],
    ["--keep-monthly 9", "--keep-monthly 2", ["01-09"]],
    ["--keep-monthly 9", "--keep-monthly 0", ["01-09", "02-09"]],
  ] as const
) {
  testWithoutSite(
    `after backups with "${first}", one with "${then}" deletes and names [${deletedDays}]`,
    async (owner) => {
      const [before, line] = [await backUpMonths(owner, first), `backup ~/b ${then}`.trim()];
      // Without --keep, only the newest backup of a month stays.
      const days = first.includes("--keep ") ? deletedDays : [...deletedDays, "02-01"].sort();
      const expected = days.map((day) => owner.path(`b/2020-${day}_02-00-00`));
      assertEquals((await owner.run(`${line} --dry-run`)).json.deleted, expected);
      const { json, output } = await owner.run(line);
      assertEquals(json.deletedBackups, expected);
      for (const path of expected) assertStringIncludes(output, `deleted the backup ${path}`);
      assertEquals(listBackups(owner.path("b")), [
        ...before.filter((path) => !expected.includes(path)),
        `${json.folder}`,
      ]);
    },
  );
}

testWithoutSite("a folder that has not recorded its flags loses several backups only to both flags", async (owner) => {
  for (const path of await backUpMonths(owner, "--keep 9")) {
    const list = `${path}/.ringbackup`;
    Deno.writeTextFileSync(list, Deno.readTextFileSync(list).replace(/"retention":.*?\],/, ""));
  }
  await assertRejects(() => owner.run("backup ~/b"), Error, "add --keep and --keep-monthly");
  for (const flag of ["--keep 1", "--keep-monthly 1"]) {
    const { exitCode, json, output } = await owner.run(`backup ~/b ${flag}`);
    assertEquals([exitCode, json.deletedBackups], [0, []]);
    assertStringIncludes(output, "both --keep and --keep-monthly");
  }
  await owner.run("backup ~/b --keep 1 --keep-monthly 0");
  assertEquals(listBackups(owner.path("b")).length, 1);
});

testWithoutSite("backups go on after a large cleanup, and the last one before it stays until --yes", async (owner) => {
  for (const name of ["a", "b", "c"]) await owner.send({ method: "PUT", target: `/${name}`, body: name });
  const held = String((await owner.run("backup ~/b --keep 1")).json.folder);
  await owner.run("delete / --yes");
  assertEquals((await owner.run("backup ~/b --dry-run")).json.deleted, []);
  for (const night of ["1", "2", "3"]) {
    await owner.send({ method: "PUT", target: "/new", body: night });
    const { exitCode, json, output } = await owner.run("backup ~/b --keep 1");
    assertEquals([exitCode, json.heldBackups, Deno.readTextFileSync(`${json.folder}/new`)], [1, [held], night]);
    assertStringIncludes(output, `--from ${held}`);
    assertEquals(listBackups(owner.path("b")), [held, String(json.folder)]);
    // As if this one had been interrupted.
    if (night === "1") Deno.renameSync(String(json.folder), owner.path("b/incomplete"));
  }
  assertStringIncludes((await owner.run("status")).output, basename(held));
  assertStringIncludes((await owner.run("restore / --from ~/b --dry-run")).output, `--from ${held}`);
  const { exitCode, json } = await owner.run("backup ~/b --yes");
  assertEquals([exitCode, listBackups(owner.path("b"))], [0, [json.folder]]);
  assert(!(await owner.run("status")).output.includes(basename(held)));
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

testWithoutSite(
  "files, folders, the list and the name of a backup are synced before an older one goes",
  async (owner) => {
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
  },
);

testWithoutSite(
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

testWithoutSite("no older backup goes if the disk fails to sync the new one", async (owner) => {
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

testWithoutSite("a private folder from before `ring site` comes back without the site's `_headers`", async (owner) => {
  await owner.send({ method: "PUT", target: "/_headers", body: "/*\n  X-Frame-Options: DENY\n" });
  await owner.mark("Documents/");
  await owner.send({ method: "PUT", target: "/Documents/a", body: "a" });
  for (const line of ["backup ~/b", "site www/ --yes", "delete Documents/a", "restore Documents/ --from ~/b"]) {
    assertEquals((await owner.run(line)).exitCode, 0, line);
  }
  assertEquals(await owner.names(), ["Documents/a", "www/_headers"]);
});

testWithoutSite("a terminal asks before a dated backup gets today's files", async (owner) => {
  await owner.send({ method: "PUT", target: "/a", body: "old" });
  using terminal = useTerminal(false);
  const { folder } = (await owner.run("backup ~/b --keep 3")).json;
  await owner.send({ method: "PUT", target: "/a", body: "new" });
  await assertRejects(() => owner.run(`backup ${folder}/`), Error, "No backup was made");
  assertEquals([terminal.questions.length, Deno.readTextFileSync(`${folder}/a`)], [1, "old"]);
});
