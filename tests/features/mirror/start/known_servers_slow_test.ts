/** A folder belongs to its ring. */
import { assertEquals, assertRejects } from "@std/assert";
import { openSqlite } from "../../../../lib/runtime/system/sqlite.ts";
import { Remote } from "../../../../lib/client/remote.ts";
import { Secret } from "../../../../lib/protocol/wire/secret.ts";
import { startServer } from "../../../../lib/server/server.ts";
import { systemClock } from "../../../../lib/runtime/clock.ts";
import { findJoined } from "../../../../lib/features/mirror/start/known_servers.ts";
import { Owner, testWithoutSite } from "../../../cli/owner.ts";
import { replaceMethod } from "../../../server/double.ts";
import { ip, Ring, untilAlive } from "../../../server/ring.ts";
import { PlayedMirrors } from "../played_mirrors.ts";

/** Starts another ring with the same secret, and returns its owner, who has the same local folder. */
async function startOther({ home, secret }: Owner, stack: AsyncDisposableStack): Promise<Owner> {
  const server = { ...(secret && { secret }), web: { ip, port: 0 } };
  return new Owner(stack.use(await Ring.start({ server })), home, secret);
}

testWithoutSite("another ring gets the files of a mirror only with --new-ring", async (owner) => {
  await using stack = new AsyncDisposableStack();
  const other = await startOther(owner, stack);
  owner.save({ "a/tax/2026.txt": "income", "a/index.html": "home" });
  await owner.mark("tax/");
  await owner.mirrorOnce("~/a --to /");
  await assertRejects(() => other.mirror("~/a --to /"), Error, "belongs to another ring");
  assertEquals(
    new Set((await other.run("mirror ~/a --to / --new-ring --dry-run")).json.put as string[]),
    new Set(["index.html", "tax/2026.txt"]),
  );
  await assertRejects(() => other.mirror("~/a --to /"), Error, "--new-ring");
  assertEquals(await other.names(), []);
  // The newer deletion in the other ring is not about this folder's file.
  await other.send({ method: "PUT", target: "/index.html", body: "other" });
  await other.send({ method: "DELETE", target: "/index.html" });
  await other.mark("tax/");
  await other.mirrorOnce("~/a --to / --new-ring");
  await other.assertFiles({ public: ["index.html"], private: ["tax/2026.txt"] });
  await assertRejects(() => owner.mirror("~/a --to /"), Error, "belongs to another ring");
});

testWithoutSite("a state that names no servers recognizes its ring by a version", async (owner) => {
  await using stack = new AsyncDisposableStack();
  const other = await startOther(owner, stack);
  owner.save({ "docs/a.txt": "old" });
  await owner.mirrorOnce("~/docs --private");
  const state = openSqlite(owner.path("docs/.ring/mirror.db"));
  state.exec("DELETE FROM facts WHERE name = 'servers'");
  state.close();
  await owner.send({ method: "PUT", target: "/docs/a.txt", body: "new" });
  await assertRejects(() => other.mirror("~/docs"), Error, "belongs to another ring");
  await owner.mirrorOnce("~/docs");
  assertEquals(Deno.readTextFileSync(owner.path("docs/a.txt")), "new");
});

testWithoutSite("a running mirror goes on at a server that has joined later", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const { ring, secret } = owner;
  const first = ring.server();
  const joining = { ip, port: 0, previous: first.address, ...(secret && { secret }) };
  ring.servers.push(await startServer(joining));
  await untilAlive(ring.server(1).address, 2, secret);
  await mirrors.pass(60_000);
  // A WATCH is answered when a pass begins.
  await mirrors.pass(1000);
  await first.stop();
  owner.save({ "a/later.txt": "new" });
  await mirrors.pass(30_000);
  mirrors.assertTexts({ "b/later.txt": "new" });
});

Deno.test("a folder finds its ring among those that the user has joined", () => {
  const secret = new Secret(Secret.generate());
  const joined = [["10.0.1.1:4043"], ["10.0.0.1:4043", "10.0.0.2:4043"]].map((addresses) => ({
    addresses,
    secret,
    joinedAt: 0,
  }));
  const known = { ids: [], addresses: ["10.0.0.2:4043"], hasSecret: true };
  assertEquals(findJoined(joined, known), joined[1]);
  assertEquals(findJoined(joined, { ...known, addresses: ["10.0.2.1:4043"] }), undefined);
});

testWithoutSite("a running mirror goes on at the server that has just replaced its own", async (owner) => {
  const { ring, secret } = owner;
  owner.save({ "docs/a.txt": "a" });
  const learned = Promise.withResolvers<void>();
  using _ = replaceMethod(Remote.prototype, "useServers", (original) =>
    function (this: Remote, addresses) {
      original.call(this, addresses);
      if (new Set(addresses).size > 1) {
        learned.resolve();
      }
    });
  let frozenAt: number | undefined = undefined;
  const clock = { ...systemClock, now: () => frozenAt ?? systemClock.now() };
  await using mirror = await owner.mirror("~/docs --private", { clock });
  // While its clock stands still, the mirror does not ask for the servers by itself.
  frozenAt = clock.now();
  const previous = ring.server().address;
  ring.servers.push(await startServer({ ip, port: 0, previous, ...(secret && { secret }) }));
  await untilAlive(previous, 2, secret);
  await learned.promise;
  frozenAt = undefined;
  await ring.server().stop();
  owner.address = ring.server(1).address;
  owner.save({ "b.txt": "b" });
  await owner.run("put ~/b.txt --to docs/");
  await mirror.says(/b\.txt/);
});
