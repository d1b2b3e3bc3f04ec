/** Which commands name a server that is off. The model has full servers, links and logins. */
import { assertEquals, assertMatch } from "@std/assert";
import type { ServerOptions } from "../../../lib/server/options.ts";
import { Laptop } from "../../cli/access/laptop.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { untilAlive } from "../ring.ts";
import { checkIntervalMs, openClub, startSecond } from "./club.ts";
import { fill } from "./site_ring.ts";

const options = { server: { checkIntervalMs } };

/** Opens the club, and lets a second server join and stop. */
async function withAbsent(owner: Owner, more: Partial<ServerOptions> = {}): Promise<void> {
  owner.save({ "site/app.3f9a8b7c.js": "1", "site/news.html": "news" });
  await openClub(owner);
  await fill(owner, { "docs/a.txt": "a", "docs/b.txt": "b", "Pictures/2.jpg": "2" });
  for (const line of ["public docs/", "key add ben --read Pictures/"]) await owner.run(line);
  await joinAndStop(owner, more);
}

async function joinAndStop(owner: Owner, more: Partial<ServerOptions> = {}): Promise<void> {
  const second = await startSecond(owner, { previous: owner.ring.server().address, ...more });
  await untilAlive(owner.ring.server().address, 2, owner.secret);
  await second.stop();
}

/** A command, or the changes of a deploy. */
type Action = string | Readonly<Record<string, string | undefined>>;

/** How many lines warn of the absent server, and whether the JSON names it. */
async function warningsOf(owner: Owner, action: Action): Promise<readonly [number, boolean]> {
  if (typeof action !== "string") owner.save(action);
  const { output, json, exitCode } = await owner.run(typeof action === "string" ? action : "sync ~/site/ --yes");
  assertEquals(exitCode, 0, output);
  return [output.split("may still get").length - 1, "unreached" in json];
}

function membersWith(logins: string): Action {
  return { "site/_headers": `/Members/*\n  Basic-Auth: ${logins}\n` };
}

testAsOwner("a command that ends no reader's access names no server", async (owner) => {
  await withAbsent(owner);
  for (
    const action of [
      { "site/index.html": "new" },
      { "site/news.html": undefined, "site/latest.html": "news" },
      { "site/app.3f9a8b7c.js": undefined, "site/app.4f9a8b7d.js": "2" },
      { "site/assets/a-Dk6rtm9r.js": "a hash that looks like a word" },
      { "site/assets/a-Dk6rtm9r.js": undefined },
      membersWith("ada:password grace:other"),
      { "site/_redirects": undefined },
      "delete Pictures/2.jpg",
      "move docs/a.txt docs/c.txt",
      "private Pictures/",
      "private empty/",
      "key add eve --read Pictures/",
    ]
  ) assertEquals(await warningsOf(owner, action), [0, false], JSON.stringify(action));
}, options);

testAsOwner("each revocation names the server that is off, in one line", async (owner) => {
  await withAbsent(owner);
  for (
    const action of [
      membersWith("ada:changed"),
      { "site/_headers": "/*\n  Basic-Auth: ada:changed\n" },
      { "site/news.html": undefined, "site/about.html": undefined },
      "delete www/hall.jpg",
      "move docs/a.txt Pictures/a.txt",
      "purge www/index.html",
      "private docs/",
    ]
  ) assertEquals(await warningsOf(owner, action), [1, true], JSON.stringify(action));
  const { output } = await owner.run("key remove ben");
  assertMatch(output, new RegExp(`${owner.ring.server(1).address}\\D*offline\\) has not stored this change`));
}, options);

testAsOwner("a deploy that only removes a page does not speak of lost access", async (owner) => {
  await withAbsent(owner);
  owner.save({ "site/news.html": undefined });
  assertMatch((await owner.run("sync ~/site/")).output, /change: visitors may still get the removed files there/);
  owner.save({ "site/about.html": undefined, "site/_headers": "/Members/*\n  Basic-Auth: ada:changed\n" });
  assertMatch(
    (await owner.run("sync ~/site/")).output,
    /change: readers who have lost access may still get files there/,
  );
}, options);

testAsOwner("a forgotten computer may still get in at the server that is off", async (owner) => {
  await withAbsent(owner);
  await Laptop.join(owner, "laptop");
  assertEquals(await warningsOf(owner, "forget laptop --yes"), [1, true]);
}, options);

testWithoutSite("without a site folder, only the deletion of a public file names the server", async (owner) => {
  for (const target of ["/page.html", "/tax/a.pdf"]) await owner.send({ method: "PUT", target, body: target });
  await owner.run("private tax/");
  await joinAndStop(owner);
  assertEquals(await warningsOf(owner, "delete tax/a.pdf"), [0, false]);
  assertEquals(await warningsOf(owner, "delete page.html"), [1, true]);
}, options);

testAsOwner("a hidden server is named for a key, but not for visitors", async (owner) => {
  await withAbsent(owner, { isHidden: true });
  assertEquals(await warningsOf(owner, membersWith("ada:changed")), [0, false]);
  assertEquals(await warningsOf(owner, "key remove ben"), [1, true]);
}, options);
