/** When a server orders a certificate, and how it stores it. These tests need no ring. */
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { hash } from "node:crypto";
import type { Credentials } from "../../../lib/protocol/wire/credentials.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { SiteCertificate, type SiteCertificateOptions } from "../../../lib/server/domains/site_certificate.ts";
import { FakeAuthority } from "../../certificates/acme/fake_authority.ts";
import { needsPebble, Pebble, pollMs } from "../../certificates/acme/pebble.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/free_port.ts";
import { testWithNet } from "../../support/permission.ts";
import { FakeBackend } from "../../web/fake_backend.ts";

const fileName = `_ring/certificates/issued/${hash("sha256", "example.org")}.pem`;

/** The certificate of the only server of a ring. */
class Server implements AsyncDisposable {
  readonly #used = new Set<Credentials>();
  readonly certificate: SiteCertificate;
  looks = 0;

  constructor(
    backend: FakeBackend,
    options: Partial<SiteCertificateOptions> & Pick<SiteCertificateOptions, "directory">,
  ) {
    this.certificate = new SiteCertificate({
      names: ["example.org"],
      domains: { otherAuthoritiesOf: () => [] },
      secret: new Secret(Secret.generate()),
      self: backend.id,
      folder: undefined,
      backend,
      lookMs: 1,
      patienceMs: 0,
      pollMs,
      driver: {
        freshness: { isCurrentOrFull: true },
        members: { circle: [{ id: backend.id }] },
        handleError: (_, error) => {
          throw error;
        },
      },
      ...options,
    });
    const look = this.certificate.look.bind(this.certificate);
    this.certificate.look = () => {
      const looking = look();
      const credentials = this.certificate.credentialsFor("example.org");
      if (credentials !== undefined) this.#used.add(credentials);
      this.looks++;
      return looking;
    };
    this.certificate.start();
  }

  /** The certificates that it has used so far. */
  get used(): readonly Credentials[] {
    return [...this.#used];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.certificate.close();
  }
}

/** A test authority, and the port at which it connects to a server. */
class Site implements AsyncDisposable {
  server: Server | undefined;
  readonly #http: Deno.HttpServer;

  private constructor(readonly pebble: Pebble, port: number) {
    this.#http = Deno.serve({ hostname: "127.0.0.1", port, onListen: () => {} }, ({ url }) => {
      const reply = this.server?.certificate.answerChallenge(new URL(url).pathname);
      return new Response(reply !== undefined && "body" in reply ? String(reply.body) : "");
    });
  }

  static async open(): Promise<Site> {
    const httpPort = freePort("127.0.0.1");
    return new Site(await Pebble.start({ ip: "127.0.0.1", httpPort }), httpPort);
  }

  start(backend: FakeBackend, options: Partial<SiteCertificateOptions> = {}): Server {
    const { url: directory, authority } = this.pebble;
    return this.server = new Server(backend, { directory, authority, ...options });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#http.shutdown();
    await this.pebble[Symbol.asyncDispose]();
  }
}

testWithNet("no certificate is ordered while the ring could not store it", async () => {
  const backend = new FakeBackend();
  backend.answer = { status: 507, error: "No disk has space" };
  await using authority = new FakeAuthority();
  await using server = new Server(backend, { directory: authority.directory });
  await eventually(() => server.looks > 100, { what: "some looks" });
  assertEquals(authority.asked, []);
  backend.answer = undefined;
  await eventually(() => authority.asked.includes("/order"), { what: "an order" });
});

Deno.test({
  name: "a certificate that the ring does not store at once is used, and stored later",
  ...needsPebble,
  fn: async () => {
    await using site = await Site.open();
    const backend = new FakeBackend();
    // The first write claims the order.
    backend.beforeAnswer = () => {
      if (backend.asked.length === 2) backend.answer = { status: 503, error: "A server was lost meanwhile" };
    };
    await using server = site.start(backend);
    await eventually(() => server.used.length === 1, { what: "a certificate", withinMs: 60_000 });
    assertEquals(backend.look(fileName), undefined);
    backend.answer = undefined;
    await eventually(() => backend.look(fileName) !== undefined, { what: "its file" });
    assertEquals(server.used.length, 1);
  },
});

Deno.test({
  name: "after a change of the secret, the certificate is used until there is another",
  ...needsPebble,
  fn: async () => {
    await using site = await Site.open();
    const folder = await Deno.makeTempDir();
    try {
      const backend = new FakeBackend();
      {
        await using server = site.start(backend, { folder });
        await eventually(() => server.used.length === 1, { what: "a certificate", withinMs: 60_000 });
        assert(backend.look(fileName) !== undefined);
      }
      const first = backend.look(fileName)?.sha256;
      assertEquals(((await Deno.stat(`${folder}/https.key`)).mode ?? 0) & 0o777, 0o600);
      {
        await using server = site.start(backend, { folder, patienceMs: 3_600_000 });
        assertEquals(server.used.length, 1);
      }
      await using server = site.start(backend, { folder });
      await eventually(() => server.used.length === 2, { what: "another", withinMs: 60_000 });
      assertNotEquals(backend.look(fileName)?.sha256, first);
      assertNotEquals(server.used[0]?.key, server.used[1]?.key);
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  },
});

Deno.test({
  name: "a certificate is renewed at the time that the authority suggests",
  ...needsPebble,
  fn: async () => {
    await using site = await Site.open();
    using client = Deno.createHttpClient({ caCerts: [site.pebble.authority] });
    const urls = await (await fetch(site.pebble.url, { client })).json();
    let asked = 0;
    await using authority = new FakeAuthority({
      "/directory": (url) => ({ ...urls, renewalInfo: `${url}/renewal` }),
      "/renewal": () => {
        const start = new Date(asked++ === 0 ? 0 : Date.now() + 86_400_000).toISOString();
        return { suggestedWindow: { start, end: start } };
      },
    });
    const backend = new FakeBackend();
    await using server = site.start(backend, { directory: authority.directory });
    await eventually(() => server.used.length === 2, { what: "two", withinMs: 60_000 });
    assert(server.used[0]?.endPoint !== server.used[1]?.endPoint);
  },
});
