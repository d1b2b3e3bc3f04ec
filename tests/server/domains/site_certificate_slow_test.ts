/** A public site with a certificate that its ring gets by itself, from the test authority of Let's Encrypt. */
import { assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { connect } from "node:tls";
import { RingClient } from "../../../lib/client/client.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { SiteCertificate } from "../../../lib/server/domains/site_certificate.ts";
import type { RunningServer, ServerOptions } from "../../../lib/server/options.ts";
import { Fetcher } from "../../../lib/server/peers/bodies/fetcher.ts";
import { startServer } from "../../../lib/server/server.ts";
import { routes } from "../../../lib/web/routing/routes.ts";
import { certificateDays, needsPebble, Pebble, pollMs } from "../../certificates/acme/pebble.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/free_port.ts";
import { TempDirectory } from "../../support/temp_directory.ts";
import { replaceMethod } from "../double.ts";
import { untilAlive } from "../ring.ts";
import { Wire } from "../wire.ts";

const secretText = Secret.generate();
const secret = new Secret(secretText);
const names = ["example.org", "www.example.org"];

/** Servers of one ring, each with its own address, and the authority from which they order certificates. */
class Site implements AsyncDisposable {
  readonly #held = new AsyncDisposableStack();
  readonly plainPort = freePort("127.0.0.1");
  readonly running: RunningServer[] = [];

  private constructor(readonly pebble: Pebble, readonly port: number) {}

  /** The authority checks the server at `asked`. */
  static async open(asked: string): Promise<Site> {
    const port = freePort("127.0.0.1");
    const pebble = await Pebble.start({ ip: "127.0.0.1", leadsTo: asked, httpPort: port, refused: 15 });
    const site = new Site(pebble, port);
    site.#held.use(pebble);
    return site;
  }

  /** Starts a server. */
  async start(ip: string, more: Partial<ServerOptions> = {}) {
    const previous = this.running[0]?.address;
    const server = await startServer({
      ip,
      port: 0,
      secret,
      ...(previous === undefined ? {} : { previous }),
      web: { ip, port: 0, plainPort: this.port, domains: names.map((name) => ({ name, folder: "" })) },
      authority: {
        directory: this.pebble.url,
        authority: this.pebble.authority,
        lookMs: 50,
        pollMs,
      },
      ...more,
    });
    this.running.push(server);
    this.#held.defer(() => server.stop());
    return server;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#held.disposeAsync();
  }
}

/** Waits until both servers use the same trusted certificate: at the start, both may have ordered one. */
async function untilTheSame(site: Site): Promise<void> {
  const ca = await site.pebble.root();
  await eventually(async () => {
    const shown = await Promise.all(site.running.map((server) => shownBy(server, ca)));
    const [first] = shown;
    return shown.every(({ serial, isTrusted }) => isTrusted && serial === first?.serial);
  }, { what: "one certificate at all servers", withinMs: 60_000 });
}

/** The certificate that a server uses for a host name: its serial number, and whether it is trusted. */
function shownBy({ web = "" }: RunningServer, ca: string): Promise<{ serial: string; isTrusted: boolean }> {
  const { hostname: host, port } = new URL(web);
  return new Promise((resolve, reject) => {
    const [servername = ""] = names;
    const socket = connect({ host, port: Number(port), servername, ca, rejectUnauthorized: false });
    socket.on("error", reject);
    socket.on("secureConnect", () => {
      const { serialNumber: serial } = socket.getPeerCertificate();
      resolve({ serial, isTrusted: socket.authorized });
      socket.destroy();
    });
  });
}

/** Waits until a server uses a trusted certificate other than `old`; returns its serial number. */
async function trustedOf(server: RunningServer, { pebble }: Site, old = ""): Promise<string> {
  const ca = await pebble.root();
  return await eventually(async () => {
    const { serial, isTrusted } = await shownBy(server, ca);
    return isTrusted && serial !== old && serial;
  }, { what: "a certificate", withinMs: 60_000 });
}

/** Waits until the server that has ordered a certificate has stored it. */
async function untilOrderHasEnded(wire: Wire): Promise<void> {
  await eventually(async () => {
    const list = await wire.ask({ type: "LIST", prefix: "_ring/certificates/" });
    return list.type === "LIST" && list.files.some(({ name, size }) => name.endsWith("/ordering") && size === 0);
  }, { what: "the end of the order" });
}

Deno.test({
  name: "one server orders a certificate, the authority checks another server, and both get the certificate",
  ...needsPebble,
  fn: async () => {
    await using site = await Site.open("127.0.0.2");
    // Either server may order the certificate.
    const first = await site.start("127.0.0.1");
    await site.start("127.0.0.2");
    await untilTheSame(site);
    using wire = await Wire.connect(first.address, secret);
    const list = await wire.ask({ type: "LIST", prefix: "" });
    assertEquals(list.type === "LIST" && list.files, [], "clients are not shown the ring's own files");
  },
});

Deno.test({
  name: "the first visitor of a new server gets the ring's certificate",
  ...needsPebble,
  fn: async () => {
    await using site = await Site.open("127.0.0.1");
    const serial = await trustedOf(await site.start("127.0.0.1"), site);
    const ca = await site.pebble.root();
    assertEquals(await shownBy(await site.start("127.0.0.2"), ca), { serial, isTrusted: true });
  },
});

Deno.test({
  name: "a visitor waits for a new server that has listed the site's certificate, and still fetches it",
  ...needsPebble,
  fn: async () => {
    await using site = await Site.open("127.0.0.1");
    const domains = names.map((name) => ({ name, folder: "" }));
    const webAt = (ip: string) => ({ web: { ip, port: 0, plainPort: site.port, domains, site: "www/" } });
    const serial = await trustedOf(await site.start("127.0.0.1", webAt("127.0.0.1")), site);
    const ca = await site.pebble.root();
    // The bodies of certificates arrive ten looks after the first one was requested.
    const arrival = Promise.withResolvers<void>();
    using _ = { [Symbol.dispose]: arrival.resolve };
    let looksLeft = Infinity;
    using _counting = replaceMethod(SiteCertificate.prototype, "look", (look) =>
      function (this: SiteCertificate) {
        if (--looksLeft === 0) arrival.resolve();
        return look.call(this);
      });
    using _slow = replaceMethod(Fetcher.prototype, "fetch", (fetch) =>
      async function (this: Fetcher, task, onMoving) {
        if (task.record.name.endsWith(".pem")) {
          looksLeft = Math.min(looksLeft, 10);
          await arrival.promise;
        }
        return await fetch.call(this, task, onMoving);
      });
    // It cannot order one itself: it lacks the root certificate for connections to the authority.
    const authority = { directory: site.pebble.url, lookMs: 50 };
    const second = await site.start("127.0.0.2", { ...webAt("127.0.0.2"), authority });
    assertEquals(await shownBy(second, ca), { serial, isTrusted: true });
  },
});

Deno.test({
  name: "when a server cannot order certificates in its turn, that is a problem until the next one does",
  ...needsPebble,
  fn: async () => {
    await using site = await Site.open("127.0.0.1");
    // It lacks the root certificate for connections to the authority.
    const unreachable = { directory: site.pebble.url, lookMs: 50 };
    const { address } = await site.start("127.0.0.1", { authority: unreachable });
    using wire = await Wire.connect(address, secret);
    const problems = async () => {
      const answer = await wire.ask({ type: "STATUS", with: "health" });
      return answer.type === "STATUS" && answer.health?.problems.map(({ title, risk }) => `${title}: ${risk}`).join();
    };
    await eventually(async () =>
      /^There is no certificate for example.org.*order has failed: \S/.test(`${await problems()}`)
    );
    await site.start("127.0.0.2");
    await untilTheSame(site);
    await eventually(async () => await problems() === "", { what: "the end of the problem" });
  },
});

Deno.test({
  name: "when the server that orders certificates is gone, the next one orders them",
  ...needsPebble,
  fn: async () => {
    await using site = await Site.open("127.0.0.2");
    const first = await site.start("127.0.0.1");
    const second = await site.start("127.0.0.2");
    await untilAlive(first.address, 2, secret);
    await first.stop();
    await trustedOf(second, site);
  },
});

Deno.test({
  name: "both sides of a partition get certificates, whichever side the authority checks",
  ...needsPebble,
  fn: async () => {
    await using site = await Site.open("127.0.0.2");
    const first = await site.start("127.0.0.1");
    // This server has the secret of the same ring, but cannot reach the first one.
    site.running.pop();
    const second = await site.start("127.0.0.2");
    assertNotEquals(await trustedOf(first, site), await trustedOf(second, site));
  },
});

Deno.test({
  name: "a certificate is renewed when two thirds of its life are over",
  ...needsPebble,
  fn: async () => {
    await using site = await Site.open("127.0.0.1");
    const server = await site.start("127.0.0.1");
    const first = await trustedOf(server, site);
    // The authority keeps the real time, and dates in whole seconds: the next certificate has to be the newer one.
    const second = Math.floor(Date.now() / 1000);
    await eventually(() => Date.now() / 1000 >= second + 1);
    const aheadMs = (certificateDays * 2 / 3 + 2) * 86_400_000;
    using _ = replaceMethod(Date, "now", (now) => () => now() + aheadMs);
    assertNotEquals(await trustedOf(server, site, first), first);
  },
});

Deno.test({
  name: "a server without room for the files of the others orders a certificate, and stores it beyond --max-bytes",
  ...needsPebble,
  fn: async () => {
    await using site = await Site.open("127.0.0.1");
    const home = await startServer({ ip: "127.0.0.1", port: 0, secret });
    await using _ = { [Symbol.asyncDispose]: () => home.stop() };
    const client = await RingClient.connect(home.address, { secret, timeoutMs: 60_000 });
    await client.put("film.mp4", { size: 100, body: new Uint8Array(100) }).finally(() => client.close());
    using folder = new TempDirectory();
    const small = { bytesMax: 10, dataDirectory: () => folder.path };
    const full = await site.start("127.0.0.1", { ...small, previous: home.address });
    await trustedOf(full, site);
    using wire = await Wire.connect(home.address, secret);
    await untilOrderHasEnded(wire);
    await home.stop();
    await site.running.pop()?.stop();
    const authority = { directory: `https://127.0.0.1:${freePort("127.0.0.1")}/dir`, lookMs: 50 };
    const again = await site.start("127.0.0.1", { ...small, authority });
    await trustedOf(again, site).finally(() => again.stop());
  },
});

Deno.test({
  name: "without the quorum, a server gets, renews and stores its certificate, and refuses the writes of clients",
  ...needsPebble,
  fn: async () => {
    using folder = new TempDirectory();
    await using site = await Site.open("127.0.0.1");
    const flagsOf = (name: string) => ({ minCopies: 2, dataDirectory: () => `${folder.path}/${name}` });
    const first = await site.start("127.0.0.1", flagsOf("first"));
    const issued = await trustedOf(first, site);
    const second = await site.start("127.0.0.2", flagsOf("second"));
    await untilTheSame(site);
    await second.stop();

    const wholeSecond = Math.floor(Date.now() / 1000);
    await eventually(() => Date.now() / 1000 >= wholeSecond + 1);
    const aheadMs = (certificateDays * 2 / 3 + 2) * 86_400_000;
    using _ = replaceMethod(Date, "now", (now) => () => now() + aheadMs);
    const renewed = await trustedOf(first, site, issued);
    {
      using wire = await Wire.connect(first.address, secret);
      await untilOrderHasEnded(wire);
      for (const item of ["a.txt", "_ring/certificates/ordering"]) {
        for (const write of [{ type: "PUT", item, size: 0 }, { type: "DELETE", item }] as const) {
          const forged = { ...write, skipsQuorum: true };
          assertEquals((await wire.ask(forged)).status, 503, `${write.type} ${item}`);
        }
      }
    }

    await first.stop();
    site.running.length = 0;
    const authority = { directory: site.pebble.url, lookMs: 50 };
    // Neither server can order now: they lack the root certificate for connections to the authority.
    assertEquals(await trustedOf(await site.start("127.0.0.1", { ...flagsOf("first"), authority }), site), renewed);
    const returned = await site.start("127.0.0.2", { ...flagsOf("second"), authority });
    assertEquals(await trustedOf(returned, site, issued), renewed);
  },
});

Deno.test({
  name: "plain HTTP redirects to HTTPS, except for the authority and the health checks",
  ...needsPebble,
  fn: async () => {
    await using site = await Site.open("127.0.0.1");
    const server = await site.start("127.0.0.1");
    await trustedOf(server, site);
    const plain = `http://127.0.0.1:${site.port}`;
    const ask = (url: string, init: RequestInit = {}) => fetch(url, { redirect: "manual", ...init });
    const led = await ask(`${plain}/a?b`, { headers: { Host: "example.org" } });
    assertEquals(led.status, 308);
    await led.text();
    const challenge = await ask(`${plain}/.well-known/acme-challenge/token`);
    assertMatch(await challenge.text(), /^token\.[\w-]{43}$/);
    const headers = { Authorization: `Bearer ${secretText}` };
    for (const [check, text] of Object.entries({ health: "ok\n", ready: "ready\n", "serving?a": "ready\n" })) {
      const answer = await ask(`${plain}/_ring/${check}`, { headers });
      assertEquals([answer.status, await answer.text()], [200, text]);
    }
    const others = routes.map(({ path }) => path).filter((path) => !/^_ring\/(health|ready|serving)$/.test(path));
    for (const path of [...others, "_ring/health/", "_ring/health%2F..%2Fmetrics", "a?/_ring/health"]) {
      const answer = await ask(`${plain}/${path}`, { headers });
      await answer.body?.cancel();
      assertEquals(answer.status, 308, path);
    }
    const put = await ask(`${plain}/_ring/health`, { method: "PUT", headers });
    await put.body?.cancel();
    assertEquals(put.status, 308);
  },
});

Deno.test({
  name: "the certificate of an IP address is renewed again and again, and at once after the server was off for long",
  ...needsPebble,
  async fn() {
    // Pebble's clock cannot be moved, so six seconds stand for the 160 hours of Let's Encrypt.
    const [ip, validSeconds] = ["127.0.0.1", 6];
    const plainPort = freePort(ip);
    await using pebble = await Pebble.start({ ip, httpPort: plainPort, validSeconds });
    using folder = new TempDirectory();
    const ca = await pebble.root();
    const start = () =>
      startServer({
        ip,
        port: 0,
        secret,
        dataDirectory: () => folder.path,
        web: { ip, port: 0, plainPort, domains: [{ name: ip, folder: "" }] },
        authority: { directory: pebble.url, authority: pebble.authority, lookMs: 50, pollMs },
      });
    const seen = new Set<string>();
    let validTo = 0;
    /** Connects without a server name, as clients do for an address. */
    const look = ({ web = "" }: RunningServer) =>
      new Promise<void>((resolve) => {
        const socket = connect({ host: ip, port: Number(new URL(web).port), ca });
        socket.on("error", () => resolve());
        socket.on("secureConnect", () => {
          const { serialNumber, valid_to } = socket.getPeerCertificate();
          seen.add(serialNumber);
          validTo = Date.parse(valid_to);
          socket.destroy();
          resolve();
        });
      });
    for (const more of [3, 1]) {
      const server = await start();
      const count = seen.size + more;
      await eventually(() => look(server).then(() => seen.size >= count), { withinMs: 60_000 }).finally(() =>
        server.stop()
      );
      if (more > 1) await eventually(() => Date.now() > validTo + validSeconds * 1000, { withinMs: 60_000 });
    }
  },
});
