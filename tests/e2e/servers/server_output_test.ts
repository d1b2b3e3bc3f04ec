/** The data on disk, logs and CPU time of a running server. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { getText, putText } from "../direct_client.ts";
import { cpuSeconds } from "../process_cost.ts";
import { withoutPlace } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";

testOnMachine("a server with --memory writes nothing to the disk", async (machine) => {
  const [first, second] = await machine.startRing(2, ["--memory"]);
  assert(first && second);
  const bytes = new Uint8Array(200_000);
  const put = await first.runClient(["--put", "-", "--as", "a"], { stdin: bytes });
  assertEquals(withoutPlace(put.stdout), "put a 200 kB, 2 copies\n");
  assertEquals((await second.runClient(["--get", "a"])).bytes, bytes);
  assertEquals([...Deno.readDirSync(machine.directory)], []);
  assertEquals(await second.stop("SIGTERM"), 0);
  assertEquals([...Deno.readDirSync(machine.directory)], []);
});

testOnMachine("data is in ring-data/PORT, and only its owner can read it", async (machine) => {
  await machine.startRing(2);
  const names = [...Deno.readDirSync(machine.path("ring-data"))].map(({ name }) => name);
  assertEquals(names.toSorted(), ["4043", "4044"]);
  const { mode } = await Deno.stat(machine.path("ring-data", "4043"));
  assertEquals((mode ?? 0) & 0o777, 0o700);
});

testOnMachine("a server without problems writes nothing to its log by default", async (machine) => {
  const [first, second] = await machine.startRing(2);
  assert(first && second);
  await putText(first, "a");
  assertEquals(await getText(second, "a"), "a");
  assertEquals([first.stderr, second.stderr], ["", ""]);
});

testOnMachine("-vv logs every message between servers", async (machine) => {
  const [first, second] = await machine.startRing(2, ["-vv", "--check-interval", "200ms"]);
  assert(first && second);
  await putText(first, "a");
  for (const server of [first, second]) {
    for (const type of ["CHECK", "CHECKED"]) {
      for (const direction of ["sent", "received"]) {
        await eventually(() => new RegExp(`${direction} ${type} `).test(server.stderr), {
          what: `${type} ${direction} in the log`,
        });
      }
    }
  }
  assertMatch(first.stderr, /PUT/);
  assertMatch(second.stderr, /FORWARD/);
});

testOnMachine("-v logs only the messages of the README's table, with the names of their files", async (machine) => {
  const [first, second] = await machine.startRing(2, ["-v", "--check-interval", "200ms"]);
  assert(first && second);
  await putText(first, "a");
  Deno.mkdirSync(machine.path("site"));
  for (const name of ["b", "c"]) Deno.writeTextFileSync(machine.path(`site/${name}`), name);
  for (const args of [["--put", "site"], ["--get", "d"], ["--delete", "a"]]) await first.runClient(args);
  for (const text of ['PUT "a"', 'PUT "b", PUT "c"', 'GET "d"', 'DELETE "a"']) {
    await eventually(() => first.stderr.includes(`sent FORWARD ${text} to ${second.address}`), { what: text });
    await eventually(() => second.stderr.includes(`received FORWARD ${text} from ${first.address}`), { what: text });
  }
  await eventually(() => checksSent(first.stderr) > 0, { what: "a CHECK" });
  const log = first.stderr + second.stderr;
  const types = new Set(Array.from(log.matchAll(/(?:sent|received) ([A-Z]+)/g), ([, type]) => type));
  assertEquals([...types].sort(), ["CHECK", "DELETE", "FORWARD", "GET", "INSERT", "PUT"]);
  assertEquals(log.includes("_ring/"), false, log);
});

testOnMachine("--log-format json prints only JSON, one object per line", async (machine) => {
  const [first] = await machine.startRing(2, ["-v", "--log-format", "json"]);
  assert(first);
  await putText(first, "a");
  assertEquals(await first.stop("SIGTERM"), 0);
  const lines = `${first.stdout}${first.stderr}`.trimEnd().split("\n");
  for (const line of lines) {
    const { time, level, category, message } = JSON.parse(line);
    assertMatch(time, /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/);
    assertMatch(level, /^(debug|info|warning|error)$/);
    assertEquals([typeof category, typeof message], ["string", "string"]);
  }
});

testOnMachine("--log-format json also applies to the error that ends a server", async (machine) => {
  await machine.startServer();
  const server = machine.spawnServer(["--port", "4043", "--log-format", "json"]);
  assertEquals(await server.exited, 1);
  const { level, message } = JSON.parse(server.stderr);
  assertEquals(level, "error");
  assertMatch(message, /in use by another ring server/);
  const mistaken = machine.spawnServer(["--log-format=json", "--prot", "5"]);
  assertEquals(await mistaken.exited, 2);
  assertMatch(JSON.parse(mistaken.stderr).message, /There is no flag --prot/);
});

testOnMachine(
  "the log names servers that return, and clients that change files, with the number of files",
  async (machine) => {
    const [first, second] = await machine.startRing(2);
    assert(first && second);
    const { address } = second;
    for (const text of ["1", "2", "3"]) await putText(first, "a", text);
    await fetch(`http://${machine.ip}:8043/a`, { method: "DELETE" });
    await second.stop("SIGKILL");
    await machine.startServer(["--port", "4044"]);
    const time = /^\d{4}-\d\d-\d\dT[\d:.]+Z \[INF\] /.source;
    for (
      const line of [`ring: ${address} is back$`, "server: 127\\.0\\.0\\.1 has replaced 2 files and deleted 1 file$"]
    ) {
      await eventually(() => new RegExp(time + line, "m").test(first.stderr), { what: line });
    }
  },
);

testOnMachine("--access-log continues in a new file after SIGHUP", async (machine) => {
  const server = await machine.startServer(["--access-log", "access.log"]);
  const url = `http://${machine.ip}:8043/a`;
  const read = (name: string) => Deno.readTextFile(machine.path(name)).catch(() => "");
  await (await fetch(url, { method: "PUT", body: "12345" })).body?.cancel();
  assertEquals(await (await fetch(url)).text(), "12345");
  await eventually(async () => (await read("access.log")).includes("GET"), { what: "the line" });
  await Deno.rename(machine.path("access.log"), machine.path("old.log"));
  server.kill("SIGHUP");
  await eventually(() => Deno.stat(machine.path("access.log")).then(() => true, () => false));
  await (await fetch(`${url}?2`)).text();
  await server.stop("SIGTERM");
  const date = /\[\d\d\/[A-Z][a-z]{2}\/\d{4}:\d\d:\d\d:\d\d \+0000\]/.source;
  const linesOf = (requests: string) => new RegExp(`^127.0.0.1 - - ${date} ${requests}\n$`);
  const put = `"PUT /a HTTP/1.1" 201 -\n127.0.0.1 - - ${date} `;
  assertMatch(await read("old.log"), linesOf(`${put}"GET /a HTTP/1.1" 200 5`));
  assertMatch(await read("access.log"), linesOf('"GET /a\\?2 HTTP/1.1" 200 5'));
});

testOnMachine("an idle server needs little CPU time", async (machine) => {
  const [server] = await machine.startRing(3, ["-v"]);
  assert(server);
  const begun = { ms: performance.now(), cpu: await cpuSeconds(server.pid) };
  // The server sends one CHECK per second, so this takes about three seconds.
  const before = checksSent(server.stderr);
  await eventually(() => checksSent(server.stderr) >= before + 3, { what: "three CHECKs" });
  const seconds = (performance.now() - begun.ms) / 1000;
  const busySeconds = await cpuSeconds(server.pid) - begun.cpu;
  assert(busySeconds / seconds < 0.2, `${busySeconds} s of ${seconds} s are too much`);
});

function checksSent(log: string): number {
  return [...log.matchAll(/sent CHECK /g)].length;
}
