/** HAProxy with the configurations in the manual, in front of two servers. */
import { assertEquals } from "@std/assert";
import { createServer, get } from "node:http";
import { get as getWithTls, type RequestOptions } from "node:https";
import { RingClient } from "../../../lib/client/client.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { RunningServer } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import { Control } from "../../../lib/web/api/control.ts";
import { Site } from "../../../lib/web/site.ts";
import { needsPebble, Pebble, pollMs } from "../../certificates/acme/pebble.ts";
import { testAsOwner } from "../../cli/owner.ts";
import { replaceMethod } from "../../server/double.ts";
import { ip, untilAlive } from "../../server/ring.ts";
import { checkIntervalMs, openClub, split, startSecond, untilStatus, withoutBodies } from "../../server/access/club.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/free_port.ts";
import { TempDirectory } from "../../support/temp_directory.ts";
import { needsProgram } from "../web_front.ts";

/** The addresses of the visitors: enough that each server gets some. */
const visitors = Array.from({ length: 8 }, (_, index) => `127.0.0.${10 + index}`);

/** The configuration in the manual that has this mode. */
function recipeOf(mode: "http" | "tcp"): string {
  const page = Deno.readTextFileSync(new URL("../../../docs/reference/sites.md", import.meta.url));
  return page.match(/(?<=```haproxy\n)[^`]+/g)?.find((recipe) => recipe.includes(`mode ${mode}`)) ?? "";
}

/** Requests `/about` once for each visitor, and returns the distinct statuses and errors. */
async function visitAll(options: RequestOptions, from = visitors): Promise<readonly (number | string)[]> {
  const visit = (localAddress: string) =>
    new Promise<number | string>((resolve) => {
      const request = { host: ip, path: "/about", agent: false, localAddress, ...options };
      (options.ca === undefined ? get : getWithTls)(request, (response) => {
        response.resume().on("end", () => resolve(response.statusCode ?? 0));
      }).on("error", ({ message }) => resolve(message));
    });
  return [...new Set(await Promise.all(from.map(visit)))];
}

/** How many servers get a request while these visitors come four times. */
async function countServers(options: RequestOptions, from = visitors): Promise<number> {
  const sites = new Set<Site>();
  using _ = replaceMethod(Site.prototype, "handle", (handle) =>
    function (this: Site, request, side) {
      if (request.url === "/about") sites.add(this);
      return handle.call(this, request, side);
    });
  for (let round = 0; round < 4; round++) assertEquals(await visitAll(options, from), [200]);
  return sites.size;
}

async function assertVisitorsStay(options: RequestOptions): Promise<void> {
  await eventually(async () => await countServers(options) === 2, { what: "visits at both servers" });
  for (const visitor of visitors) assertEquals(await countServers(options, [visitor]), 1, visitor);
}

const name = "the manual's HAProxy keeps a visitor at one server, and refuses nobody after a split or a stop";

if (needsProgram("haproxy").ignore) Deno.test.ignore(name, () => {});
else {
  testAsOwner(name, async (owner) => {
    await openClub(owner);
    await untilAlive((await startSecond(owner)).address, 2, owner.secret);
    const { ring } = owner;
    const port = freePort(ip);
    owner.save({
      "haproxy.cfg": recipeOf("http").replace("bind :80", `bind ${ip}:${port}`)
        .replace(/10\.0\.0\.(\d):8043/g, (_, number) => new URL(ring.server(number - 1).web ?? "").host),
    });
    let checks = 0;
    using _counting = replaceMethod(Control.prototype, "serving", (serving) =>
      function (this: Control) {
        checks++;
        return serving.call(this);
      });
    const args = ["-db", "-f", owner.path("haproxy.cfg")];
    await using haproxy = new Deno.Command("haproxy", { args, stdout: "null", stderr: "piped" }).spawn();
    const log = new Response(haproxy.stderr).text();
    await eventually(() => checks >= 2, { what: "HAProxy's first checks" });
    await assertVisitorsStay({ port });

    /** Visits the site until HAProxy has made so many more checks. */
    const visitDuring = async (more: number) => {
      const [last, statuses] = [checks + more, new Set<number | string>()];
      await eventually(async () => {
        for (const status of await visitAll({ port })) statuses.add(status);
        return checks >= last;
      });
      assertEquals([...statuses], [200]);
    };
    using _photos = withoutBodies(/^Pictures/);
    await split(owner);
    const meeting = ring.servers.map((server) => untilStatus(server, ["/_ring/ready", 503]));
    await Promise.all([visitDuring(6), ...meeting]);
    await visitDuring(8);
    const secondPort = Number(new URL(ring.server(1).web ?? "").port);
    await ring.server(1).stop();
    await visitDuring(2);
    // A port that closes drops the connections in its queue. This stand-in does so with every visitor.
    let dropped = 0;
    await using _closing = createServer(({ url, socket }, response) => {
      if (url !== "/about") return void response.end();
      dropped++;
      socket.destroy();
    }).listen(secondPort, ip);
    await eventually(() => visitDuring(0).then(() => dropped > 0), { what: "a dropped connection" });
    haproxy.kill();
    assertEquals((await log).match(/.*(?:attic is DOWN|code: 503).*/g), null);
  }, { server: { checkIntervalMs } });
}

Deno.test({
  name: "the manual's HAProxy for HTTPS passes on the authority and visitors, and follows the health checks",
  ignore: needsPebble.ignore || needsProgram("haproxy").ignore,
  fn: async () => {
    const ports: Readonly<Record<string, number>> = { 80: freePort(ip), 443: freePort(ip), 8043: freePort(ip) };
    const { 80: plainPort = 0, 443: port = 0, 8043: ringHttpPort = 0 } = ports;
    await using pebble = await Pebble.start({ ip, httpPort: plainPort });
    using folder = new TempDirectory();
    const recipe = recipeOf("tcp").replace(/bind :(\d+)/g, (_, usual) => `bind ${ip}:${ports[usual]}`)
      .replace("port 80", `port ${plainPort}`).replaceAll("10.0.0.", "127.0.1.");
    Deno.writeTextFileSync(`${folder.path}/haproxy.cfg`, recipe);

    const [secret, servername] = [new Secret(Secret.generate()), "example.org"];
    await using running = new AsyncDisposableStack();
    const start = async (ip: string, previous?: RunningServer) =>
      running.adopt(
        await startServer({
          ip,
          port: 0,
          secret,
          connectionsPerAddressMax: 0,
          ...(previous && { previous: previous.address }),
          web: { ip, port, plainPort, ringHttpPort, site: "www/", domains: [{ name: servername, folder: "" }] },
          authority: { directory: pebble.url, authority: pebble.authority, lookMs: 50, pollMs },
        }),
        (server) => server.stop(),
      );
    const args = ["-db", "-f", `${folder.path}/haproxy.cfg`];
    await using _haproxy = new Deno.Command("haproxy", { args, stdout: "null", stderr: "null" }).spawn();
    const attic = await start("127.0.1.1");
    const site = { port, servername, ca: await pebble.root() };
    await eventually(async () => (await visitAll(site)).join() === "404", { what: "a certificate", withinMs: 60_000 });
    const client = await RingClient.connect(attic.address, { secret, timeoutMs: 60_000 });
    await client.put("www/about.html", { size: 1, body: new Uint8Array(1) }).finally(() => client.close());
    const nas = await start("127.0.1.2", attic);
    await assertVisitorsStay(site);
    assertEquals(await visitAll({ ...site, port: ringHttpPort, path: "/_ring/login" }), [200]);

    {
      let failing: Control | undefined;
      using _ = replaceMethod(Control.prototype, "serving", (serving) =>
        function (this: Control) {
          failing ??= this;
          return this === failing ? Promise.resolve({ status: 503, detail: "No site" }) : serving.call(this);
        });
      await eventually(async () => await countServers(site) === 1, { what: "visits only at the healthy server" });
    }
    await assertVisitorsStay(site);
    await nas.stop();
    assertEquals(await countServers(site), 1);
  },
});
