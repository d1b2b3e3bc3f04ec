/** Servers with sites, their owner, and a certificate authority, all in this process. */
import { assertEquals } from "@std/assert";
import { isDeepStrictEqual } from "node:util";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import type { Health, StatusAnswer } from "../../../lib/protocol/requests.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { RunningServer, ServerOptions } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import { readText } from "../../../lib/sync/ring_files.ts";
import type { WebOptions } from "../../../lib/web/web_options.ts";
import { ModelAuthority } from "../../certificates/model/authority.ts";
import { Owner } from "../../cli/owner.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/free_port.ts";
import { needs } from "../../support/permission.ts";
import { ask, type HttpAnswer, type HttpRequest } from "../../web/exchange.ts";
import { replaceMethod } from "../double.ts";
import { FakeWebhook } from "../fake_webhook.ts";
import { ip, Ring, untilAlive } from "../ring.ts";

/** The options of a start. `domains` are the values of `--domain`. */
interface Start extends Partial<Omit<ServerOptions, "web">> {
  readonly web?: WebOptions;
  readonly domains?: readonly string[];
}

type Texts = Readonly<Record<string, string>>;

/** A rule of a `_headers` with a password. */
export function passwordRule(path = "/*", login = "ada:lovelace"): string {
  return `${path}\n  Basic-Auth: ${login}\n`;
}

/** The servers have names. Commands go to the first one that runs. */
export class Hosting implements AsyncDisposable {
  readonly authority = new ModelAuthority({ now: Date.now() });
  /** Its directory. No request leaves the process. */
  readonly directory = `https://${ip}:${freePort(ip)}/directory`;
  /** The flags of the first `ring domain add`. */
  readonly agreed = `--agree --acme ${this.directory}`;
  readonly #held = new AsyncDisposableStack();
  readonly #webhook = this.#held.use(new FakeWebhook());
  readonly #running = new Map<string, RunningServer>();
  /** The ports of each server, for all its starts. */
  readonly #ports = new Map<string, Readonly<Record<"ring" | "http" | "https" | "plain", number>>>();
  #deployCount = 0;

  constructor(readonly owner: Owner) {
    const answering = (real: typeof fetch): typeof fetch => (url, init) =>
      String(url).startsWith(new URL(this.directory).origin)
        ? Promise.resolve(this.authority.answer(String(url), init))
        : real(url, init);
    this.#held.use(replaceMethod(globalThis, "fetch", answering));
  }

  get webhookUrl(): string {
    return this.#webhook.url;
  }

  portsOf(name: string) {
    return this.#ports.getOrInsertComputed(
      name,
      () => ({ ring: freePort(ip), http: freePort(ip), https: freePort(ip), plain: freePort(ip) }),
    );
  }

  /** Starts or restarts a server, and waits until all that run are in one ring. */
  async start(name: string, { web, domains = [], ...options }: Start = {}): Promise<RunningServer> {
    await this.stop(name);
    const [ports, { secret }] = [this.portsOf(name), this.owner];
    const previous = this.#running.values().next().value?.address;
    const flagged = domains.map((text) => ({ name: text.split("=")[0] ?? "", folder: text.split("=")[1] ?? "" }));
    const hasDomains = domains.length > 0;
    const server = await startServer({
      ip,
      port: ports.ring,
      name,
      dataDirectory: () => this.owner.path(`servers/${name}`),
      ...secret && { secret },
      ...previous && { previous },
      defaultSite: "www/",
      lastingFlags: [],
      // Jobs run as often as a server looks for notifications.
      notify: { url: this.webhookUrl, lookMs: 100 },
      authorityTimes: { lookMs: 100, pollMs: 1 },
      ...hasDomains && { authority: { directory: this.directory } },
      web: {
        ip,
        port: hasDomains ? ports.https : ports.http,
        httpsPort: ports.https,
        plainPort: ports.plain,
        ...hasDomains && { domains: flagged },
        ...web,
      },
      ...options,
    });
    this.#running.set(name, server);
    this.owner.address = this.#running.values().next().value?.address;
    for (const name of this.#running.keys()) {
      await untilAlive(`${ip}:${this.portsOf(name).ring}`, this.#running.size, secret);
    }
    return server;
  }

  async stop(name: string): Promise<void> {
    await this.#running.get(name)?.stop();
    this.#running.delete(name);
    this.owner.address = this.#running.values().next().value?.address;
  }

  /** Runs a command that has to end with this exit code. Returns its output, without the addresses of servers. */
  async ring(line: string, code = 0): Promise<string> {
    const { exitCode, output } = await this.owner.run(line);
    assertEquals(exitCode, code, `ring ${line}: ${output}`);
    return withoutAddresses(output);
  }

  /** Deploys exactly these files to a folder. */
  deploy(folder: string, texts: Texts): Promise<string> {
    const build = `build${++this.#deployCount}/`;
    this.owner.save(Object.fromEntries(Object.entries(texts).map(([name, text]) => [build + name, text])));
    return this.ring(`sync ~/${build} --to ${folder} --yes`);
  }

  /** Gives the ring club.test for `www/`, and shop.test for `shop/`. Each start page names its site. */
  async addTwoSites(): Promise<void> {
    await this.ring(`domain add club.test ${this.agreed}`);
    await this.ring("domain add shop.test --folder shop/");
    await this.deploy("www/", { "index.html": "club" });
    await this.deploy("shop/", { "index.html": "shop" });
  }

  async status(): Promise<StatusAnswer & { readonly health?: Health }> {
    return await this.owner.context().ask((client) => client.status({ withHealth: true }));
  }

  /** The texts of the records of sites, by the rest of their names. */
  records(): Promise<Texts> {
    return this.owner.context().ask(async (client) => {
      const names = await Array.fromAsync(client.list(internalNames.sites), ({ name }) => name);
      const texts = names.map(async (name) => [name.slice(internalNames.sites.length), await readText(client, name)]);
      return Object.fromEntries(await Promise.all(texts));
    });
  }

  /** Requests `HOST/PATH` at the port for plain HTTP that a server without `--domain` has always had. */
  ask(
    url: string,
    { at = "a", headers, ...request }: Partial<HttpRequest> & { at?: string } = {},
  ): Promise<HttpAnswer> {
    const [Host = "", ...path] = url.split("/");
    const fields = { Host, Accept: "text/html", ...headers };
    return ask(this.portsOf(at).http, { target: `/${path.join("/")}`, headers: fields, ...request });
  }

  /** Waits until each URL gets its text, or its status, at these servers. */
  async until(answers: Readonly<Record<string, string | number>>, servers = ["a"]): Promise<void> {
    for (const at of servers) await untilEqual(() => this.#visit(Object.keys(answers), at), answers);
  }

  /** The same without waiting. */
  async assertAnswers(answers: Readonly<Record<string, string | number>>, at = "a"): Promise<void> {
    assertEquals(await this.#visit(Object.keys(answers), at), answers);
  }

  async #visit(urls: readonly string[], at: string): Promise<Record<string, string | number>> {
    const answers = await Promise.all(urls.map((url) => this.ask(url, { at })));
    return Object.fromEntries(answers.map(({ status, text }, index) => [urls[index], status === 200 ? text : status]));
  }

  /** Waits until the problems with domains have these titles. */
  untilProblems(...titles: readonly string[]): Promise<void> {
    return untilEqual(async () => {
      const { problems = [] } = (await this.status()).health ?? {};
      return problems.filter(({ kind }) => ["domain", "listen"].includes(kind)).map(({ title }) =>
        withoutAddresses(title)
      );
    }, titles);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const name of [...this.#running.keys()]) await this.stop(name);
    await this.#held.disposeAsync();
  }
}

function withoutAddresses(text: string): string {
  return text.replace(/ \(127\.[^)]*\)/g, "");
}

/** Waits until `read` returns the expected value. Its error shows the last difference. */
export async function untilEqual<Value>(read: () => Promise<Value>, expected: Value): Promise<void> {
  let last: Value | undefined;
  const isEqual = async () => isDeepStrictEqual(last = await read(), expected);
  await eventually(isEqual, { withinMs: 30_000 }).catch((error) => {
    assertEquals(last, expected, error.message);
    throw error;
  });
}

/** Defines a test that starts its own servers. */
export function testHosting(
  name: string,
  body: (hosting: Hosting) => Promise<void>,
  needed = needs("net", "read", "write", "env"),
): void {
  Deno.test(name, needed, async () => {
    using stack = new DisposableStack();
    const home = stack.adopt(Deno.makeTempDirSync(), (path) => Deno.removeSync(path, { recursive: true }));
    const owner = new Owner(await Ring.start({ size: 0 }), home, new Secret(Secret.generate()));
    await using hosting = new Hosting(owner);
    await body(hosting);
  });
}
