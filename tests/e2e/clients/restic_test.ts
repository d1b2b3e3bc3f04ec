/** restic keeps a repository in a ring, and uses it at any server. */
import { assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { needsProgram, webOrigin } from "../web_front.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { makeFiles, runProgram } from "./program.ts";

testOnMachine("restic can back up, check, forget and restore, at any server", async (machine) => {
  const servers = await machine.startRing(2);
  const { directory: cwd } = machine;
  const files = { "a.txt": "a", "docs/b.txt": "b".repeat(100_000) };
  await makeFiles(`${cwd}/home`, files);
  const restic = (turn: number, ...args: string[]) => {
    const server = servers[turn % servers.length];
    if (server === undefined) throw new Error("There is no server");
    const repository = `rest:${webOrigin(server)}/backups/`;
    const env = { RESTIC_PASSWORD: "secret" };
    return runProgram(["restic", "-r", repository, ...args], { cwd, env });
  };
  await restic(0, "init");
  await restic(1, "backup", "home");
  await Deno.remove(`${cwd}/home/a.txt`);
  await restic(0, "backup", "home");
  await restic(1, "check", "--read-data");
  await restic(0, "restore", "latest", "--target", "out");
  assertEquals(await Deno.readTextFile(`${cwd}/out/home/docs/b.txt`), files["docs/b.txt"]);
  await restic(1, "forget", "--keep-last", "1", "--prune");
  assertEquals((await restic(0, "list", "snapshots")).trim().split("\n").length, 1);
}, needsProgram("restic"));

testOnMachine("only one of two restic can create the same repository at once", async (machine) => {
  const servers = await machine.startRing(2);
  const { directory: cwd } = machine;
  const env = { RESTIC_PASSWORD: "secret" };
  const inits = await Promise.allSettled(
    servers.map((server) => runProgram(["restic", "-r", `rest:${webOrigin(server)}/backups/`, "init"], { cwd, env })),
  );
  assertEquals(inits.map(({ status }) => status).sort(), ["fulfilled", "rejected"]);
  for (const server of servers) {
    await runProgram(["restic", "-r", `rest:${webOrigin(server)}/backups/`, "check"], { cwd, env });
  }
}, needsProgram("restic"));

testOnMachine("a repository of restic can be copied to a disk and back", async (machine) => {
  const [server] = await machine.startRing(1);
  if (server === undefined) throw new Error("There is no server");
  const { directory: cwd } = machine;
  await makeFiles(`${cwd}/home`, { "a.txt": "a" });
  const env = { RESTIC_PASSWORD: "secret" };
  const restic = (repository: string, ...args: readonly string[]) =>
    runProgram(["restic", "-r", repository, ...args], { cwd, env });
  const remote = (folder: string) => `rest:${webOrigin(server)}/${folder}/`;
  await restic(remote("first"), "init");
  await restic(remote("first"), "backup", "home");
  const got = await server.runClient(["--get", "first/", "--output", machine.path("copy/")]);
  assertEquals(got.code, 0, got.stderr);
  await restic("copy", "check", "--read-data");
  await restic("copy", "backup", "home");
  const put = await server.runClient(["--sync", machine.path("copy/"), "--to", "second/"]);
  assertEquals(put.code, 0, put.stderr);
  await restic(remote("second"), "check", "--read-data");
  assertEquals((await restic(remote("second"), "list", "snapshots")).trim().split("\n").length, 2);
}, needsProgram("restic"));

testOnMachine("restic cannot delete backups from a server with the manual's flags for append-only", async (machine) => {
  const manual = Deno.readTextFileSync(new URL("../../../docs/reference/programs.md", import.meta.url));
  const [, flags = ""] = /`(--append-only .*?)`/.exec(manual) ?? [];
  const secret = Secret.generate();
  const server = await machine.startServer(["--site", "www/", ...flags.split(" ")], { env: { RING_SECRET: secret } });
  const [, example = ""] = /`rest:(http:.*?)`/.exec(manual) ?? [];
  const addKey = ["key", "add", "apps", "--write", "/", "--json", ...server.clientFlags];
  const { password } = JSON.parse((await machine.run(addKey, { env: { RING_SECRET: secret } })).stdout);
  const repository = example.replace("10.0.0.1", machine.ip).replace("PASSWORD", password);
  // The firewall of the recipe blocks the ring's port.
  assertNotEquals(new URL(repository).port, `${server.port}`);
  const { directory: cwd } = machine;
  await makeFiles(`${cwd}/home`, { "a.txt": "a" });
  const env = { RESTIC_PASSWORD: "secret" };
  const restic = (args: readonly string[]) => runProgram(["restic", "-r", `rest:${repository}`, ...args], { cwd, env });
  await restic(["init"]);
  await restic(["backup", "home"]);
  await restic(["backup", "home"]);
  const [snapshot = ""] = (await restic(["list", "snapshots"])).trim().split("\n");
  // Sends the requests without restic, which would retry for a minute.
  const requests = [
    ["DELETE", `backups/snapshots/${snapshot}`],
    ["DELETE", "backups/"],
    ["MOVE", "backups/"],

    ["POST", "_ring/restore?at=2026-01-01T00:00"],
  ] as const;
  const { origin } = new URL(repository);
  const headers = { Authorization: `Bearer ${secret}`, Destination: "/www/backups/" };
  for (const [method, path] of requests) {
    const answer = await fetch(`${origin}/${path}`, { method, headers });
    assertStringIncludes(await answer.text(), "--append-only", `${method} ${path}`);
  }
  const replaced = await fetch(`${origin}/backups/config`, { method: "PUT", headers, body: "other" });
  assertStringIncludes(await replaced.text(), "There is already a file of this name");
  await restic(["check", "--read-data"]);
  assertEquals((await restic(["list", "snapshots"])).trim().split("\n").length, 2);
}, needsProgram("restic"));
