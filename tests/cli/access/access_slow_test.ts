/** `ring access`, and what goes on or ends when a key does. */
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { perform } from "../../../lib/cli/runner.ts";
import { connect } from "../../../lib/library/library.ts";
import { type AccessRow, accessRowsMax } from "../../../lib/protocol/wire/computer_messages.ts";
import { ComputerKeeper } from "../../../lib/server/access/computers/computer_keeper.ts";
import { replaceMethod } from "../../server/double.ts";
import { ask, encodeRequest } from "../../web/exchange.ts";
import { askPage } from "../history/trash/household.ts";
import { CollectingContext, type Owner, testAsOwner, testWithoutSite } from "../owner.ts";
import { parseRun } from "../parse.ts";
import { addServer, portOf, put, untilAway } from "./household.ts";
import { Browser, invitationOf, Laptop } from "./laptop.ts";

async function rowsOf(owner: Owner): Promise<readonly AccessRow[]> {
  return Object((await owner.run("access --json")).json).access;
}

testWithoutSite("access lists every kind with its maker, and the command that ends it", async (owner) => {
  const laptop = await Laptop.join(owner, "laptop");
  const browser = await laptop.logIn();
  const { password } = JSON.parse(await laptop.type("key add ci --write www/ --json"));
  const { link } = JSON.parse((await browser.send("POST _ring/share?folder=a/&kind=add&name=oma")).text);
  const invitation = await laptop.invite();
  await owner.send({ target: "/a.txt", headers: { "user-agent": "restic/0.18" } });

  const rows = await rowsOf(owner);
  assertEquals(rows.map(({ kind, madeBy, end }) => [kind, madeBy, end.replace(/ [0-9a-f]{6,}$/, " ID")]).sort(), [
    ["computer", undefined, "ring forget laptop"],
    ["invitation", "laptop", "ring forget laptop"],
    ["invitation", "the secret", "ring secret change"],
    ["key", "laptop", "ring key remove ci"],
    ["link", "laptop", "ring key remove oma"],
    ["login", "laptop", "ring login end ID"],
    ["secret", undefined, "ring secret change"],
    ["server", undefined, `ring leave --ip ${owner.ring.server().address.replace(":", " --port ")}`],
  ]);
  const [text, page] = [await laptop.type("access"), (await browser.send("GET _ring/access.json")).text];
  assertMatch(text, /^computer +laptop: .*\(this computer\)\n.*last used on .*; to revoke it: ring forget laptop$/m);
  assertMatch(text, /^login .*\n.*; expires on \d{4}-\d\d-\d\d; to revoke it/m);
  assertMatch(text, /^secret +restic at 127\.0\.0\.1\n +last used on .*This list cannot show:\n/ms);
  assertEquals(JSON.parse(page).rows.flatMap((row: AccessRow) => row.isOwn ? row.kind : []), ["computer", "login"]);
  const passwords = [password, link, invitation, browser.cookie, owner.secret?.reveal(), laptop.joined.secret.reveal()];
  for (const one of passwords) assert(!(text + page).includes(one.slice(-12)), one);

  for (const kind of ["key", "link", "login", "computer"]) {
    await owner.run(rows.find((row) => row.kind === kind)?.end.slice("ring ".length) ?? "");
  }
  assertEquals((await rowsOf(owner)).map(({ kind }) => kind), ["server", "invitation", "secret"]);
});

testAsOwner("access lists an open preview with its end, and without its address", async (owner) => {
  owner.save({ "site/index.html": "home" });
  await owner.run("sync ~/site/ --preview --json");
  const [{ id, until }] = JSON.parse((await askPage(owner, "GET previews.json")).text).previews;
  const [{ output }, { text }] = [await owner.run("access"), await askPage(owner, "GET access.json")];
  const endsOf = (rows: readonly AccessRow[]) => rows.flatMap(({ kind, endsAt }) => kind === "preview" ? endsAt : []);
  assertMatch(output, /^preview +\/www\/: .*\n +made on .*; expires on [\d-]+; .* ring deploys end \w{12}$/m);
  assertEquals(endsOf(JSON.parse(text).rows), [Date.parse(until)]);
  assert(!(output + text).includes(id.slice(12, 20)));
  assertEquals((await askPage(owner, `GET preview/${id.slice(0, 12)}/`)).status, 404);

  await owner.run(`publish ${id} --yes`);
  assertEquals(endsOf(await rowsOf(owner)), []);
});

testWithoutSite("the row of a server that is gone has the command that removes it", async (owner) => {
  const attic = await addServer(owner);
  await attic.stop();
  await untilAway(owner, attic);
  await owner.run(/ring (forget \w+) removes it/.exec((await owner.run("access")).output)?.[1] ?? "");
  assertEquals((await rowsOf(owner)).map(({ kind }) => kind), ["server"]);
});

testWithoutSite("only the owner gets the list of access", async (owner) => {
  const password = await owner.addKey({ name: "all", read: [], write: [""] });
  const get = async (headers = {}) => (await ask(portOf(owner), { target: "/_ring/access.json", headers })).status;
  assertEquals([await get(), await get({ authorization: `Bearer ${password}` })], [401, 403]);
  owner.logIn(password);
  await assertRejects(() => owner.run("access"), Error, "list who has access");
  const request = { act: "access", skip: 0 } as const;
  await assertRejects(() => owner.context().ask((client) => client.askComputers(request)), Error, "key");
});

testWithoutSite("access says that a ring without a secret is open", async (owner) => {
  await assertRejects(() => owner.run("access"), Error, "everybody who reaches a server");
}, { hasSecret: false });

testWithoutSite("access lists more rows than one answer holds", async (owner) => {
  const names = Array.from({ length: 2 * accessRowsMax - 1 }, (_, index) => `key${index}`).sort();
  for (const name of names) await owner.addKey({ name, read: [""], write: [] });
  let lists = 0;
  using _ = replaceMethod(ComputerKeeper.prototype, "listAccess", (list) =>
    function (this: ComputerKeeper, asker) {
      lists++;
      return list.call(this, asker);
    });
  assertEquals((await rowsOf(owner)).slice(1).map(({ name }) => name), names);
  assertEquals(lists, 1, "all pages come from one list");
  await owner.run(`key remove ${names.pop()}`);
  assertEquals((await rowsOf(owner)).slice(1).map(({ name }) => name), names);
});

testWithoutSite("a key that reads everything gets the metrics, and one for a folder does not", async (owner) => {
  for (const [name, place, status] of [["all", "", 200], ["some", "a/", 403]] as const) {
    const headers = { authorization: `Bearer ${await owner.addKey({ name, read: [place], write: [] })}` };
    assertEquals((await ask(portOf(owner), { target: "/_ring/metrics", headers })).status, status);
  }
});

testWithoutSite("the library and a command go on after a second join, but not after forget", async (owner) => {
  const laptop = await Laptop.join(owner, "laptop");
  using _ = laptop.use();
  await using stack = new AsyncDisposableStack();
  const ring = stack.adopt(await connect({ timeoutMs: 60_000 }), (ring) => ring.close());
  const context = laptop.context();
  await context.ask((client) => put(client, ["a.txt", "a"]));
  await laptop.type(`join ${invitationOf(owner)}`);
  await ring.put("b.txt", "b");
  await context.ask((client) => put(client, ["c.txt", "c"]));
  assertEquals(await owner.names(), ["a.txt", "b.txt", "c.txt"]);
  await owner.run("forget laptop");
  await assertRejects(() => ring.put("d.txt", "d"), Error, "ring join");
});

testWithoutSite("a browser's changes carry its computer's name, and no undo there takes them back", async (owner) => {
  const laptop = await Laptop.join(owner, "thinkpad");
  const [browser, other] = [await laptop.logIn(), await laptop.logIn()];
  owner.save({ "a.txt": "a" });
  await laptop.type("put ~/a.txt");
  const request = { method: "PUT", target: "/b.txt", headers: { cookie: browser.cookie }, body: "b" };
  assertEquals((await ask(portOf(owner), request)).status, 201);
  const read = async (one: Browser, path: string) => JSON.parse((await one.send(`GET _ring/${path}`)).text);
  const [{ computer, login }] = (await read(other, "log.json")).commands;
  const [own, others] = [await read(browser, "status.json"), await read(other, "status.json")];
  assertEquals([computer, own.computer, own.login === login, others.login === login], [
    "thinkpad",
    "thinkpad",
    true,
    false,
  ]);
  await laptop.type("undo --yes");
  assertEquals(await owner.names(), ["b.txt"]);
  owner.logIn(await owner.addKey({ name: "all", read: [], write: [""] }));
  assert(!JSON.stringify(await owner.run("log --json")).includes(login));
});

testWithoutSite("a download ends with its login or its key", async (owner) => {
  // More than the buffers of a socket hold.
  const body = new Uint8Array(32 << 20);
  await owner.context().ask((client) => client.put("film", { size: body.length, body }));
  const { cookie } = await (await Laptop.join(owner, "laptop")).logIn();
  const authorization = `Bearer ${await owner.addKey({ name: "tv", read: [""], write: [] })}`;
  const cases = [
    [{ cookie }, "key add other --read / --json", true],
    [{ cookie }, "forget laptop", false],
    [{ authorization }, "key remove tv", false],
  ] as const;
  for (const [fields, line, isWhole] of cases) {
    using socket = await Deno.connect({ hostname: "127.0.0.1", port: portOf(owner) });
    await socket.write(encodeRequest({ target: "/film", headers: { ...fields, connection: "close" } }));
    const buffer = new Uint8Array(1 << 16);
    let received = await socket.read(buffer) ?? 0;
    await owner.run(line);
    for (let count; (count = await socket.read(buffer).catch(() => null)) !== null;) received += count;
    assertEquals(received > body.length, isWhole, line);
  }
}, { onDisk: true, web: { isPrivate: true } });

testWithoutSite("a computer with a long host name keeps the start of it", async (owner) => {
  using _ = replaceMethod(Deno, "hostname", () => () => "Adas-MacBook-Pro-from-the-office-upstairs.local");
  assertStringIncludes(
    await new Laptop(owner, "ada").type(`join ${invitationOf(owner)}`),
    "called Adas-MacBook-Pro-from-the-office,",
  );
});

testWithoutSite("a join with a folder's key says that the owner's key is still there", async (owner) => {
  const laptop = await Laptop.join(owner, "laptop");
  const invitation = `${owner.ring.server().address}/${await owner.addKey({ name: "kid", read: [], write: ["kid/"] })}`;
  assertMatch(await laptop.type(`join ${invitation}`), /still has the owner's key.*: ring forget laptop$/m);
  assert(!(await new Laptop(owner, "kid").type(`join ${invitation}`)).includes("still has"));
});

testWithoutSite("invite beside a service that is closed to the user names sudo", async (owner) => {
  const call = await parseRun(["invite"]);
  const settings = { ...call.settings, addresses: [owner.ring.server().address], isServiceClosed: true } as const;
  await assertRejects(() => perform(call, new CollectingContext(settings)), Error, "sudo ring invite");
});

testWithoutSite("the login form offers ring login before its field", async (owner) => {
  assertMatch((await ask(portOf(owner), "/_ring/login")).text, /ring login.*type="password".*Where is the secret/s);
});
