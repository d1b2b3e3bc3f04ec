/** `ring undo`, `restore`, `log`, `versions` and `purge` on real servers, one of which is killed and comes back. */
import { assert, assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import type { ClientAnswer } from "../../../lib/protocol/requests.ts";
import { answering, withServer } from "../../client/fake_server.ts";
import { getText, listNames, putText } from "../direct_client.ts";
import { type ServerProcess, waitForRing, withoutPlace } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { webUrl } from "../web_front.ts";

/** Runs a command, asserts that it succeeds, and returns its output. */
async function run(server: ServerProcess, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await server.runClient(args);
  assertEquals(code, 0, stderr);
  return stdout;
}

testOnMachine("undo restores a deleted folder, also on a killed server", async (machine) => {
  const [first, second, third] = await machine.startRing(3);
  assert(first && second && third);
  await Deno.mkdir(machine.path("site/css"), { recursive: true });
  await Deno.writeTextFile(machine.path("site/index.html"), "one");
  await Deno.writeTextFile(machine.path("site/css/a.css"), "a {}");
  await run(first, "--sync", "site");
  assertMatch(await run(first, "--log"), /^\w{10} +\d+ s ago +[\d.]+ +sync site: 2 put\n$/);

  await third.stop("SIGKILL");
  const deleted = await run(second, "--delete", "css/", "index.html");
  assertMatch(deleted, /\nto undo this: ring undo \w{10}\nhttp/);
  assertEquals(await listNames(first), []);
  const again = await machine.startServer(["--port", `${third.port}`]);
  await waitForRing([first, second, again]);

  const undone = withoutPlace(await run(first, "--undo"));
  assertMatch(undone, /^undoing \w{10}, \d+ s ago: delete css\/ index.html: 2 deleted\n/);
  assertMatch(undone, /\n2 files restored\n$/);
  for (const server of [first, second, again]) {
    assertEquals(await listNames(server), ["css/a.css", "index.html"]);
    assertEquals(await getText(server, "css/a.css"), "a {}");
  }
});

testOnMachine("undo brings back all files but one whose name has become a folder", async (machine) => {
  const server = await machine.startServer();
  for (const name of ["a", "b", "latest"]) await putText(server, name);
  await run(server, "--delete", "a", "b", "latest");
  const [id = ""] = (await run(server, "--log")).split(" ");
  await putText(server, "latest/notes.txt");
  const partly = await server.runClient(["--undo", id]);
  assertEquals(partly.code, 1);
  assertMatch(partly.stderr, /^ring: "latest" stays as it is: there is a folder "latest"; delete /);
  assertEquals(await listNames(server), ["a", "b", "latest/notes.txt"]);
  await run(server, "--delete", "latest/");
  await run(server, "--undo", id);
  assertEquals(await listNames(server), ["a", "b", "latest"]);
});

testOnMachine(
  "undo keeps the later changes of others, and old versions can be read, restored and purged",
  async (machine) => {
    const [first, second] = await machine.startRing(2);
    assert(first && second);
    await Deno.writeTextFile(machine.path("a"), "one");
    await Deno.writeTextFile(machine.path("b"), "one");
    await run(first, "--put", "a", "b");
    const [id = ""] = (await run(first, "--log")).split(" ");
    await putText(second, "b", "two");
    const partly = await first.runClient(["--undo", id]);
    assertEquals(partly.code, 1);
    assertMatch(partly.stderr, /^ring: "b" stays as it is: it was changed again since then\n$/);
    assertEquals(await listNames(first), ["b"]);

    assertMatch(await run(second, "--versions", "b"), /^3 B .*\n3 B .* put a b\n$/);
    const [undoId = ""] = (await run(first, "--log")).split(" ");
    const before = await second.runClient(["--get", "a", "--at", undoId]);
    assertEquals([before.code, before.stdout], [0, "one"]);
    assertMatch(before.stderr, /^ring: a as of \w{3} \d+ \w{3} \d{4}, \d\d:\d\d/);
    const plan = await run(first, "--restore", "/", "--at", undoId, "--dry-run");
    assertMatch(plan, /^\/ as of .*\nwould restore a 3 B\n1 file to restore\n$/);
    await run(first, "--restore", "/", "--at", undoId);
    assertEquals(await listNames(second), ["a", "b"]);

    // A file now has the name that the folder had.
    await putText(second, "folder/c", "c");
    await second.runClient(["--delete", "folder/c"]);
    const [gone = ""] = (await run(first, "--log")).split(" ");
    await putText(second, "folder", "file");
    const blocked = await first.runClient(["--restore", "folder/", "--at", gone]);
    assertEquals(blocked.code, 1);
    assertMatch(blocked.stderr, /"folder" is a file, /);
    await second.runClient(["--delete", "folder"]);

    assertMatch(await run(second, "--purge", "a"), /^purged a, 2 servers\n$/);
    assertEquals(await listNames(first), ["b"]);
    assertNotEquals((await first.runClient(["--get", "a", "--at", undoId])).code, 0);
    assertMatch(await run(first, "--versions", "a"), /^deleted .* purge a\n$/);
    assertEquals((await first.runClient(["--purge", "a"])).code, 3);
    assertMatch((await first.runClient(["--undo"])).stderr, / is "purge a", which cannot be undone/);
    assertEquals(await listNames(first), ["b"]);
  },
);

testOnMachine("an undo that would delete the whole site needs --yes", async (machine) => {
  const server = await machine.startServer();
  for (const name of ["a", "b"]) await Deno.writeTextFile(machine.path(name), name);
  await run(server, "--put", "a", "b");
  await run(server, "--delete", "a");
  await run(server, "--undo");
  const refused = await server.runClient(["--undo"]);
  assertEquals(refused.code, 1);
  assertMatch(refused.stderr, /^ring: Nothing was undone, as this would delete 2 of 2 files in the ring; add --yes/);
  assertEquals(await listNames(server), ["a", "b"]);
  await run(server, "--undo", "--yes");
  assertEquals(await listNames(server), []);
});

testOnMachine("if the ring keeps no versions, scripts need --yes to delete folders", async (machine) => {
  const server = await machine.startServer(["--keep-versions", "0"]);
  for (const name of ["css/a", "css/b", "c"]) await putText(server, name, name);
  const refused = await server.runClient(["--delete", "css/"]);
  assertEquals(refused.code, 1);
  assertMatch(refused.stderr, /^ring: Nothing was deleted, as this would delete 2 files: "css\/a", .*--yes/);
  await Deno.mkdir(machine.path("site"));
  await Deno.writeTextFile(machine.path("site/c"), "c");
  const notSynced = await server.runClient(["--sync", "site"]);
  assertEquals(notSynced.code, 1);
  assertMatch(notSynced.stderr, /^ring: Nothing was synced, as this would delete 2 of 3 files .* add --yes/);
  const undo = await server.runClient(["--undo"]);
  assertMatch(undo.stderr, /^ring: .* this server keeps no older versions \(--keep-versions 0\)\n$/);
  const restore = await server.runClient(["--restore", "css/", "--at", "1 hour ago"]);
  assertMatch(restore.stderr, /^ring: Cannot restore css\/ as of \w{3} .*: this server has older/);
  const stdout = await run(server, "--delete", "css/", "--yes");
  assertMatch(stdout, /^deleted css\/\w, 1 server\ndeleted css\/\w, 1 server\nhttp/);
  assertEquals(await listNames(server), ["c"]);
});

testOnMachine("a command says what an undo could not bring back", async (machine) => {
  const server = await machine.startServer(["--max-bytes", "1MB"]);
  await Deno.mkdir(machine.path("site"));
  const write = async (text: string) => {
    for (let n = 0; n < 8; n++) {
      await Deno.writeTextFile(machine.path(`site/${n}`), `${n}`.padEnd(100_000, text));
    }
  };
  await putText(server, "note", "one");
  await putText(server, "note", "two");
  const [noted = ""] = (await run(server, "--log")).split(" ");
  await write("a");
  await run(server, "--sync", "site", "--to", "site/");
  await write("b");
  const synced = await server.runClient(["--sync", "site", "--to", "site/"]);
  assertMatch(
    synced.stderr,
    /^ring: This server lacks the older versions of \d files, so undo cannot restore them: "site/,
  );
  assertMatch(synced.stdout, /\nto undo the rest: ring undo \w{10}\n/);
  // Everything else can still be undone, and the files can be deleted and come back.
  assertMatch(await run(server, "--delete", "site/"), /\nto undo this: ring undo \w{10}\n/);
  assertMatch(await run(server, "--undo"), /\n8 files restored\n/);
  await run(server, "--undo", noted);
  assertEquals(await listNames(server), Array.from({ length: 8 }, (_, n) => `site/${n}`));
});

testOnMachine(
  "undo restores a moved or deleted folder, with the header fields that were stored over S3",
  async (machine) => {
    const [server] = await machine.startRing(1);
    assert(server);
    const send = async (method: string, path: string, headers: HeadersInit, body = "") => {
      const response = await fetch(webUrl(server, path), { method, headers, body });
      await response.body?.cancel();
      assert(response.ok, `${method} ${path}: ${response.status}`);
    };
    // A ring without a secret takes any signature.
    const signed = { "Authorization": "AWS4-HMAC-SHA256 any", "Cache-Control": "no-store" };
    await send("PUT", "site", signed);
    await send("PUT", "site/a.css", signed, "a {}");
    await send("MOVE", "site/", { "Destination": "/moved/" });
    assertMatch(
      await run(server, "--log"),
      /^\w{10} .* move site\/ to moved\/ \(Deno\): moved site\/\S+ to moved\/\S+\n/,
    );
    await run(server, "--undo");
    assertEquals(await listNames(server), ["site/a.css"]);
    await run(server, "--delete", "site/");
    await run(server, "--undo");
    const found = await fetch(webUrl(server, "site/a.css"));
    assertEquals([await found.text(), found.headers.get("cache-control")], ["a {}", "no-store"]);
  },
);

testOnMachine("undo waits until the server has finished a large change", async (machine) => {
  const busy = { type: "ERROR", status: 503, error: "Try again", busy: true } as const;
  const steps = [{ item: "a", replaces: "" as const }];
  const plans: ClientAnswer[] = [busy, busy, { type: "PLAN", status: 200, steps }];
  const status: ClientAnswer = {
    type: "STATUS",
    status: 200,
    version: "test",
    id: "a".repeat(32),
    address: "127.0.0.1:1",
    members: [],
    files: 0,
    bytes: 0,
    digest: "0".repeat(64),
  };
  const script = answering(({ type }) => {
    if (type === "STATUS") return status;
    if (type === "JUDGE") return { type, status: 200 };
    return (type === "PLAN" ? plans.shift() : undefined) ?? { type: "LOG", status: 200, commands: [], keptFrom: 0 };
  });
  await withServer(script, async (address) => {
    const port = address.split(":")[1] ?? "";
    const args = ["client", "--ip", "127.0.0.1", "--port", port, "--undo", "--dry-run"];
    const { code, stdout, stderr } = await machine.run(args);
    assertEquals([code, stderr], [0, "ring: Waiting until the server has finished the last change\n"]);
    assertMatch(stdout, /^would delete a$/m);
  });
});
