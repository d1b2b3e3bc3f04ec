/** Deploys have records: any of them can be made live again, and the newest one wins after a partition. */
import { assert, assertEquals } from "@std/assert";
import { commandId } from "../../../../lib/protocol/records/command_id.ts";
import { withFacts } from "../../../../lib/protocol/records/facts.ts";
import type { ClientAnswer, ClientRequest } from "../../../../lib/protocol/requests.ts";
import { Secret } from "../../../../lib/protocol/wire/secret.ts";
import { startServer } from "../../../../lib/server/server.ts";
import { Owner, testAsOwner } from "../../../cli/owner.ts";
import { eventually } from "../../../support/eventually.ts";
import { needs } from "../../../support/permission.ts";
import { ask } from "../../../web/exchange.ts";
import { ip, Ring } from "../../ring.ts";
import { large, putAtHome, testAtSmallServer, untilRented } from "../../small_server.ts";
import { Wire } from "../../wire.ts";

type Site = Readonly<Record<string, string>>;

const password = (path: string) => `${path}\n  Basic-Auth: ada:secret\n`;

/** Deploys exactly these files. Returns the ID. */
async function deploy(owner: Owner, site: Site, flags = ""): Promise<string> {
  owner.save({ "site/x": "" });
  owner.save({ site: undefined });
  owner.save(Object.fromEntries(Object.entries(site).map(([name, text]) => [`site/${name}`, text])));
  return `${(await owner.run(`sync ~/site/ --yes${flags}`)).json?.undo}`;
}

async function put(owner: Owner, name: string, text: string): Promise<void> {
  owner.save({ text });
  await owner.run(`put ~/text --as www/${name}`);
}

/** The answer to a stranger for each path: a text, or a status. */
async function visit(owner: Owner, paths: string, server = 0): Promise<readonly (string | number)[]> {
  const port = Number(new URL(owner.ring.server(server).web ?? "").port);
  const answers = await Promise.all(paths.split(" ").map((path) => ask(port, `/${path}`)));
  return answers.map(({ status, text }) => status === 200 ? text : status);
}

async function request(owner: Owner, message: ClientRequest): Promise<ClientAnswer> {
  const { secret } = await owner.context().connectOptions();
  using wire = await Wire.connect(owner.address ?? owner.ring.server().address, secret);
  return await wire.ask(message);
}

async function rollBack(owner: Owner, id: string): Promise<number> {
  const answer = await request(owner, { type: "ROLLBACK", id, command: commandId(Date.now()), what: `publish ${id}` });
  return answer.status;
}

/** The IDs of the deploys, the newest first. The live one has a star. */
async function list(owner: Owner): Promise<readonly string[]> {
  const answer = await request(owner, { type: "DEPLOYS", prefix: "" });
  assert(answer.type === "DEPLOYS");
  return answer.deploys.map(({ id, isLive }) => isLive ? `${id}*` : id);
}

testAsOwner(
  "a rollback reverts deploys and a hotfix, and leaves uploads, inner deploys and purged files",
  async (owner) => {
    const first = await deploy(owner, { "index.html": "1", "a.js": "a", "old.txt": "old", "scan.txt": "scan" });
    const second = await deploy(owner, { "index.html": "2", "a.js": "a", "b.js": "b" });
    await deploy(owner, { "c.txt": "inner" }, " --to www/docs/");
    await put(owner, "a.js", "hotfix");
    await put(owner, "upload.txt", "upload");
    await owner.run("purge www/scan.txt --yes");
    const paths = " a.js b.js old.txt scan.txt docs/c.txt upload.txt";
    assertEquals(await rollBack(owner, first), 200);
    assertEquals(await visit(owner, paths), ["1", "a", 404, "old", 404, "inner", "upload"]);
    assertEquals(await owner.send({ method: "POST", target: `/_ring/publish?id=${second}` }), 200);
    assertEquals(await visit(owner, paths), ["2", "a", "b", 404, 404, "inner", "upload"]);
  },
);

testAsOwner("only a deploy or its undo in a folder for visitors has a record", async (owner) => {
  const id = await deploy(owner, { "index.html": "1", "a/b.txt": "b" });
  await deploy(owner, { "index.html": "1" }, " --to private/");
  await owner.run("delete www/a/ --yes");
  assertEquals(await list(owner), [id]);
  const second = await deploy(owner, { "index.html": "2" });
  const undo = (await owner.run(`undo ${second}`)).json?.undo;
  assertEquals(await list(owner), [`${undo}*`, second, id]);
});

testAsOwner("a rollback does not go back past a new password", async (owner) => {
  const id = await deploy(owner, { "index.html": "1", "m/a.txt": "a" });
  await deploy(owner, { "index.html": "2", "m/a.txt": "a", "_headers": password("/m/*") });
  assertEquals([await rollBack(owner, id), ...await visit(owner, " m/a.txt")], [409, "2", 401]);
});

testAsOwner("without versions, a rollback changes nothing", async (owner) => {
  await deploy(owner, { "index.html": "1" });
  await deploy(owner, { "index.html": "2", "b.js": "b" });
  const [, id = ""] = await list(owner);
  assertEquals([await rollBack(owner, id), ...await visit(owner, " b.js")], [410, "2", "b"]);
}, { server: { keepVersionsMs: 0 } });

testAsOwner("a key rolls back its folder, and brings back nothing that had ended before it", async (owner) => {
  const ended = await deploy(owner, { "index.html": "0" });
  const id = await deploy(owner, { "index.html": "1", "scan.txt": "scan" });
  await owner.run("delete www/scan.txt");
  const [ci, other] = [
    await owner.addKey({ name: "ci", read: [], write: ["www/"] }),
    await owner.addKey({ name: "blog", read: ["www/"], write: ["www/blog/"] }),
  ];
  const later = await deploy(owner, { "index.html": "2" });
  await deploy(owner, { "index.html": "3" });
  owner.logIn(other);
  assertEquals([await list(owner), await rollBack(owner, id)], [[], 404]);
  owner.logIn(ci);
  assertEquals([(await list(owner)).length, await rollBack(owner, ended), await rollBack(owner, id)], [3, 404, 403]);
  assertEquals(await visit(owner, " scan.txt"), ["3", 404]);
  assertEquals([await rollBack(owner, later), ...await visit(owner, " scan.txt")], [200, "2", 404]);
});

testAsOwner("files that were opened as the manual allows stay open", async (owner) => {
  const site = { "index.html": "1", "m/a.txt": "a" };
  await deploy(owner, site);
  const closing = await deploy(owner, { ...site, _headers: password("/m/*") });
  await owner.run(`undo ${closing}`);
  assertEquals(await visit(owner, "m/a.txt"), ["a"]);
  await put(owner, "_headers", password("/m/*"));
  await put(owner, "m/b.txt", "b");
  await put(owner, "_headers", "/m/*\n  ! Basic-Auth\n");
  await owner.run("delete www/_headers");
  assertEquals(await visit(owner, "m/a.txt m/b.txt"), ["a", "b"]);
});

/** Deploys one start page without a folder, which takes less time. Returns the ID. */
async function deployPage(owner: Owner, text: string): Promise<string> {
  const [context, body] = [owner.context(), new TextEncoder().encode(text)];
  context.beginCommand("sync site/ --to www/", { type: "deploy", folder: "www/" });
  const name = "www/index.html";
  await context.ask(async (client) => {
    const { sha256 = "" } = await client.put(name, { size: body.length, body, beside: true });
    const more = withFacts(undefined, { putBy: "sync", deployDepth: 1 });
    const line = { name, sha256, size: body.length, contentType: "text/html", more };
    await client.change([line], { deploy: { folder: "www/", label: text } });
  });
  return (await list(owner))[0]?.slice(0, -1) ?? "";
}

testAsOwner(
  "of more deploys than a file has versions, all are listed, and the last 50 can be made live",
  async (owner) => {
    const ids: string[] = [];
    for (let count = 0; count < 130; count++) ids.push(await deployPage(owner, `${count}`));
    const { deploys } = (await owner.run("deploys")).json ?? {};
    assertEquals(Array.isArray(deploys) && deploys.map(({ id }) => id), ids.toReversed());
    const statuses: number[] = [];
    for (const id of ids) statuses.push((await request(owner, { type: "ROLLBACK", id, dryRun: true })).status);
    assertEquals(new Set(statuses.slice(-50)), new Set([200]));
    assert(statuses.filter((status) => status === 410).length >= ids.length - 101);
    assertEquals([await rollBack(owner, ids[80] ?? ""), ...await visit(owner, "")], [200, "80"]);
  },
);

testAsOwner("records expire with the versions, except the live one and the one before it", async (owner) => {
  const ids: string[] = [];
  for (const text of ["1", "2", "3", "4"]) {
    ids.push(await deployPage(owner, text));
    const now = Date.now();
    await eventually(() => Date.now() > now + 1);
  }
  assertEquals(await list(owner), [`${ids[3]}*`, `${ids[2]}`]);
}, { server: { keepVersionsMs: 0 } });

testAtSmallServer("a full server passes a rollback on, also that of a key", async (owner) => {
  const id = await deploy(owner, { "index.html": "1", "scan.txt": "scan" });
  await owner.run("delete www/scan.txt");
  const ci = await owner.addKey({ name: "ci", read: [], write: ["www/"] });
  await putAtHome(owner, { "videos/a.mp4": large("video") });
  await untilRented(owner, "joining");
  const later = await deploy(owner, { "index.html": "2" });
  await deploy(owner, { "index.html": "3" });
  owner.address = owner.ring.server(0).address;
  owner.logIn(ci);
  assertEquals([await rollBack(owner, id), await rollBack(owner, later)], [403, 200]);
  assertEquals(await visit(owner, " scan.txt"), ["2", 404]);
  owner.logIn();
  assertEquals(await owner.send({ method: "POST", target: `/_ring/publish?id=${id}` }), 200);
  assertEquals(await visit(owner, "scan.txt"), ["scan"]);
});

type Side = (owner: Owner) => Promise<unknown>;

interface Apart {
  readonly site: Site;
  readonly sides: readonly [Side, Side];
  readonly check: Side;
  /** Whether the servers keep no versions, so that they cannot merge. */
  readonly isForgetful?: true;
}

/** Lets two servers with a site take turns, and then meet. */
function testApart(name: string, { site, sides, check, isForgetful }: Apart): void {
  Deno.test(name, needs("net", "read", "write", "env"), async () => {
    using stack = new DisposableStack();
    const home = stack.adopt(Deno.makeTempDirSync(), (path) => Deno.removeSync(path, { recursive: true }));
    const web = { ip, port: 0, site: "www/" };
    const options = { secret: new Secret(Secret.generate()), web, ...(isForgetful && { keepVersionsMs: 0 }) };
    await using ring = await Ring.start({ size: 2, onDisk: true, server: options });
    const owner = new Owner(ring, home, options.secret);
    const start = async (index: number) => {
      const port = Number(ring.server(index).address.split(":")[1]);
      ring.servers[index] = await startServer({
        ...options,
        ip,
        port,
        dataDirectory: () => `${ring.directories[index]}`,
      });
      owner.address = ring.server(index).address;
    };
    await deploy(owner, site);
    await ring.server(1).stop();
    await sides[0](owner);
    await ring.server(0).stop();
    await start(1);
    await sides[1](owner);
    await start(0);
    if (isForgetful) return void await check(owner);
    await eventually(async () => (await visit(owner, "loser.txt", 1))[0] === 404 && (await list(owner)).length === 3);
    await eventually(async () => (await visit(owner, " loser.txt")).join() === "winner,404", { what: "the merge" });
    await check(owner);
  });
}

for (
  const [what, headers] of [["deleted", {}], ["edited", {
    "_headers": password("/club/*"),
    "club/a.txt": "club",
  }]] as const
) {
  const site = { "index.html": "1", "m/a.txt": "a", "_headers": password("/m/*") };
  testApart(`the newest deploy wins, and a put keeps its password although the winner has ${what} _headers`, {
    site,
    sides: [
      async (owner) => {
        await deploy(owner, { ...site, "loser.txt": "loser", "m/new.txt": "new" });
        await put(owner, "m/put.txt", "put");
      },
      (owner) => deploy(owner, { "index.html": "winner", ...headers }),
    ],
    async check(owner) {
      await put(owner, "m/later.txt", "later");
      for (const server of [0, 1]) {
        assertEquals(await visit(owner, "m/new.txt m/put.txt m/later.txt", server), [404, 401, "later"]);
      }
      assert((await owner.run("status")).output.includes("www/m/put.txt"));
      await put(owner, "m/put.txt", "again");
      assertEquals(await visit(owner, "m/put.txt"), ["again"]);
      const [, loser = ""] = await list(owner);
      assertEquals([await rollBack(owner, loser), ...await visit(owner, "loser.txt m/new.txt")], [200, "loser", 401]);
    },
  });
}

for (const [what, headers] of [["no", {}], ["another", { _headers: "/*\n  X-A: b\n" }]] as const) {
  const site = { "index.html": "1", "m/a.txt": "a" };
  testApart(`a public file keeps the password that the loser has given it, if the winner has ${what} _headers`, {
    site,
    sides: [
      (owner) => deploy(owner, { ...site, "loser.txt": "loser", "_headers": password("/m/*") }),
      (owner) => deploy(owner, { ...site, "index.html": "winner", ...headers }),
    ],
    async check(owner) {
      assertEquals([await visit(owner, "m/a.txt", 0), await visit(owner, "m/a.txt", 1)], [[401], [401]]);
      await put(owner, "_headers", "/m/*\n  ! Basic-Auth\n");
      assertEquals(await visit(owner, "m/a.txt"), ["a"]);
    },
  });
}

testApart("a merge that lacks a version is a problem, until the next deploy", {
  site: { "index.html": "1", "a.css": "a" },
  sides: [
    (owner) => deploy(owner, { "index.html": "1", "a.css": "loser" }),
    (owner) => deploy(owner, { "index.html": "winner", "a.css": "a" }),
  ],
  isForgetful: true,
  async check(owner) {
    owner.address = owner.ring.server(1).address;
    const isMixed = async () => (await owner.run("status")).output.includes("mixture of two deploys");
    await eventually(isMixed);
    await deploy(owner, { "index.html": "winner", "a.css": "a" });
    await eventually(async () => !await isMixed());
    assertEquals(await visit(owner, " a.css"), ["winner", "a"]);
  },
});
