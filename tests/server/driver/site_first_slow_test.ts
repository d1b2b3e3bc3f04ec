/** A server gets the site before all other files, and then answers visitors from its own disk. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { Fetcher } from "../../../lib/server/peers/bodies/fetcher.ts";
import type { RunningServer } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { eventually } from "../../support/eventually.ts";
import { fill, visit } from "../access/site_ring.ts";
import { replaceMethod } from "../double.ts";
import { withQuestions } from "../questions.ts";
import { ip, untilAlive } from "../ring.ts";
import {
  checkIntervalMs,
  openClub,
  pictureOf,
  split,
  startSecond,
  untilStatus,
  withoutBodies,
} from "../access/club.ts";

const options = { onDisk: true, server: { checkIntervalMs } };
const member = { Authorization: `Basic ${btoa("ada:password")}` };
const site = { "/": 200, "/about": 200, "/hall.jpg": 200, "/old": 301, "/missing": 404, "/Members/list": 401 };

/** Checks the status of each path. Returns the names about which the server has asked the ring. */
async function assertStatuses(
  server: RunningServer,
  expected: Readonly<Record<string, number>>,
  headers: Readonly<Record<string, string>> = {},
): Promise<readonly string[]> {
  const { answer, questions } = await withQuestions(() =>
    Promise.all(
      Object.keys(expected).map(async (target) => [target, (await visit(server, { target, headers })).status]),
    )
  );
  assertEquals(Object.fromEntries(answer), expected);
  return questions;
}

/** Starts the first server again, which joins the second one. */
async function startFirstAgain({ ring, secret }: Owner): Promise<void> {
  const [previous, dataDirectory] = [ring.server(1).address, () => ring.directories[0] ?? ""];
  ring.servers[0] = await startServer({ ip, port: 0, previous, dataDirectory, ...(secret && { secret }) });
}

testAsOwner("a server asks the others for the secret and for keys, but not for visitors or members", async (owner) => {
  await openClub(owner);
  await fill(owner, { "bäckerei/menu.html": "menu" });
  await owner.set("public bäckerei/");
  const key = await owner.addKey({ name: "ben", read: ["www/"], write: [] });
  using _ = withoutBodies(/^Pictures/);
  const second = await startSecond(owner);
  await untilStatus(second, ["/_ring/serving", 200]);
  await assertStatuses(second, { "/_ring/ready": 503 });
  const bakery = { "/b%C3%A4ckerei/menu": 200, "/b%C3%A4ckerei/": 404, "/ba%CC%88ckerei/menu": 200 };
  for (const server of owner.ring.servers) {
    assertEquals(await assertStatuses(server, { ...site, ...bakery }), []);
    assertEquals(await assertStatuses(server, { "/Members/list": 200, "/Members/missing": 404 }, member), []);
    for (const password of [owner.secret?.reveal(), key]) {
      const ask = () => assertStatuses(server, { "/missing": 404 }, { Authorization: `Bearer ${password}` });
      await eventually(async () => (await ask()).includes("www/missing"));
    }
  }
}, options);

testAsOwner("after a split, both servers have the newest passwords and pages before any photo", async (owner) => {
  await openClub(owner);
  await untilAlive((await startSecond(owner)).address, 2, owner.secret);
  using _ = withoutBodies(/^Pictures/);
  await split(owner, () => {
    owner.save({ "site/news.html": "news", "site/_headers": "/*\n  Basic-Auth: ada:password\n" });
    return owner.run("sync ~/site/");
  });
  for (const server of owner.ring.servers) await untilStatus(server, ["/_ring/ready", 503]);
  for (const server of owner.ring.servers) {
    await assertStatuses(server, { "/about": 401 });
    const ask = () => assertStatuses(server, { "/news": 200, "/missing": 404 }, member);
    await eventually(async () => (await ask()).length === 0);
    await assertStatuses(server, { "/_ring/serving": 200, "/_ring/ready": 503 });
  }
}, options);

testAsOwner("a full server takes a deploy that fits, and passes on the photo of one that does not", async (owner) => {
  await openClub(owner);
  const full = await startSecond(owner, { previous: owner.ring.server().address, bytesMax: 100_000 });
  await untilStatus(full, ["/_ring/serving", 200]);
  owner.save({ "site/news.html": "news" });
  await owner.run("sync ~/site/");
  assertEquals(await assertStatuses(full, { ...site, "/news": 200, "/_ring/ready": 503 }), []);
  owner.save({ "site/large.jpg": pictureOf("large"), "site/_headers": "/*\n  Basic-Auth: ada:password\n" });
  await owner.run("sync ~/site/");
  await assertStatuses(full, { "/": 401 });
  await assertStatuses(full, { "/large.jpg": 200 }, member);
}, options);

/** Stops the first server when the second one has six of the seven files. */
async function leaveAlone(owner: Owner, { lacks, startsAlone = false }: { lacks: RegExp; startsAlone?: boolean }) {
  await openClub(owner);
  using _ = withoutBodies(lacks);
  if (startsAlone) await owner.ring.server().stop();
  const second = await startSecond(owner, startsAlone ? {} : undefined);
  if (startsAlone) await startFirstAgain(owner);
  owner.address = second.address;
  await eventually(async () => (await owner.context().status()).files === 6);
  await owner.ring.server().stop();
  await untilStatus(second, ["/_ring/ready", 200]);
  return second;
}

const lacking = { ...site, "/hall.jpg": 503, "/missing": 503, "/_ring/serving": 503 };

const remedies = {
  "the other is back": startFirstAgain,
  "the other is forgotten": (owner) => owner.run(`forget ${owner.ring.server().address} --yes`),
  "the site is deployed again": (owner) => owner.run("sync ~/site/"),
  "a deploy finds that it has the site by now": async (owner) => {
    await owner.run("put ~/site/hall.jpg --as www/hall.jpg");
    assertStringIncludes((await owner.run("sync ~/site/")).output, "0 put, 0 deleted");
  },
} satisfies Record<string, (owner: Owner) => Promise<unknown>>;

for (const [name, remedy] of Object.entries(remedies)) {
  testAsOwner(`a new server that is left alone says 503 for what it lacks, until ${name}`, async (owner) => {
    let second = await leaveAlone(owner, { lacks: /hall/ });
    await assertStatuses(second, lacking);
    // None of these brings the site.
    owner.save({ "blog/index.html": "blog", "blog/1.html": "1" });
    await owner.run("sync ~/blog/ --to www/blog/");
    await owner.run("move Pictures/ Photos/");
    await second.stop();
    second = await startSecond(owner, {});
    owner.address = second.address;
    await untilStatus(second, ["/_ring/ready", 200]);
    await assertStatuses(second, { ...lacking, "/blog/": 200 });
    await remedy(owner);
    await untilStatus(second, ["/_ring/serving", 200]);
    await assertStatuses(second, { ...site, "/hall.jpg": name.includes("forgotten") ? 404 : 200 });
  }, options);
}

testAsOwner("the same holds for a server that starts alone, and that the old one joins", async (owner) => {
  await assertStatuses(await leaveAlone(owner, { lacks: /hall/, startsAlone: true }), lacking);
}, options);

testAsOwner("a new server that lacks only private files says 404 when it is alone", async (owner) => {
  await assertStatuses(await leaveAlone(owner, { lacks: /^Pictures/ }), { ...site, "/_ring/serving": 200 });
}, options);

testAsOwner("a new server that is left alone has no page without its password", async (owner) => {
  await openClub(owner);
  const [asked, stopped] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  using _ = replaceMethod(Fetcher.prototype, "fetch", (fetch) =>
    async function (this: Fetcher, task, onMoving) {
      if (task.record.name === "www/_headers") {
        asked.resolve();
        await stopped.promise;
      }
      return await fetch.call(this, task, onMoving);
    });
  const second = await startSecond(owner);
  await asked.promise;
  await owner.ring.server().stop().finally(stopped.resolve);
  await untilStatus(second, ["/_ring/ready", 200]);
  await assertStatuses(second, { "/Members/list": 503 });
}, options);

testWithoutSite("without a site folder, serving equals ready, and a missing name goes round", async (owner) => {
  await owner.send({ method: "PUT", target: "/Pictures/1.jpg", body: pictureOf("1") });
  using _ = withoutBodies(/^Pictures/);
  await untilStatus(await startSecond(owner), ["/missing", 404]);
  for (const [index, status] of [200, 503].entries()) {
    const expected = { "/_ring/ready": status, "/_ring/serving": status, "/missing": 404 };
    assert((await assertStatuses(owner.ring.server(index), expected)).includes("missing"));
  }
}, options);
