/** Changes, lists and the trash at a full server, while a complete one is in reach. */
import { assert, assertEquals, assertMatch, assertNotEquals, assertNotMatch, assertRejects } from "@std/assert";
import type { RingClient } from "../../../lib/client/client.ts";
import { PatchError } from "../../../lib/protocol/chunks.ts";
import { KeptConnections } from "../../../lib/server/backend/kept_connections.ts";
import { Dialler } from "../../../lib/server/peers/dialler.ts";
import { sha256Of } from "../../../lib/storage/body.ts";
import type { Owner } from "../../cli/owner.ts";
import { eventually } from "../../support/eventually.ts";
import { ask } from "../../web/exchange.ts";
import { startSecond } from "../access/club.ts";
import { replaceMethod } from "../double.ts";
import { large, putAtHome, stopHome, testAtSmallServer, untilRented } from "../small_server.ts";

async function fillUp(owner: Owner): Promise<void> {
  await putAtHome(owner, { "films/1.mp4": large("film") });
  await untilRented(owner, "joining");
}

/** Follows the changes until a name has come, or until the server says that some were `missed`. */
async function follow(client: RingClient, { from, until }: { from: string; until: string }) {
  const seen: string[] = [];
  let next = from;
  await eventually(async () => {
    const answer = await client.watch("", next);
    next = answer.next;
    seen.push(...answer.files.map(({ name }) => name), ...answer.missed ? ["missed"] : []);
    return seen.includes(until);
  }, { what: until });
  return { seen, next };
}

testAtSmallServer("a full server relays changes, and says when a client may have missed some", async (owner) => {
  await owner.context().ask(async (client) => {
    let { next } = await client.watch("", "");
    await fillUp(owner);
    ({ next } = await follow(client, { from: next, until: "missed" }));
    await putAtHome(owner, { "a.txt": large("a") });
    const relayed = await follow(client, { from: next, until: "a.txt" });
    assertEquals(relayed.seen, ["a.txt"]);
    [{ next }] = await Promise.all([follow(client, { from: relayed.next, until: "missed" }), stopHome(owner)]);
    await Promise.all([follow(client, { from: next, until: "missed" }), startSecond(owner, {})]);
  });
});

testAtSmallServer("a key gets only its own files from a relayed feed", async (owner) => {
  await fillUp(owner);
  owner.logIn(await owner.addKey({ name: "ada", read: ["ada/"], write: [] }));
  await owner.context().ask(async (client) => {
    const { next } = await client.watch("", "");
    await putAtHome(owner, { "bob/b.txt": large("b"), "ada/a.txt": large("a") });
    assertEquals((await follow(client, { from: next, until: "ada/a.txt" })).seen, ["ada/a.txt"]);
  });
});

testAtSmallServer("the digest for mirrors changes with a file that the server lacks", async (owner) => {
  await fillUp(owner);
  const readDigest = () => owner.context().status().then(({ mirrorDigest, digest }) => mirrorDigest ?? digest);
  const before = await readDigest();
  await putAtHome(owner, { "a.txt": large("a") });
  assertNotEquals(await readDigest(), before);
});

testAtSmallServer("a key reads a few bytes of a lacking content only with a file that has had it", async (owner) => {
  await putAtHome(owner, { "ada/a.txt": large("a"), "bob/b.txt": large("b") });
  await untilRented(owner, "joining");
  owner.logIn(await owner.addKey({ name: "ada", read: [], write: ["ada/"] }));
  const read = (text: string) => {
    const body = new TextEncoder().encode(large(text));
    const content = { item: "ada/a.txt", sha256: sha256Of(body), size: body.length };
    return owner.context().ask((client) => Array.fromAsync(client.read(content, [{ start: 0, end: 1 }])));
  };
  assertEquals(new TextDecoder().decode((await read("a"))[0]), "a");
  await assertRejects(() => read("b"), PatchError);
});

testAtSmallServer("a full server relays to a key only the past from its creation on", async (owner) => {
  await putAtHome(owner, { "ada/a.txt": large("1"), "ada/early.txt": large("e"), "ada/late.txt": large("l") });
  await putAtHome(owner, { "ada/a.txt": large("2") });
  await untilRented(owner, "joining");
  await owner.run("delete ada/early.txt");
  const password = await owner.addKey({ name: "ada", read: [], write: ["ada/"] });
  await putAtHome(owner, { "ada/a.txt": large("3") });
  await owner.run("delete ada/late.txt");
  owner.logIn(password);
  const contentOf = (text: string) => {
    const body = new TextEncoder().encode(large(text));
    return { item: "ada/a.txt", sha256: sha256Of(body), size: body.length };
  };
  await owner.context().ask(async (client) => {
    const versions = await Array.fromAsync(client.versions("ada/a.txt", { anywhere: true }), ({ sha256 }) => sha256);
    assertEquals(versions, ["3", "2"].map((text) => contentOf(text).sha256));
    const read = (text: string) => Array.fromAsync(client.read(contentOf(text), [{ start: 0, end: 1 }]));
    assertEquals(new TextDecoder().decode((await read("2"))[0]), "2");
    await assertRejects(() => read("1"), PatchError);
    assertEquals(await Array.fromAsync(client.deleted({ prefix: "ada/" }), ({ record }) => record.name), [
      "ada/late.txt",
    ]);
  });
});

testAtSmallServer("a WebDAV list at a full server takes few requests, and has locks and properties", async (owner) => {
  await putAtHome(owner, Object.fromEntries(Array.from({ length: 70 }, (_, index) => [`docs/${index}.txt`, "text"])));
  const lock = `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>`;
  const patch = `<propertyupdate xmlns="DAV:"><set><prop><c xmlns="urn:x">red</c></prop></set></propertyupdate>`;
  assertEquals(await owner.send({ method: "LOCK", target: "/docs/1.txt", body: lock }), 200);
  assertEquals(await owner.send({ method: "PROPPATCH", target: "/docs/69.txt", body: patch }), 207);
  await fillUp(owner);
  const counts = { requests: 0, records: 0, dials: 0 };
  using stack = new DisposableStack();
  stack.use(
    replaceMethod(KeptConnections.prototype, "ask", (ask) =>
      async function (this: KeptConnections, ...request) {
        counts.requests++;
        const answered = await ask.apply(this, request);
        if (answered?.answer.type === "LIST") counts.records += answered.answer.files.length;
        return answered;
      }),
  );
  stack.use(replaceMethod(Dialler.prototype, "dial", (dial) =>
    function (this: Dialler, ...request) {
      counts.dials++;
      return dial.apply(this, request);
    }));
  const headers = { Authorization: `Bearer ${owner.secret?.reveal()}`, Depth: "1" };
  const port = Number(new URL((await owner.context().status()).page ?? "").port);
  const { text } = await ask(port, { method: "PROPFIND", target: "/docs/", headers });
  assertEquals(["<D:response>", "<D:activelock>", ">red<"].map((part) => text.split(part).length - 1), [71, 1, 1]);
  assert(counts.requests < 20 && counts.records < 80 && counts.dials < 8, JSON.stringify(counts));
});

testAtSmallServer("the trash and the log are in reach on the road, while home is hidden", async (owner) => {
  await putAtHome(owner, { "docs/a.txt": large("a") });
  await untilRented(owner, "joining");
  const homePort = Number(owner.ring.server(1).address.split(":").at(-1));
  using _ = replaceMethod(
    Deno,
    "connect",
    (connect) =>
      ((options: Deno.ConnectOptions) =>
        options.port === homePort
          ? Promise.reject(new Deno.errors.ConnectionRefused("on the road"))
          : connect(options)) as typeof connect,
  );
  const key = await owner.addKey({ name: "ada", read: [], write: ["docs/"] });
  const deletion = await owner.run("delete docs/");
  assertEquals(deletion.exitCode, 0, deletion.output);
  assertMatch((await owner.run("log")).output, /delete docs\/: deleted/);
  assertMatch((await owner.run("list --deleted")).output, /docs\/a.txt/);
  owner.logIn(key);
  assertMatch((await owner.run("list --deleted")).output, /docs\/a.txt/);
}, { isHidden: true });

testAtSmallServer("a complete backup through a full server has no warning", async (owner) => {
  await fillUp(owner);
  const { exitCode, output } = await owner.run("backup ~/backup");
  assertEquals([exitCode, Deno.readTextFileSync(owner.path("backup/films/1.mp4"))], [0, large("film")]);
  assertNotMatch(output, /lack/);
});
