/** The certificates of a public site, from a released ring to today's. */
import { assertEquals, assertMatch } from "@std/assert";
import { needsPebble, Pebble } from "../../certificates/acme/pebble.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/free_port.ts";
import { type ServerOptions, type ServerProcess, waitForRing } from "../ring_process.ts";
import { needsProgram } from "../web_front.ts";
import { flagsFor, type Ports, secret, type SiteFlags } from "./domain_flags.ts";
import { testReleases } from "./release.ts";

/** Pebble's clock cannot be moved, so this stands for 90 days. */
const validSeconds = 45;
const [club, bakery, shop] = ["club.test", "bakery.test", "shop.test"];

/** The system refuses a connection, or resets one that was still in its queue when the port closed. */
const notAccepted = /^curl: (\(7\)|\(35\) .*(reset by peer|Broken pipe))/;

testReleases(
  "two servers are upgraded, a domain is added and one lapses, and a visitor gets no error",
  async (machine, released) => {
    const { ip } = machine;
    const place = (port: number) => ({ port, https: freePort(ip), plain: freePort(ip), page: freePort(ip) });
    const [first, second] = [place(4043), place(4044)];
    await using pebble = await Pebble.start({ ip, httpPort: first.plain, validSeconds });
    const ca = machine.path("root.pem");
    await Deno.writeTextFile(ca, await pebble.root());
    // Builds today's server now, so that the upgrade is over before the first certificate is due.
    await machine.run(["server", "--help"]);
    await Deno.writeTextFile(machine.path("secret"), (await machine.run(["secret"])).stdout, { mode: 0o600 });
    const running = new Map<typeof first, ServerProcess>();
    let [visits, isOver] = [0, false];
    const start = async (at: typeof first, { names, ...options }: ServerOptions & { names: readonly string[] }) => {
      const stopped = running.get(at);
      running.delete(at);
      if (stopped) await stopBeforeHandshake(stopped, { host: ip, port: at.https, servername: club, ca });
      const server = await machine.startServer(flagsFor(at, { ip, pebble, names }), options);
      await waitForRing([...running.set(at, server).values()]);
      // A visit that has found this server down must end before the other one stops.
      const seen = visits;
      await eventually(() => seen === 0 || isOver || visits > seen, { what: "a visit" });
      return server;
    };
    const visitBoth = (servername: string) =>
      Promise.all([first, second].map(async (at) => {
        const server = running.get(at);
        const result = await visit({ host: ip, port: at.https, servername, ca });
        const isRestarting = server === undefined || server !== running.get(at);
        return isRestarting && notAccepted.test(result) ? "down" : result;
      }));
    const untilBoth = (name: string, expected: RegExp) =>
      eventually(async () => (await visitBoth(name)).every((result) => expected.test(result)), {
        what: `${expected} for ${name}`,
      });

    const old = await start(first, { ...released, names: [club, bakery] });
    await Deno.writeTextFile(machine.path("index.html"), "the site");
    assertEquals((await old.runClient(["--put", "index.html", "--to", "www/", ...secret], released)).code, 0);
    await eventually(() => old.stderr.includes("HTTPS uses a certificate"), { what: "a certificate" });
    await start(second, { ...released, names: [club, bakery] });
    await untilBoth(club, /^ok$/);

    // The visitor asks both servers. While one restarts, the other has to answer. A bad certificate is always an error.
    const errors: string[] = [];
    const visiting = eventually(async () => {
      const results = await visitBoth(club);
      if (!/^(ok|down) ok$/.test(results.toSorted().join(" "))) errors.push(results.join(" and "));
      visits++;
      return isOver;
    }, { withinMs: 240_000 });
    try {
      // Until the last server is upgraded, the first one can go back.
      await start(first, { names: [club, bakery] });
      await start(first, { ...released, names: [club, bakery] });
      for (const at of [first, second]) {
        const upgraded = await start(at, { names: [club, bakery] });
        assertEquals(upgraded.stderr.includes("Ordering a certificate"), false);
      }
      const names = [club, bakery, shop];
      await pebble.setInDns(shop, false);
      let server = await start(first, { names });
      const untilProblem = (title: RegExp) =>
        eventually(async () => title.test((await server.runClient(["--status", ...secret])).stdout), {
          what: `${title}`,
        });
      await untilProblem(/There is no certificate for shop\.test /);
      await pebble.setInDns(shop, true);
      server = await start(second, { names });
      await untilBoth(shop, /^ok$/);

      await pebble.setInDns(bakery, false);
      await untilProblem(/The certificate of bakery\.test expires/);
      assertEquals(await visitBoth(bakery), ["ok", "ok"]);
      await untilBoth(bakery, /expired/i);
      assertEquals(await visitBoth(shop), ["ok", "ok"]);
    } finally {
      isOver = true;
      await visiting;
    }
    assertEquals(errors, []);
  },
  { ignore: needsPebble.ignore || needsProgram("curl").ignore },
);

testReleases(
  "a joining server follows the ring's domains and authority, a changed --acme is a command, and a release reads the status",
  async (machine, released) => {
    const { ip } = machine;
    const place = (port: number) => ({ port, https: freePort(ip), plain: freePort(ip), page: freePort(ip) });
    const [first, second] = [place(4043), place(4044)];
    await using test = await Pebble.start({ ip, httpPort: first.plain });
    await using real = await Pebble.start({ ip, httpPort: first.plain });
    await Deno.writeTextFile(machine.path("secret"), (await machine.run(["secret"])).stdout, { mode: 0o600 });
    const running = new Map<Ports, ServerProcess>();
    const start = async (at: Ports, { pebble, names, ...options }: ServerOptions & SiteFlags) => {
      await running.get(at)?.stop("SIGTERM");
      const server = await machine.startServer(flagsFor(at, { ip, pebble, names }), options);
      await waitForRing([...running.set(at, server).values()]);
      return server;
    };
    const until = async (result: RegExp, { at, name = club, pebble }: { at: Ports; name?: string; pebble: Pebble }) => {
      const site = { host: ip, port: at.https, servername: name, ca: machine.path("root.pem") };
      await Deno.writeTextFile(site.ca, await pebble.root());
      await eventually(async () => result.test(await visit(site)), { what: `${result} for ${name}` });
    };

    const names = [club, `${bakery}=bakery/`];
    const server = await start(first, { pebble: test, names });
    await Deno.writeTextFile(machine.path("index.html"), "the site");
    assertEquals((await server.runClient(["--put", "index.html", "--to", "www/", ...secret])).code, 0);
    await until(/^ok$/, { at: first, pebble: test });
    const other = await start(second, { pebble: real, names: [club] });
    // The folder of the bakery is private.
    await until(/error: 401/, { at: second, name: bakery, pebble: test });
    const { stdout } = await other.runClient(["--status", ...secret], released);
    assertMatch(stdout, /Visitors cannot read the folder of bakery\.test/);
    assertEquals(other.stderr.includes("Ordering a certificate"), false, other.stderr);

    await start(first, { pebble: real, names });
    for (const at of [first, second]) await until(/^ok$/, { at, pebble: real });
    await until(/error: 401/, { at: second, name: bakery, pebble: real });
  },
  { ignore: needsPebble.ignore || needsProgram("curl").ignore },
);

/** A site at one server, and the path of its authority's certificate. */
interface Place {
  readonly host: string;
  readonly port: number;
  readonly servername: string;
  readonly ca: string;
}

/** Stops a server that has accepted a connection, which then has to get its page. */
async function stopBeforeHandshake(server: ServerProcess, { host, port, servername, ca }: Place): Promise<void> {
  const caCerts = [await Deno.readTextFile(ca)];
  const socket = await Deno.connect({ hostname: host, port });
  const stopped = server.stop("SIGTERM");
  await eventually(() => server.stderr.includes("SIGTERM"), { what: "the signal" });
  const encrypted = await Deno.startTls(socket, { hostname: servername, caCerts });
  await encrypted.write(new TextEncoder().encode(`GET / HTTP/1.0\r\nHost: ${servername}\r\n\r\n`));
  assertMatch(await new Response(encrypted.readable).text(), /^HTTP\S+ 200 .*the site$/s);
  await stopped;
}

/**
 * Requests the first page. Returns `ok`, or the error. Each visit is a new
 * process, as a resumed TLS session would not check the certificate.
 */
async function visit({ host, port, servername, ca }: Place) {
  const site = `${servername}:${port}`;
  const args = [
    "-fsS",
    "-m",
    "20",
    "--noproxy",
    "*",
    "--cacert",
    ca,
    "--resolve",
    `${site}:${host}`,
    `https://${site}/`,
  ];
  const { code, stdout, stderr } = await new Deno.Command("curl", { args }).output();
  const text = new TextDecoder().decode(code === 0 ? stdout : stderr);
  return text === "the site" ? "ok" : text;
}
