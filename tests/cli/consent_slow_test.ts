/** A script gets the answer that Enter gives, and a dry run exits as the real run with `--yes` would. */
import { assertEquals, assertRejects } from "@std/assert";
import { describeFailure } from "../../lib/cli/failure.ts";
import { startServer } from "../../lib/server/server.ts";
import { listBackups } from "../../lib/features/backup/kept_backups.ts";
import { ip, untilAlive } from "../server/ring.ts";
import { eventually } from "../support/eventually.ts";
import { type Owner, testAsOwner, testWithoutSite } from "./owner.ts";
import { useTerminal } from "./terminal.ts";
import { put } from "./history/trash/household.ts";

function exitCodeOf(owner: Owner, line: string): Promise<number> {
  return owner.run(line).then(({ exitCode }) => exitCode, (error) => describeFailure(error).exitCode);
}

async function assertSucceed(owner: Owner, ...lines: readonly string[]): Promise<void> {
  for (const line of lines) {
    const { exitCode, output } = await owner.run(line);
    assertEquals(exitCode, 0, `${line}: ${output}`);
  }
}

/** Checks that a script and Enter get the same refusal without a change, and that `--yes` then works. */
async function assertNeedsYes(owner: Owner, line: string): Promise<void> {
  const { digest } = await owner.context().status();
  const { message } = await assertRejects(() => owner.run(line), Error, "add --yes");
  {
    using terminal = useTerminal(false);
    await assertRejects(() => owner.run(line), Error, message);
    assertEquals(terminal.questions.length, 1);
  }
  assertEquals((await owner.context().status()).digest, digest);
  await assertSucceed(owner, `${line} --yes`);
}

/** Starts the server with the data folder `name`, and sends the commands to it. */
async function start(owner: Owner, name: string, previous?: string) {
  const { secret } = owner;
  const options = { dataDirectory: () => owner.path(name), ...(secret && { secret }), ...(previous && { previous }) };
  const server = await startServer({ ip, port: 0, ...options });
  owner.address = server.address;
  return { address: server.address, stop: () => server.stop(), [Symbol.asyncDispose]: () => server.stop() };
}

testAsOwner("a script publishes no deleted file, and restores a private one", async (owner) => {
  await put(owner, { "www/withdrawn": "1", "docs/a": "1" });
  await assertSucceed(owner, "delete www/withdrawn docs/a", "restore docs/ --deleted");
  await assertNeedsYes(owner, "restore www/ --deleted");
});

testWithoutSite("without a secret, a script restores deleted files", async (owner) => {
  owner.save({ a: "1" });
  await assertSucceed(owner, "put ~/a", "delete a", "restore a --deleted");
}, { hasSecret: false });

testAsOwner("a script purges a name that has had one file, and none that has had several", async (owner) => {
  await put(owner, { one: "1", moved: "1" });
  await put(owner, { one: "2" });
  await assertSucceed(owner, "purge one", "move moved kept");
  await put(owner, { other: "another file" });
  await assertSucceed(owner, "move other elsewhere", "move elsewhere moved");
  await assertNeedsYes(owner, "purge moved");
});

testAsOwner("a script publishes a folder, but not a mirrored one", async (owner) => {
  owner.save({ "diary/today.txt": "dear diary" });
  await put(owner, { "blog/index.html": "blog" });
  await assertSucceed(owner, "public blog/");
  await using _ = await owner.mirror("~/diary --to diary/");
  await eventually(async () => (await owner.run("status")).output.includes("diary"));
  await assertNeedsYes(owner, "public diary/");
});

testAsOwner("a script overwrites no dated backup, and nightly backups go on", async (owner) => {
  await put(owner, { a: "1" });
  await assertSucceed(owner, "backup ~/plain", "backup ~/plain", "backup ~/b --keep 2 --nightly", "backup ~/b");
  const dated = listBackups(owner.path("b"))[0]?.replace(owner.home, "~");
  await assertNeedsYes(owner, `backup ${dated}`);
  await assertSucceed(owner, `backup ${dated} --nightly`, "restore / --from ~/plain");
});

testAsOwner("a script deploys a site, and one without a start page after --to www/ once", async (owner) => {
  owner.save({ "api/v1.json": "1", "site/index.html": "1" });
  await assertSucceed(owner, "sync ~/api/ --to www/");
  owner.save({ "api/v2.json": "2" });
  await assertSucceed(owner, "sync ~/api/");
  owner.logIn(await owner.addKey({ name: "ci", read: [], write: ["www/"] }));
  await assertSucceed(owner, "sync ~/site/");
  await assertNeedsYes(owner, "sync ~/api/");
});

testAsOwner("a script leaves a healthy ring, forgets that server, and stops the last one", async (owner) => {
  await using a = await start(owner, "a");
  await using b = await start(owner, "b", a.address);
  await untilAlive(b.address, 2, owner.secret);
  await assertSucceed(owner, "leave");
  owner.address = a.address;
  await assertSucceed(owner, `forget ${b.address}`, "leave");
});

testAsOwner("a script neither stops nor forgets the server that has run alone", async (owner) => {
  await using a = await start(owner, "a");
  await using b = await start(owner, "b", a.address);
  await untilAlive(b.address, 2, owner.secret);
  await b.stop();
  owner.address = a.address;
  owner.save({ newest: "1" });
  await assertSucceed(owner, "put ~/newest");
  await assertNeedsYes(owner, "leave");
  await a.stop();
  await using _ = await start(owner, "b");
  await eventually(async () => (await owner.run("status")).output.includes("cannot know whether files are missing"));
  await assertNeedsYes(owner, `forget ${a.address}`);
});

testAsOwner("a dry run exits as the real run with --yes does", async (owner) => {
  owner.save({ a: "1", "taxes/a": "1" });
  await put(owner, { "d/a": "1", "d/b": "1" });
  const { undo } = Object((await owner.run("delete d/")).json);
  await put(owner, { "d/a": "changed since" });
  const codes = {
    "put ~/a --as d": 1,
    "private www/": 1,
    "purge nothing --yes": 3,
    "delete nothing --yes": 3,
    [`undo ${undo} --yes`]: 1,
    "sync ~/taxes/ --yes": 0,
  };
  for (const [line, code] of Object.entries(codes)) {
    const dryRun = `${line.replace(" --yes", "")} --dry-run`;
    assertEquals([await exitCodeOf(owner, dryRun), await exitCodeOf(owner, line)], [code, code], line);
  }
  await owner.ring.server().stop();
  assertEquals([await exitCodeOf(owner, "put ~/a --dry-run"), await exitCodeOf(owner, "put ~/a")], [5, 5]);
});
