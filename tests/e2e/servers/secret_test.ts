/** Servers and clients of a ring with a secret. */
import { assertEquals, assertMatch } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import type { Machine } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { pageOrigin, webUrl } from "../web_front.ts";

/** A file with a new secret, as `ring secret` prints it; and the flags that name it. */
async function makeSecret(machine: Machine, name: string): Promise<readonly string[]> {
  const { code, stdout } = await machine.run(["secret"]);
  assertEquals(code, 0);
  assertMatch(stdout, /^ring\.[\w-]{43}\n$/);
  await Deno.writeTextFile(machine.path(name), stdout, { mode: 0o600 });
  return ["--secret-file", machine.path(name)];
}

testOnMachine(
  "three servers with the same secret form a ring, which refuses clients without the secret",
  async (machine) => {
    const flags = await makeSecret(machine, "ring.secret");
    const [first, second] = await machine.startRing(3, [...flags, "--site", "/"]);
    if (first === undefined || second === undefined) throw new Error("There is no ring");
    await Deno.writeTextFile(machine.path("a.txt"), "abc");
    const put = await first.runClient(["--put", machine.path("a.txt"), ...flags]);
    assertEquals(put.code, 0, put.stderr);
    assertMatch(put.stdout, /3 copies/);
    const got = await second.runClient(["--get", "a.txt", ...flags]);
    assertEquals([got.code, got.stdout], [0, "abc"]);

    const env = { RING_SECRET_FILE: machine.path("ring.secret") };
    assertEquals((await second.runClient(["--get", "a.txt"], { env })).stdout, "abc");

    const verified = await first.runClient(["--verify", ...flags]);
    assertEquals(verified.code, 0, verified.stderr);

    const stranger = await first.runClient(["--get", "a.txt"]);
    assertEquals([stranger.code, stranger.stdout], [1, ""]);
    assertMatch(stranger.stderr, /^ring: Cannot get .*--secret-file/);
    const others = await makeSecret(machine, "other.secret");
    const wrong = await first.runClient(["--get", "a.txt", ...others]);
    assertMatch(wrong.stderr, /has another secret/);
    assertEquals(wrong.code, 1);

    assertEquals(await (await fetch(webUrl(second, "a.txt"))).text(), "abc");
    const url = webUrl(first, "b.txt");
    const refused = await fetch(url, { method: "PUT", body: "b" });
    const token = (await Deno.readTextFile(machine.path("ring.secret"))).trim();
    const headers = { "Authorization": `Bearer ${token}` };
    const taken = await fetch(url, { method: "PUT", body: "b", headers });
    assertEquals([refused.status, taken.status], [401, 201]);
    await Promise.all([refused.text(), taken.text()]);
    for (const server of [first, second]) {
      assertEquals(server.transcript.includes(token), false, "no server prints the secret");
    }
  },
  needs("net"),
);

for (
  const [what, makeFlags] of [
    ["without the secret", () => Promise.resolve([])],
    ["with another secret", (machine: Machine) => makeSecret(machine, "other.secret")],
  ] as const
) {
  testOnMachine(`a new server ${what} cannot join, and says why`, async (machine) => {
    const first = await machine.startServer(await makeSecret(machine, "ring.secret"));
    const flags = await makeFlags(machine);
    const newcomer = machine.spawnServer(["--prev-port", `${first.port}`, ...flags]);
    assertEquals(await newcomer.exited, 5);
    assertMatch(newcomer.stderr, /^ring: Cannot join the ring of .*secret/m);
  });
}

testOnMachine(
  "a server warns if other users can read the file of its secret, and refuses a secret that is too short",
  async (machine) => {
    const flags = await makeSecret(machine, "ring.secret");
    await Deno.chmod(machine.path("ring.secret"), 0o644);
    const server = await machine.startServer(flags);
    assertMatch(server.stderr, /Other users of this machine can read the secret in .*: run chmod 600 /);
    await Deno.writeTextFile(machine.path("short"), "short\n");
    const short = await machine.run(["client", "--status", "--secret-file", machine.path("short")]);
    assertEquals(short.code, 1);
    assertMatch(short.stderr, /it has 5 characters, and needs 16; `ring secret` prints a good one/);
  },
);

testOnMachine("`ring login` prints a link that logs a browser in, ends logins, and moves the page", async (machine) => {
  const flags = await makeSecret(machine, "ring.secret");
  const server = await machine.startServer(["--private", ...flags]);
  const login = await machine.run(["login", ...server.clientFlags, ...flags]);
  assertEquals(login.code, 0, login.stderr);
  const answer = await fetch(login.stdout.trim());
  await answer.body?.cancel();
  const [cookie = ""] = answer.headers.getSetCookie();
  const page = await fetch(`${pageOrigin(server)}/_ring/status.json`, { headers: { "Cookie": cookie } });
  await page.body?.cancel();
  assertEquals([answer.status, page.status], [200, 200]);
  await eventually(() => /\[INF\] web: 127\.0\.0\.1 has logged in$/m.test(server.stderr));

  const run = async (...words: string[]) =>
    (await machine.run(["login", ...words, ...server.clientFlags, ...flags])).stdout;
  const [, id = ""] = /^(\w{10}) .* 127\.0\.0\.1 {2}Deno\n$/.exec(await run("list")) ?? [];
  assertEquals(await run("end", id), `ended ${id}\n`);
  await run("shared");
  assertEquals(new URL(await run()).origin, new URL(webUrl(server, "")).origin);
  await run("separate");
  assertEquals(new URL(await run()).origin, pageOrigin(server));
});
