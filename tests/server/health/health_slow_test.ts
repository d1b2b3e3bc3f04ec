/** The health of real servers: in `ring status`, at a webhook, and after a restart. */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { createHash } from "node:crypto";
import { globSync } from "node:fs";
import { RingClient } from "../../../lib/client/client.ts";
import type { Problem } from "../../../lib/protocol/requests.ts";
import { type RunningServer, ServerError, type ServerOptions } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import { askDomains } from "../../../lib/sync/access/site_move/site_survey.ts";
import { type Owner, testWithoutSite } from "../../cli/owner.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/free_port.ts";
import { assertRefused } from "../../support/refusals.ts";
import { replaceMethod } from "../double.ts";
import { FakeWebhook } from "../fake_webhook.ts";
import { ip, untilAlive } from "../ring.ts";

const photo = "wedding ".repeat(20_000);

/** Servers with data in the owner's folder. The commands go to `a`. */
class Servers implements AsyncDisposable {
  readonly webhook = new FakeWebhook();
  readonly notify = { url: this.webhook.url, lookMs: 10, settleMs: 200 };
  readonly #running = new Map<string, RunningServer>();

  constructor(readonly owner: Owner) {}

  async start(name: string, options: Partial<ServerOptions> = {}): Promise<RunningServer> {
    const { secret } = this.owner;
    const previous = this.#running.get("a")?.address;
    const server = await startServer({
      ip,
      port: 0,
      name,
      dataDirectory: () => this.owner.path(name),
      ...(secret && { secret }),
      ...(previous !== undefined && { previous }),
      ...options,
    });
    this.#running.set(name, server);
    if (name === "a") this.owner.address = server.address;
    await untilAlive(server.address, this.#running.size, secret);
    return server;
  }

  async stop(name: string): Promise<void> {
    await this.#running.get(name)?.stop();
    this.#running.delete(name);
  }

  /** Overwrites the content of the photo on the disk of a server. */
  damage(name: string, content = photo): void {
    const sha256 = createHash("sha256").update(content).digest("hex");
    Deno.writeTextFileSync(this.owner.path(`${name}/bodies/${sha256.slice(0, 2)}/${sha256}`), content.toUpperCase());
  }

  /** Waits until the problems are of these kinds, and returns them. */
  async until(...kinds: readonly string[]): Promise<readonly Problem[]> {
    let problems: readonly Problem[] = [];
    await eventually(async () => {
      const { health } = await this.owner.context().ask((client) => client.status({ withHealth: true }));
      problems = health?.problems ?? [];
      return health !== undefined && problems.map(({ kind }) => kind).join() === kinds.join();
    }, { what: `the problems [${kinds}]` });
    return problems;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const name of [...this.#running.keys()]) await this.stop(name);
    await this.webhook[Symbol.asyncDispose]();
  }
}

function testWithServers(name: string, body: (owner: Owner, servers: Servers) => Promise<void>): void {
  testWithoutSite(name, async (owner) => {
    await using servers = new Servers(owner);
    owner.save({ "wedding.jpg": photo });
    await body(owner, servers);
  });
}

testWithServers("the move of a lost file does not blame the disk space", async (owner, servers) => {
  await servers.start("a");
  await owner.run("put ~/wedding.jpg");
  servers.damage("a");
  await owner.run("verify");
  await assertRefused(() => owner.run("move wedding.jpg party.jpg"), "damaged");
});

testWithServers(
  "a lost file is a problem with its name, also after a restart, until it is back",
  async (owner, servers) => {
    await servers.start("a", { notify: servers.notify });
    await owner.run("put ~/wedding.jpg");
    assertEquals((await owner.run("status --check")).exitCode, 0);
    servers.damage("a");
    await owner.run("verify");
    const [plain, checked] = [await owner.run("status"), await owner.run("status --check")];
    assertEquals([plain.exitCode, checked.exitCode], [0, 1]);
    assertMatch(
      plain.output,
      /^copies {3}0 of[^]*^1 problem:\n\na \S+ has lost 1 file \(since [^]*^ {4}wedding\.jpg$/m,
    );
    await eventually(() => servers.webhook.texts.length > 0, { what: "a message" });
    const [before] = await servers.until("lost");
    await servers.stop("a");
    await servers.start("a", { notify: servers.notify });
    assertEquals((await servers.until("lost"))[0]?.since, before?.since);
    await owner.run("put ~/wedding.jpg");
    await servers.until();
    assertMatch((await owner.run("status")).output, /\nAll is well.*\n$/);
    // The all-clear may have arrived by now.
    const { texts } = servers.webhook;
    assertEquals(texts.filter((text) => !text.includes("no lost files")).map((text) => /has lost 1 file/.test(text)), [
      true,
    ]);
    assertEquals(texts.filter((text) => text.includes("wedding")), []);
  },
);

testWithServers("a loss is no news again when the last of its files is deleted", async (owner, servers) => {
  await servers.start("a");
  owner.save({ "party.jpg": `${photo}!` });
  await owner.run("put ~/wedding.jpg ~/party.jpg");
  for (const content of [photo, `${photo}!`]) {
    servers.damage("a", content);
    await owner.run("verify");
  }
  const [both] = await servers.until("lost");
  await owner.run("delete party.jpg");
  await servers.stop("a");
  await servers.start("a");
  const [one] = await servers.until("lost");
  assertEquals([one?.names, one?.id], [["wedding.jpg"], both?.id]);
});

testWithServers("the problem of a server without --notify is sent, and can be dismissed", async (owner, servers) => {
  // The sender would look by itself only after a minute.
  await servers.start("a", { notify: { ...servers.notify, settleMs: 6000 } });
  await servers.start("b");
  await servers.stop("b");
  {
    // The first page has the schema after its header.
    using file = Deno.openSync(owner.path("b/ring.db"), { write: true });
    file.seekSync(100, Deno.SeekMode.Start);
    file.writeSync(new Uint8Array(100).fill(0xaa));
  }
  await servers.start("b");
  await eventually(() => /database of b \S+ was damaged/.test(servers.webhook.texts.join()), { what: "a message" });
  await servers.stop("b");
  await servers.start("b");
  const [problem, unwatched] = await servers.until("rebuilt", "unwatched");
  await owner.run(`status --dismiss ${unwatched?.id}`);
  await assertRejects(() => owner.run("status --dismiss 00000000"), Error, "No problem has the ID");
  const { output } = await owner.run(`status --dismiss ${problem?.id}`);
  assertMatch(output, /^Dismissed: The database of b[^]*All is well, apart from 2 problems/);
});

testWithServers("a server that was stopped is a problem until it is forgotten", async (owner, servers) => {
  await servers.start("a", { notify: servers.notify });
  await servers.start("b");
  await servers.until("unwatched");
  await servers.stop("b");
  const [problem] = await servers.until("left");
  assertMatch(problem?.risk ?? "", /^a \S+ has every file, and is the only full copy/);
  await eventually(() => /^b \S+ was stopped/m.test(servers.webhook.texts.join("\n")), { what: "a message" });
  await servers.stop("a");
  await servers.start("a");
  assertEquals((await servers.until("left"))[0]?.since, problem?.since);
  await owner.run(`forget ${problem?.server} --yes`);
  await servers.until();
});

testWithServers("a server whose usual port is taken says so, until it has that port again", async (owner, servers) => {
  const options = { port: freePort(ip), web: { ip } };
  const usual = Number(new URL((await servers.start("a", options)).web ?? "").port);
  await servers.until();
  await servers.stop("a");
  {
    using _other = Deno.listen({ hostname: ip, port: usual });
    await servers.start("a", options);
    assertMatch((await servers.until("port"))[0]?.title ?? "", new RegExp(`instead of ${usual}$`));
    await servers.stop("a");
    await assertRejects(() => servers.start("a", { ...options, keepsPorts: true }), ServerError, "the port is taken");
  }
  await servers.start("a", options);
  assertEquals((await owner.run("status --check")).exitCode, 0);
});

testWithServers("a ring that refuses writes for --min-copies is not well", async (_, servers) => {
  await servers.start("a", { minCopies: 2 });
  await servers.until("copies");
  await servers.start("b", { minCopies: 2 });
  await servers.until();
});

testWithoutSite("a key gets no health, and no condition", async (owner) => {
  owner.logIn(await owner.addKey({ name: "ci", read: [""], write: [] }));
  const { health, condition } = await owner.context().ask((client) => client.status({ withHealth: true }));
  assertEquals([health, condition], [undefined, undefined]);
  assert(!/All is well/.test((await owner.run("status")).output));
  await assertRejects(() => owner.run("status --check"), Error, "only with the ring's secret");
});

testWithServers(
  "a full server that never catches up sends the messages if no other one does",
  async (owner, servers) => {
    const { address: previous } = await servers.start("a");
    await owner.run("put ~/wedding.jpg");
    const secret = owner.secret && { secret: owner.secret };
    const full = await startServer({ ip, port: 0, previous, bytesMax: 500, notify: servers.notify, ...secret });
    try {
      await eventually(() => /is full/.test(servers.webhook.texts.join()), { what: "a message" });
      assertMatch((await owner.run("status")).output, /^server .*: full, 0 of 1 file$/m);
    } finally {
      await full.stop();
    }
  },
);

testWithServers(
  "a server that has found missing contents is not well until it has all of them",
  async (owner, servers) => {
    await servers.start("a");
    await servers.start("b");
    const names = Array.from({ length: 30 }, (_, index) => `many/${index}`);
    owner.save(Object.fromEntries(names.map((name) => [name, name + photo])));
    await owner.run("put ~/many");
    const bodies = () => globSync(owner.path("a/bodies/??/*"));
    for (const path of bodies()) Deno.removeSync(path);
    const pass = owner.run("verify");
    await eventually(() => bodies().length > 1, { what: "the first repair" });
    await servers.until();
    assertEquals(bodies().length, names.length);
    await pass;
  },
);

testWithServers(
  "a failing webhook is a problem that another server sends, until it accepts a test",
  async (owner, servers) => {
    await using broken = new FakeWebhook();
    broken.refusesTests = true;
    const notify = { ...servers.notify, settleMs: 20, pausesMs: [] };
    await servers.start("a", { notify: { ...notify, url: broken.url } });
    await servers.start("b", { notify });
    const [problem] = await servers.until("webhook");
    assertMatch(problem?.risk ?? "", /answered with status 400/);
    assert(!JSON.stringify(problem).includes("/hook"));
    await eventually(() => /The webhook of a/.test(servers.webhook.texts.join()), { what: "a message" });
    const { exitCode, output } = await owner.run("verify");
    assertEquals([exitCode, /The webhook of a/.test(output), /well|same files/.test(output)], [0, true, false]);
    broken.refusesTests = false;
    await servers.until();
    assertEquals(broken.tests.length, 1);
  },
);

testWithServers("the status shows the room of each server, and warns before one is full", async (owner, servers) => {
  await servers.start("a", { bytesMax: 1_160_000 });
  await servers.start("b", { bytesMax: 165_000 });
  await owner.run("put ~/wedding.jpg");
  assertMatch((await servers.until("room"))[0]?.title ?? "", /^b \S+ is almost full/);
  assertMatch(
    (await owner.run("status")).output,
    /^room +1 MB of disk space free on a .*\nroom +5 kB of disk space free on b /m,
  );
  await owner.run("delete wedding.jpg");
  await servers.until();
});

testWithServers("`ring site` gets the domains of the other servers from the connected one", async (owner, servers) => {
  const { address } = await servers.start("a");
  await servers.start("b", { web: { ip, port: 0, plainPort: 0, domains: [{ name: "b.example", folder: "b/" }] } });
  using _ = replaceMethod(RingClient, "connect", (connect) => (other, options) => {
    assertEquals(other, address);
    return connect(other, options);
  });
  const domains = await askDomains(owner.context(), await owner.context().status());
  assertEquals(domains.map(({ folder }) => folder), ["b/"]);
});

testWithServers("a server with a wrong --site does not get into the list", async (owner, servers) => {
  await servers.start("a", { web: { ip, port: 0, site: "www/" } });
  await assertRejects(() => servers.start("b", { web: { ip, port: 0, site: "ww/" } }), ServerError, "correct --site");
  assertEquals((await owner.context().status()).members.length, 1);
});
