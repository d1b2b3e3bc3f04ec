/** Servers and clients of the last release work in one ring with those of today. */
import { assertEquals, assertMatch } from "@std/assert";
import { Authority, needsOpenssl } from "../../support/certificate_authority.ts";
import { eventually } from "../../support/eventually.ts";
import { type Machine, type ServerProcess, waitForRing } from "../ring_process.ts";
import { sampleBytes, sha256 } from "../sample.ts";
import { putOverWeb, webUrl } from "../web_front.ts";
import { encodeName, fetchStatus, waitForSameFiles } from "./asking.ts";
import { testReleases } from "./release.ts";

/** Bodies above 64 KiB are sent separately. */
const bodies: ReadonlyMap<string, Uint8Array<ArrayBuffer>> = new Map([
  ["small", sampleBytes(1_000)],
  ["large", sampleBytes(200_000)],
]);

for (
  const { of, releases, hasSecret } of [
    { of: "today's server joins released ones", releases: ["then", "then", "now"] },
    { of: "a released server joins today's", releases: ["now", "now", "then"], hasSecret: true },
  ]
) {
  testReleases(`${of}, and all of them have the same files`, async (machine, released) => {
    const program = { then: released, now: {} };
    const secret = hasSecret ? await makeSecret(machine, program.then) : [];
    const servers: ServerProcess[] = [];
    for (const release of releases) {
      const previous = servers.length === 0
        ? (hasSecret ? ["--site", "/"] : [])
        : ["--prev-port", `${4042 + servers.length}`];
      const options = release === "then" ? program.then : program.now;
      servers.push(await machine.startServer([...previous, ...secret], options));
    }
    await waitForRing(servers);
    const [first, , last] = servers;
    if (first === undefined || last === undefined) throw new Error("There is no ring");
    const clientOfOther = (server: ServerProcess) =>
      releases[servers.indexOf(server)] === "then" ? program.now : program.then;
    const names: string[] = [];
    for (const [index, server] of servers.entries()) {
      for (const [kind, bytes] of bodies) {
        const name = `${kind}-${index}`;
        await Deno.writeFile(machine.path(name), bytes);
        names.push(name);
      }
      const put = await server.runClient(
        ["--put", ...[...bodies.keys()].map((kind) => `${kind}-${index}`), ...secret],
        clientOfOther(server),
      );
      assertEquals([put.code, put.stderr], [0, ""]);
      assertEquals(put.stdout.match(/3 copies/g)?.length, 2, put.stdout);
    }
    for (const server of servers) {
      for (const name of names) {
        const bytes = await (await fetch(webUrl(server, name))).bytes();
        assertEquals(sha256(bytes), sha256(bodies.get(name.split("-")[0] ?? "") ?? bytes), name);
      }
    }
    const ask = (server: ServerProcess, args: readonly string[]) =>
      server.runClient([...args, ...secret], clientOfOther(server));
    const gone = names.pop() ?? "";
    assertEquals((await ask(first, ["--delete", gone])).code, 0);
    assertEquals((await ask(last, ["--get", gone])).code, 3);
    const list = await ask(last, ["--list"]);
    assertEquals(list.stdout.trimEnd().split("\n").sort(), names.toSorted());
    const verified = await ask(last, ["--verify"]);
    assertEquals([verified.code, verified.stderr], [0, ""], verified.stdout);
    const dropped = await ask(first, ["--gc", "--json"]);
    assertEquals(JSON.parse(dropped.stdout).dropped, 1, dropped.stdout);
  });
}

testReleases("a released server and today's server form a ring with TLS and a secret", async (machine, then) => {
  await using authority = await Authority.create();
  await authority.issue("a", { hosts: [`IP:${machine.ip}`] });
  const flags = [...await makeSecret(machine, then), ...[
    "--tls-cert",
    authority.path("a.pem"),
    "--tls-key",
    authority.path("a.key"),
  ], ...["--tls-ca", authority.path("ca.pem")]];
  const first = await machine.startServer(flags, then);
  const second = await machine.startServer(["--prev-port", "4043", ...flags]);
  await waitForRing([first, second]);
  for (const [server, other, client] of [[first, second, {}], [second, first, then]] as const) {
    const name = `${server.port}`;
    const put = await server.runClient(["--put", "-", "--as", name, ...flags], { ...client, stdin: name });
    assertEquals([put.code, put.stderr], [0, ""]);
    assertMatch(put.stdout, /2 copies/);
    const got = await other.runClient(["--get", name, ...flags], client);
    assertEquals([got.stdout, got.stderr], [name, ""]);
  }
  const undo = await second.runClient(["--undo", ...flags]);
  assertEquals(undo.code, 0, undo.stderr);
}, needsOpenssl);

testReleases("small files are deployed and put right after a released server has joined", async (machine, then) => {
  await Deno.mkdir(machine.path("site"));
  const names = Array.from({ length: 20 }, (_, index) => `${index}.txt`);
  for (const name of names) await Deno.writeTextFile(machine.path("site", name), name);
  const now = await machine.startServer();
  const older = await machine.startServer(["--prev-port", "4043"], then);
  await waitForRing([now, older]);
  const synced = await now.runClient(["--sync", "site"]);
  assertEquals(synced.code, 0, synced.stderr);
  assertEquals(synced.stdout.match(/, 2 copies$/gm)?.length, names.length, synced.stdout);
  const { stdout } = await older.runClient(["--list"], then);
  assertEquals(stdout.trimEnd().split("\n"), names.toSorted());
  const named = Array.from({ length: 70 }, (_, index) => `${index}.css`);
  for (const name of named) await Deno.writeTextFile(machine.path(name), name);
  const put = await now.runClient(["--put", ...named]);
  assertEquals(put.stdout.match(/, 2 copies$/gm)?.length, named.length, put.stderr);
  await waitForSameFiles([now, older]);
});

testReleases("a ring is upgraded one server after the other", async (machine, { program }) => {
  const servers = [await machine.startServer([], { program })];
  for (const port of [4043, 4044]) {
    servers.push(await machine.startServer(["--prev-port", `${port}`], { program }));
  }
  await waitForRing(servers);
  const expected = new Map<string, string>();
  const put = async (server: ServerProcess, name: string) => {
    await putOverWeb(server, encodeName(name), new TextEncoder().encode(name));
    expected.set(name, name);
  };
  for (const [index, old] of [...servers.entries()].reverse()) {
    await put(old, `before ${index}`);
    const { id } = await fetchStatus(old);
    await old.stop(index === 1 ? "SIGKILL" : "SIGTERM");
    const others = servers.filter((server) => server !== old);
    await waitForRing(others);
    for (const server of others) await put(server, `without ${index}, at ${server.port}`);
    const upgraded = await machine.startServer(["--port", `${old.port}`]);
    servers[index] = upgraded;
    await waitForRing(servers);
    await waitForSameFiles(servers);
    assertEquals((await fetchStatus(upgraded)).id, id);
    for (const name of expected.keys()) {
      const response = await fetch(webUrl(upgraded, encodeName(name)));
      assertEquals(await response.text(), name);
    }
  }
});

testReleases(
  "servers stop comparing their files when all are equal, even with a released server in the ring",
  async (machine, then) => {
    const quick = ["--check-interval", "200ms"];
    const first = await machine.startServer(quick);
    const servers = [first, await machine.startServer(["--prev-port", "4043", ...quick])];
    await waitForRing(servers);
    const put = async (server: ServerProcess, name: string) => {
      await putOverWeb(server, name, new TextEncoder().encode(name));
    };
    for (const server of servers) await put(server, `before-${server.port}`);
    servers.push(await machine.startServer(["--prev-port", "4044", ...quick], then));
    await waitForRing(servers);
    for (const server of servers) {
      for (const other of servers) await put(server, `${server.port}-${other.port}`);
    }
    await Deno.mkdir(machine.path("folder"));
    for (const name of ["a", "b"]) await Deno.writeTextFile(machine.path(`folder/${name}`), name);
    const folder = await first.runClient(["--put", "folder/"]);
    assertEquals(folder.code, 0, folder.stderr);
    for (const server of servers) {
      for (const other of servers) {
        const deleted = await fetch(webUrl(server, `${other.port}-${server.port}`), { method: "DELETE" });
        await deleted.body?.cancel();
        assertEquals(deleted.status, 204);
      }
    }
    await waitForSameFiles(servers);
    for (const server of servers.slice(0, 2)) {
      const before = await countMessages(server);
      const after = await eventually(async () => {
        const now = await countMessages(server);
        return now.checks > before.checks + 40 && now;
      }, { what: "CHECKs" });
      assertEquals(after.compares, before.compares);
    }
  },
);

/** The numbers of CHECK and COMPARE messages that a server has sent and received. */
async function countMessages(server: ServerProcess): Promise<{ checks: number; compares: number }> {
  const metrics = await (await fetch(webUrl(server, "_ring/metrics"))).text();
  const count = (type: string) =>
    [...metrics.matchAll(new RegExp(`^ring_messages_\\w+{type="${type}"} (\\d+)$`, "gm"))].reduce(
      (sum, [, digits]) => sum + Number(digits),
      0,
    );
  return { checks: count("CHECK"), compares: count("COMPARE") };
}

/** Makes a secret with the released program, and returns the flags that select it. */
async function makeSecret(machine: Machine, options: { program: readonly string[] }): Promise<readonly string[]> {
  const { stdout } = await machine.run(["secret"], options);
  await Deno.writeTextFile(machine.path("ring.secret"), stdout, { mode: 0o600 });
  return ["--secret-file", machine.path("ring.secret")];
}
