/** The status, `ring forget` and `ring leave` at a small server whose files are only at home. */
import { assertEquals, assertMatch, assertNotMatch, assertRejects } from "@std/assert";
import type { Problem } from "../../../lib/protocol/requests.ts";
import { giveUpHome, large, putAtHome, stopHome, testAtSmallServer, untilRented } from "../../server/small_server.ts";
import { checkIntervalMs } from "../../server/access/club.ts";
import { ip, untilAlive } from "../../server/ring.ts";
import { startServer } from "../../../lib/server/server.ts";
import { eventually } from "../../support/eventually.ts";
import type { Owner } from "../owner.ts";

const pack = `backups/data/ab/${"ab".repeat(32)}`;

async function problemsOf(owner: Owner): Promise<readonly Problem[]> {
  const { health } = await owner.context().ask((client) => client.status({ withHealth: true }));
  return health?.problems ?? [];
}

async function kindsOf(owner: Owner): Promise<string> {
  return (await problemsOf(owner)).map(({ kind }) => kind).join();
}

/** Stores a video and a pack of restic that only fit at home. */
async function fillHome(owner: Owner): Promise<void> {
  await putAtHome(owner, { "videos/a.mp4": large("video"), [pack]: large("pack") });
  await untilRented(owner, "joining");
  await eventually(async () => await kindsOf(owner) === "full");
}

testAtSmallServer("a server stays full when home stops, until ring forget gives the files up", async (owner) => {
  await fillHome(owner);
  await owner.run("backup ~/backup");
  await stopHome(owner);
  assertEquals((await owner.run("backup ~/backup")).exitCode, 0);
  assertEquals(await kindsOf(owner), "left,full");
  assertMatch(
    (await owner.run("status")).output,
    /^\S+ +full [^]*was stopped: 2 files are missing[^]*1 file in videos\//m,
  );

  const forget = `forget ${owner.ring.server(1).address}`;
  await assertRejects(() => owner.run(forget), Error, "--yes");
  const { output, json } = await owner.run(`${forget} --yes`);
  assertMatch(
    output,
    /2 files are missing.*will delete their copies[^]*repository in backups\/ .*restic rebuild-index/,
  );
  assertEquals([json.givenUp, json.repositories], [2, ["backups/"]]);
  await eventually(async () => await kindsOf(owner) === "");
  assertNotMatch((await owner.run("list")).output, /a\.mp4/);
});

testAtSmallServer("the files of a server that is only forgotten stay missing after a dismissal", async (owner) => {
  await fillHome(owner);
  await stopHome(owner);
  const { id = "" } = await owner.context().ask((client) => client.forget(owner.ring.server(1).address));
  const [problem] = await problemsOf(owner);
  assertEquals(problem?.title, "A server is forgotten: 2 files are missing");
  await owner.run(`status --dismiss ${problem?.id}`);
  assertEquals(await kindsOf(owner), "full");
  assertEquals((await owner.run(`forget ${id.slice(0, 8)} --yes`)).json.givenUp, 2);
  await eventually(async () => await kindsOf(owner) === "");
  await assertRejects(() => owner.run(`forget ${id.slice(0, 8)}`), Error, "no server has this");
});

testAtSmallServer("files that were given up do not hide the names of those that are missing later", async (owner) => {
  await fillHome(owner);
  await stopHome(owner);
  await giveUpHome(owner);
  const { ring, secret } = owner;
  const next = await startServer({
    ip,
    port: 0,
    checkIntervalMs,
    previous: ring.server().address,
    ...(secret && { secret }),
  });
  await untilAlive(next.address, 2, secret);
  ring.servers[1] = next;
  await fillHome(owner);
  await stopHome(owner);
  assertMatch((await problemsOf(owner))[0]?.title ?? "", /: 2 files are missing/);
});

testAtSmallServer("a backup that fails only for missing files is no further problem", async (owner) => {
  await fillHome(owner);
  await stopHome(owner);
  assertEquals((await owner.run("backup ~/backup")).exitCode, 1);
  assertEquals(await kindsOf(owner), "left,full");
  assertMatch((await problemsOf(owner))[0]?.risk ?? "", /The last backup on .* is incomplete/);
});

testAtSmallServer("ring leave --yes says how many files go with the server", async (owner) => {
  await fillHome(owner);
  owner.address = owner.ring.server(1).address;
  assertMatch(
    (await owner.run("leave --yes")).output,
    /About 2 files are only on this server.*will delete their copies/,
  );
});
