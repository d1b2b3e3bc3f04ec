/** The sites of a released ring become records of today's, and the release is then kept out. */
import { assertEquals, assertMatch } from "@std/assert";
import { needsPebble, Pebble } from "../../certificates/acme/pebble.ts";
import { untilEqual } from "../../server/domains/hosting.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/free_port.ts";
import { type ServerOptions, type ServerProcess, waitForRing } from "../ring_process.ts";
import { visitOverTls } from "../web/visit_over_tls.ts";
import { flagsFor, type Ports, secret } from "./domain_flags.ts";
import { testReleases } from "./release.ts";

const names = ["club.test", "www.club.test", "shop.test=shop/", "staging.test=staging/"];

const files = {
  "www/index.html": "club",
  "www/_headers": "/*\n  Basic-Auth: ada:lovelace\n/shop/*\n  ! Basic-Auth\n/index.html\n  ! Basic-Auth\n",
  "www/members.html": "members",
  "shop/index.html": "shop",
  "staging/index.html": "staging",
};

const answers = {
  "club.test/index.html": "club",
  "www.club.test/index.html": "club",
  "club.test/members": "401",
  "shop.test/": "shop",
  "club.test/shop/": "shop",
  "staging.test/": "401",
  "club.test/staging/": "401",
};

testReleases("the upgrade of a ring with four domains changes no answer", async (machine, released) => {
  const { ip } = machine;
  const portsAt = (port: number) => ({ port, https: freePort(ip), plain: freePort(ip), page: freePort(ip) });
  const [first, second, third] = [portsAt(4043), portsAt(4044), portsAt(4045)];
  await using pebble = await Pebble.start({ ip, httpPort: first.plain });
  const ca = await pebble.root();
  await Deno.writeTextFile(machine.path("secret"), (await machine.run(["secret"])).stdout, { mode: 0o600 });
  const running = new Map<Ports, ServerProcess>();
  const start = async (at: Ports, options: ServerOptions = {}) => {
    await running.get(at)?.stop("SIGTERM");
    running.set(at, await machine.startServer(flagsFor(at, { ip, pebble, names }), options));
    await waitForRing([...running.values()]);
  };
  const ring = (words: string, options: ServerOptions = {}) =>
    machine.run([...words.split(" "), "--ip", ip, ...secret], options);
  const untilAnswers = async () => {
    for (const { https: port } of running.keys()) {
      const visit = async (url: string) => [url, await visitOverTls(url, { host: ip, port, ca })];
      await untilEqual(async () => Object.fromEntries(await Promise.all(Object.keys(answers).map(visit))), answers);
    }
  };

  await start(first, released);
  for (const folder of ["www", "shop", "staging"]) await Deno.mkdir(machine.path(folder));
  for (const [name, text] of Object.entries(files)) await Deno.writeTextFile(machine.path(name), text);
  for (
    const words of [
      ...["www/", "shop/", "staging/"].map((one) => `put ${one} --to ${one}`),
      "public shop/ staging/ --yes",
    ]
  ) {
    const { code, stderr } = await ring(words, released);
    assertEquals(code, 0, stderr);
  }
  await start(second, released);
  await untilAnswers();

  await start(first);
  await untilAnswers();
  assertMatch((await ring("domain remove shop.test")).stderr, /Nothing was changed: upgrade \S+ first/);
  assertEquals(JSON.parse((await ring("status --json")).stdout).apart, undefined);

  await start(second);
  const listed = "club.test  www/\nwww.club.test  www/\nshop.test  shop/  (also at /shop/ of the first site)\n" +
    "staging.test  staging/  (also at /staging/ of the first site)  (the passwords of www/ count for it)\n";
  await untilEqual(async () => (await ring("domain")).stdout, listed);
  await untilAnswers();

  // The release would ignore the records. It can neither join, nor come back.
  await running.get(second)?.stop("SIGTERM");
  running.delete(second);
  for (const at of [third, second]) {
    const server = machine.spawnServer(flagsFor(at, { ip, pebble, names }), released);
    await eventually(() => !server.isRunning, { what: "the end of the released server" });
    assertMatch(server.stderr, /runs ring 2\.0\.0, which is too old for its ring/);
  }
  await untilAnswers();
}, needsPebble);
