/** `ring backup`, and the way back into an empty ring: everything is as it was. */
import { assertEquals, assertMatch, assertNotEquals, assertStringIncludes } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { BackedFile } from "../../../lib/sync/folder/backup_list.ts";
import { backedFile, listRecords } from "../../../lib/features/backup/backup_records.ts";
import type { Ring } from "../../server/ring.ts";
import { ask } from "../../web/exchange.ts";
import { clientOf, portOf, secretKey, startS3Ring, textsIn } from "../../features/s3/s3_ring.ts";
import { type CommandResult, Machine } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";

const connection = { timeoutMs: 20_000, secret: new Secret(secretKey) };

/** Runs a command of `ring` at the first server of a ring. */
async function run(machine: Machine, ring: Ring, ...args: readonly string[]): Promise<CommandResult> {
  const [host = "", port = ""] = ring.server().address.split(":");
  await Deno.writeTextFile(machine.path("secret"), secretKey, { mode: 0o600 });
  return await machine.run([...args, "--ip", host, "--port", port, "--secret-file", "secret"]);
}

/** Sends a request with the secret, and asserts that it succeeds. */
async function send(ring: Ring, request: string, body?: string): Promise<void> {
  const [method = "", target = ""] = request.split(" ");
  const headers = { "Authorization": `Bearer ${secretKey}` };
  const answer = await ask(portOf(ring), { method, target, headers, ...(body !== undefined && { body }) });
  assertEquals(answer.status < 300, true, `${request}: ${answer.status} ${answer.text}`);
}

async function statusOf(ring: Ring, name: string): Promise<number> {
  return (await ask(portOf(ring), { target: `/${name}` })).status;
}

/** All files of a ring as a backup has them, with the ring's own that belong to them. */
async function filesOf(ring: Ring): Promise<readonly BackedFile[]> {
  const client = await RingClient.connect(ring.server().address, connection);
  try {
    return (await listRecords(client, "")).map(backedFile);
  } finally {
    client.close();
  }
}

/** Stores one file of each kind. */
async function fill(ring: Ring): Promise<void> {
  const s3 = clientOf(ring);
  const fields = { "content-type": "application/x-pay", "cache-control": "no-store", "x-amz-meta-author": "Ada" };
  for (
    const [target, body, headers] of [
      ["/pay", "", {}],
      ["/pay/may.txt", "salaries", fields],
      ["/pay/a//b", "odd key", {}],
      ["/pay/both", "a file", {}],
      ["/pay/both/in", "in a folder", {}],
      ["/pay/open.txt", "for all", { "x-amz-acl": "public-read" }],
    ] as const
  ) {
    const { status, text } = await s3({ method: "PUT", target, body, headers });
    assertEquals(status, 200, text);
  }
  await send(ring, "MKCOL /empty");
  await send(ring, "PUT /index.html", "hello");
  await send(ring, `PUT /${"x".repeat(300)}.txt`, "a long name");
  const stars = '<D:set><D:prop><stars xmlns="urn:z">5</stars></D:prop></D:set>';
  await send(ring, "PROPPATCH /index.html", `<D:propertyupdate xmlns:D="DAV:">${stars}</D:propertyupdate>`);
}

testOnMachine("a ring that comes back from a backup is as it was", async (machine) => {
  await using ring = await startS3Ring();
  await fill(ring);
  const made = await run(machine, ring, "backup", "nas");
  assertEquals([made.code, made.stderr], [0, ""]);
  assertEquals(await Deno.readTextFile(machine.path("nas/pay/may.txt")), "salaries");
  assertEquals(await Deno.readTextFile(machine.path("nas/pay/both.file")), "a file");
  assertEquals((await Deno.stat(machine.path("nas/empty"))).isDirectory, true);

  await using other = await startS3Ring();
  const tested = await run(machine, other, "restore", "/", "--from", "nas", "--dry-run");
  assertMatch(tested.stdout, /\nnas: 7 to restore, 0 unchanged, 0 damaged\n$/);
  assertEquals(await filesOf(other), []);
  const restored = await run(machine, other, "restore", "/", "--from", "nas");
  assertEquals([restored.code, restored.stderr], [0, ""]);
  assertEquals(await filesOf(other), await filesOf(ring));
  for (const [name, status] of [["pay/may.txt", 401], ["pay/open.txt", 200]] as const) {
    assertEquals([await statusOf(ring, name), await statusOf(other, name)], [status, status]);
  }
  const list = await clientOf(other)({ method: "GET", target: "/pay?list-type=2" });
  assertEquals(textsIn(list, "Key"), ["a//b", "both", "both/in", "may.txt", "open.txt"]);
  const again = await run(machine, other, "restore", "/", "--from", "nas");
  assertMatch(again.stdout, /^nas: 0 restored, 7 unchanged\n/);
});

testOnMachine("a part of a private folder comes back private", async (machine) => {
  await using ring = await startS3Ring();
  await fill(ring);
  await send(ring, "PUT /club/_headers", "/*\n  Basic-Auth: ada:wonder\n");
  await send(ring, "PUT /club/2026/plan.txt", "plan");
  assertEquals((await run(machine, ring, "backup", "nas")).code, 0);
  await using other = await startS3Ring();
  await send(other, "PUT /pay/other.txt", "public");
  for (const name of ["pay/may.txt", "pay/both/", "club/2026/"]) {
    const { code, stderr } = await run(machine, other, "restore", name, "--from", "nas");
    assertEquals(code, 0);
    assertMatch(stderr, name.startsWith("club/") ? /^ring: The passwords of an older _headers work again.*\n$/ : /^$/);
  }
  const names = ["pay/other.txt", "pay/may.txt", "pay/both/in", "club/2026/plan.txt"];
  assertEquals(await Promise.all(names.map((name) => statusOf(other, name))), [200, 401, 401, 401]);
  const none = await run(machine, other, "restore", "pay/both/x", "--from", "nas");
  assertEquals([none.code, none.stderr], [3, 'ring: Cannot restore "pay/both/x": nas has no such file\n']);
});

testOnMachine("the next backup gets only changes, and goes on after an interruption", async (machine) => {
  await using ring = await startS3Ring();
  for (const name of ["a", "b", "c/d", "e"]) await send(ring, `PUT /${name}`, `1 ${name}`);
  await run(machine, ring, "backup", "nas");
  // The same size and date: only the content tells the difference.
  const { mtime } = await Deno.stat(machine.path("nas/a"));
  const client = await RingClient.connect(ring.server().address, connection);
  const body = new TextEncoder().encode("2 a");
  await client.put("a", { size: 3, body, modified: mtime?.getTime() ?? 0 });
  client.close();
  await send(ring, "DELETE /c/d");
  const second = await run(machine, ring, "backup", "nas");
  assertMatch(second.stdout, /\nnas: 1 new or changed \(3 B\), 1 deleted, 2 unchanged\n$/);
  assertEquals(await Deno.readTextFile(machine.path("nas/a")), "2 a");
  assertEquals([...Deno.readDirSync(machine.path("nas"))].map(({ name }) => name).sort(), [...[
    ".ringbackup",
    "a",
    "b",
    "e",
  ]]);
  // As after an interruption: the list does not know what the files have.
  const path = machine.path("nas/.ringbackup");
  const list = await Deno.readTextFile(path);
  await Deno.writeTextFile(path, list.replaceAll('Z"}', 'Z","pending":true}'));
  await Deno.writeTextFile(machine.path("nas/b"), "9 b");
  const third = await run(machine, ring, "backup", "nas");
  assertMatch(third.stdout, /^got b 3 B\nnas: 1 new or changed/);
});

testOnMachine("a backup refuses to lose most files, to mix with others, and a key", async (machine) => {
  await using ring = await startS3Ring();
  for (const name of ["a", "b", "c"]) await send(ring, `PUT /${name}`, name);
  await run(machine, ring, "backup", "nas");
  await using empty = await startS3Ring();
  const lost = await run(machine, empty, "backup", "nas");
  assertEquals(lost.code, 1);
  assertStringIncludes(lost.stderr, "The backup stays as it is: it belongs to a ring with other servers");
  assertEquals(await Deno.readTextFile(machine.path("nas/a")), "a");
  assertEquals((await run(machine, empty, "backup", "nas", "--yes")).code, 0);
  // A new build of a site, in which all files have other names.
  for (const name of ["a", "b", "c"]) await send(ring, `PUT /${name}`, name);
  await run(machine, ring, "backup", "site");
  for (const name of ["a", "b", "c"]) await send(ring, `DELETE /${name}`);
  for (const name of ["a2", "b2", "c2"]) await send(ring, `PUT /${name}`, name);
  assertEquals((await run(machine, ring, "backup", "site")).code, 0);
  const deploy = async (names: readonly string[]) => {
    const folder = machine.path(crypto.randomUUID());
    await Deno.mkdir(folder);
    for (const name of names) await Deno.writeTextFile(`${folder}/${name}`, name);
    assertEquals((await run(machine, ring, "sync", folder, "--yes")).code, 0);
    return await run(machine, ring, "backup", "site");
  };
  const five = [1, 2, 3, 4, 5];
  assertEquals((await deploy(five.map((number) => `app.${number}f9a2c1b.js`))).code, 0);
  assertEquals((await deploy(five.map((number) => `good${number}`))).code, 0);
  const wrong = await deploy(five.map((number) => `wrong${number}`));
  assertStringIncludes(wrong.stderr, "The backup stays as it is: it has 5 files, and the ring lacks 5 of them");
  assertEquals(await Deno.readTextFile(machine.path("site/good1")), "good1");
  const { stdout } = await run(machine, ring, "key", "add", "ada", "--write", "/");
  const [password = ""] = /key\.ada\.\S+/.exec(stdout) ?? [];
  await Deno.writeTextFile(machine.path("ada"), password, { mode: 0o600 });
  const [host = "", port = ""] = ring.server().address.split(":");
  const flags = ["--ip", host, "--port", port, "--secret-file", "ada"];
  const byKey = await machine.run(["backup", "site", ...flags]);
  assertStringIncludes(byKey.stderr, "A backup needs the ring's secret");
  const mixed = await run(machine, ring, "backup", ".");
  assertStringIncludes(mixed.stderr, 'Cannot back up to ".": it has other files');
});

testOnMachine("a damaged file is found, and the others come back", async (machine) => {
  await using ring = await startS3Ring();
  for (const name of ["a", "b"]) await send(ring, `PUT /${name}`, name);
  await send(
    ring,
    "PROPPATCH /b",
    `<propertyupdate xmlns="DAV:"><set><prop><n xmlns="u:1">noted</n></prop></set></propertyupdate>`,
  );
  await run(machine, ring, "backup", "nas");
  await Deno.writeTextFile(machine.path("nas/a"), "x");
  // The backup was interrupted before it had the properties.
  const list = await Deno.readTextFile(machine.path("nas/.ringbackup"));
  const interrupted = list.replace(/"text":"[^\n]+"/, '"pending":true');
  assertNotEquals(interrupted, list);
  await Deno.writeTextFile(machine.path("nas/.ringbackup"), interrupted);
  const tested = await run(machine, ring, "restore", "/", "--from", "nas", "--dry-run");
  assertEquals(tested.code, 1);
  assertStringIncludes(tested.stderr, 'Cannot restore "a": its copy was damaged or changed');
  await using other = await startS3Ring();
  assertEquals((await run(machine, other, "restore", "/", "--from", "nas")).code, 1);
  assertEquals((await filesOf(other)).map(({ name }) => name), ["b"]);
});

testOnMachine("--keep keeps earlier backups by hard links, and deletes the oldest", async (machine) => {
  await using ring = await startS3Ring();
  for (const name of ["a", "b/c"]) await send(ring, `PUT /${name}`, "1");
  const backUp = async () => {
    const { code, stderr } = await run(machine, ring, "backup", "nas", "--keep", "2");
    assertEquals([code, stderr], [0, ""]);
    return [...Deno.readDirSync(machine.path("nas"))].map(({ name }) => name).sort();
  };
  const [first = ""] = await backUp();
  assertMatch(first, /^\d{4}-\d\d-\d\d_\d\d-\d\d-\d\d$/);
  await send(ring, "PUT /a", "2");
  const [, second = ""] = await backUp();
  const read = (...names: readonly string[]) => Deno.readTextFile(machine.path("nas", ...names));
  assertEquals([await read(first, "a"), await read(second, "a")], ["1", "2"]);
  const inodeOf = async (night: string) => (await Deno.stat(machine.path("nas", night, "b/c"))).ino;
  assertEquals(await inodeOf(first), await inodeOf(second));
  // An interrupted backup goes on.
  await Deno.rename(machine.path("nas", second), machine.path("nas/incomplete"));
  await send(ring, "DELETE /b/c");
  await send(ring, "PUT /d", "3");
  assertEquals((await backUp()).length, 2);
  const nights = await backUp();
  assertEquals([nights.length, nights.includes(first)], [2, false]);
  await using other = await startS3Ring();
  assertEquals((await run(machine, other, "restore", "/", "--from", "nas")).code, 0);
  assertEquals((await filesOf(other)).map(({ name }) => name), ["a", "d"]);
  assertStringIncludes((await run(machine, ring, "backup", "nas")).stdout, `deleted the backup nas/${nights[0]}`);
});

testOnMachine("the nightly backup of a service gets --keep-monthly", async (machine) => {
  const { code, stdout } = await machine.run(["service", "backup", "nas", "--keep", "30", "--keep-monthly", "12"]);
  assertEquals(code, 0);
  assertMatch(stdout, /^ExecStart=.* backup \S+\/nas --keep 30 --keep-monthly 12 --nightly --quiet$/m);
});
