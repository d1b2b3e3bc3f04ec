/**
 * Resumable uploads, additions and the limits of links, at real servers. `../../histories/additions.ts` has their rules.
 */
import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { hash, randomBytes } from "node:crypto";
import { connect } from "node:net";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { Store } from "../../../lib/storage/store.ts";
import type { WebOptions } from "../../../lib/web/web_options.ts";
import { testWithNet } from "../../support/permission.ts";
import { ip, Ring } from "../ring.ts";

type Fields = Readonly<Record<string, string>>;
type Body = string | Uint8Array<ArrayBuffer>;

const tus = { "tus-resumable": "1.0.0" };
const patchType = { "content-type": "application/offset+octet-stream" };

/** Somebody who sends requests to one server. */
class Person {
  constructor(readonly home: Home, readonly fields: Fields, readonly server = 0) {}

  at(server: number): Person {
    return new Person(this.home, this.fields, server);
  }

  /** Sends a request such as `GET a.txt`. */
  async send(request: string, fields: Fields = {}, body?: Body) {
    const [method = "", path = ""] = request.split(" ");
    const answer = await fetch(`${this.home.ring.server(this.server).web}${path}`, {
      method,
      body: body ?? null,
      redirect: "manual",
      headers: { ...this.fields, ...fields },
    });
    const bytes = Buffer.from(await answer.arrayBuffer());
    return { status: answer.status, headers: answer.headers, bytes, text: bytes.toString() };
  }

  /** Begins an upload as the page does: with the hash of the content. */
  async begin(name: string, content: Body, fields: Fields = {}) {
    const answer = await this.send("POST _ring/tus/", {
      ...tus,
      "upload-length": `${Buffer.byteLength(content)}`,
      "upload-metadata": `filename ${Buffer.from(name).toString("base64")}`,
      "repr-digest": `sha-256=:${hash("sha256", content, "base64")}:`,
      ...fields,
    });
    return { ...answer, path: `_ring/tus/${answer.headers.get("location")}` };
  }

  patch(path: string, offset: number, body: Body) {
    return this.send(`PATCH ${path}`, { ...tus, ...patchType, "upload-offset": `${offset}` }, body);
  }

  /** Uploads a file, and returns the last answer. */
  async upload(name: string, content: Body, fields: Fields = {}) {
    const begun = await this.begin(name, content, fields);
    return begun.status === 201 ? await this.patch(begun.path, 0, content) : begun;
  }

  async offsetOf(path: string) {
    const { status, headers } = await this.send(`HEAD ${path}`, tus);
    return status === 200 ? Number(headers.get("upload-offset")) : -status;
  }
}

/** A ring and its owner. */
class Home implements AsyncDisposable {
  readonly owner: Person;

  private constructor(readonly ring: Ring, secret: Secret, readonly stores: readonly Store[]) {
    this.owner = new Person(this, { authorization: `Bearer ${secret.reveal()}` });
  }

  static async start({ size = 1, web = {} as WebOptions, bytesMax = Infinity } = {}) {
    const [secret, stores] = [new Secret(Secret.generate()), [] as Store[]];
    const server = {
      secret,
      web: { ip, port: 0, ...web },
      onStore: (store: Store) => stores.push(store),
      ...(bytesMax < Infinity && { bytesMax }),
    };
    return new Home(await Ring.start({ size, server }), secret, stores);
  }

  /** Makes a link, and returns a function that opens it in a new browser. */
  async share(query: string): Promise<() => Promise<Person>> {
    const { link } = JSON.parse((await this.owner.send(`POST _ring/share?${query}`)).text);
    return () => this.open(link);
  }

  async open(link: string): Promise<Person> {
    const { headers } = await new Person(this, {}).send(`GET ${link}`);
    const cookie = headers.getSetCookie().map((cookie) => cookie.split(";")[0]).join("; ");
    return new Person(this, { cookie });
  }

  /** The files with a prefix at the last server. */
  files(prefix: string) {
    return this.stores.at(-1)?.scan({ prefix, limit: 1000, tombstones: false }) ?? [];
  }

  names(prefix: string): string[] {
    return this.files(prefix).map(({ name }) => name.slice(prefix.length));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.ring[Symbol.asyncDispose]();
  }
}

testWithNet("an upload keeps the bytes of a request that hangs, and goes on at another server", async () => {
  await using home = await Home.start({ size: 2 });
  const guest = await (await home.share("folder=trip/&kind=album"))();
  const film = new Uint8Array(randomBytes(300_000));
  const { path } = await guest.begin("trip/film.mp4", film, { "x-oc-mtime": "1000000000" });
  const { hostname, port } = new URL(home.ring.server().web ?? "");
  const line = connect(Number(port), hostname).on("error", () => {});
  const closed = new Promise((resolve) => line.once("close", resolve));
  const fields = { ...guest.fields, ...tus, ...patchType, "upload-offset": 0, expect: "100-continue" };
  const head = Object.entries({ ...fields, host: hostname, "content-length": film.length }).map(([name, value]) =>
    `${name}: ${value}\r\n`
  ).join("");
  line.write(`PATCH /${path} HTTP/1.1\r\n${head}\r\n`);
  await new Promise((resolve) => line.once("data", resolve));
  await new Promise((resolve) => line.write(film.subarray(0, 100_000), resolve));
  // Gives the server turns in which it reads these bytes.
  for (let turn = 0; turn < 10; turn++) await guest.send("GET _ring/health");
  const offset = await guest.offsetOf(path);
  await closed;
  assert(offset > 0 && offset <= 100_000, `${offset}`);

  await home.ring.server().stop();
  const elsewhere = guest.at(1);
  const again = await elsewhere.begin("trip/film.mp4", film);
  assertEquals([again.path, again.headers.get("upload-offset")], [path, `${offset}`]);
  assertEquals((await elsewhere.patch(path, 0, film)).status, 409);
  assertEquals((await elsewhere.patch(path, offset, film)).status, 413);
  assertEquals((await elsewhere.patch(path, offset, film.slice(offset))).status, 204);
  const stored = await elsewhere.send("GET trip/film.mp4");
  assert(stored.bytes.equals(film));
  assertEquals(home.files("trip/")[0]?.modified, 1e12);
  assertEquals(await elsewhere.offsetOf(path), film.length, "the last answer may have been lost");
  assertEquals([home.names(`${internalNames.parts}open/`), home.names(`${internalNames.parts}bytes/`)], [[], []]);
});

testWithNet("no upload replaces a file unless it says so, and an equal file is not sent again", async () => {
  await using home = await Home.start({ size: 2 });
  const { owner } = home;
  const contents = ["one", "two", "six", "ten", "x".repeat(70_000)];
  await Promise.all(contents.map((text, index) => owner.at(index % 2).upload("é/a.txt", text)));
  assertEquals(home.names("é/"), [...[2, 3, 4, 5].map((n) => `a (${n}).txt`), "a.txt"]);
  assertEquals(home.files("é/").map(({ contentType }) => contentType.endsWith("utf-8")).includes(false), false);
  for (const text of contents) {
    const { status, headers } = await owner.begin("e\u0301/a.txt", text, { "if-none-match": "*" });
    assertEquals([status, headers.get("ring-equal")], [200, "?1"]);
  }
  assertEquals((await owner.upload("é/a.txt", "new", { "if-none-match": "*" })).status, 412);
  assertEquals((await owner.upload("é/a.txt", "new", { overwrite: "T" })).status, 204);
  assertEquals((await owner.send("GET é/a.txt")).text, "new");
  const withoutHash = await owner.upload("é/a.txt", "new", { "repr-digest": "" });
  assertEquals([withoutHash.headers.get("ring-equal"), home.names("é/").length], ["?1", 5]);
  assertEquals((await owner.begin("empty", "")).headers.get("ring-name"), "empty");
  const withBytes = { ...tus, ...patchType, "upload-length": "3", "upload-metadata": "filename Yg==" };
  assertEquals((await owner.send("POST _ring/tus/", withBytes, "one")).headers.get("ring-name"), "b");
  const changed = await owner.begin("changed", "before");
  assertEquals((await owner.patch(changed.path, 0, "after!")).status, 460);
  assertEquals([home.names("changed"), await owner.offsetOf(changed.path)], [[], -404]);
});

testWithNet("a file that gets a number is as closed as the file that has its name", async () => {
  await using home = await Home.start();
  const [{ owner }, visitor] = [home, new Person(home, {})];
  await owner.send("PUT _headers", {}, "/locked.txt\n  Basic-Auth: ada:secret\n");
  for (const name of ["closed", "locked", "open"]) await owner.upload(`${name}.txt`, "first");
  await owner.send("POST _ring/share?file=closed.txt&kind=read&private");
  for (const [name, status] of [["closed", 401], ["open", 200]] as const) {
    assertEquals((await owner.upload(`${name}.txt`, "second")).status, 204);
    assertEquals((await owner.send(`GET ${name}%20(2).txt`)).text, "second");
    assertEquals((await visitor.send(`GET ${name}%20(2).txt`)).status, status, name);
  }
  // No rule of `_headers` covers the name with the number.
  assertEquals((await owner.upload("locked.txt", "second")).status, 409);
  await owner.send("POST _ring/access?folder=a/&acl=private");
  await owner.upload("a/b.txt", "first");
  await owner.send("POST _ring/share?file=a/b.txt&kind=read&private");
  await owner.upload("a/b.txt", "second");
  await owner.send("POST _ring/access?folder=a/&acl=public");
  assertEquals((await visitor.send("GET a/b%20(2).txt")).status, 401);
});

testWithNet("a guest who only adds learns nothing about the files of others", async () => {
  await using home = await Home.start();
  const open = await home.share("folder=in/&kind=add&private");
  const [first, second] = [await open(), await open()];
  await home.owner.upload("in/owner.txt", "secret");
  await home.owner.upload("in/folder.txt/a", "secret");
  await first.upload("guest.txt", "secret");
  const seen = async (name: string) => {
    const begun = await second.begin(name, "secret", { "if-none-match": "*" });
    const answers = [begun, await second.patch(begun.path, 0, "secret")];
    // Each receipt is another HMAC, so only its length can be compared.
    return answers.map(({ status, headers, text }) => [
      status,
      text,
      [...headers].filter(([name]) => !["date", "location", "upload-metadata"].includes(name))
        .map(([name, value]) => [name, name === "ring-receipt" ? value.length : value]),
    ]);
  };
  const free = await seen("free.txt");
  for (const name of ["owner.txt", "guest.txt", "folder.txt"]) assertEquals(await seen(name), free);
  assertEquals(home.names("in/").length, 7);
  assertEquals((await second.begin("owner.txt", "secret")).headers.get("ring-equal"), "?1");
  const { headers } = await second.send("PUT _ring/add/owner.txt", {}, "secret");
  assertEquals(["etag", "last-modified", "location"].filter((name) => !headers.has(name)), []);
  assertEquals(home.names("in/").length, 7, "the files of this browser are not stored twice");
  assertEquals((await second.upload("owner.txt", "mine", { overwrite: "T" })).status, 403);
  for (const name of ["../x", ".envrc", "sub/a.txt", "in/sub/a.txt"]) {
    assertEquals([name, (await second.begin(name, "x")).status], [name, 400]);
  }
});

testWithNet("an unfinished upload is shown to nobody, and ends with its link", async () => {
  await using home = await Home.start();
  const guest = await (await home.share("folder=trip/&kind=write&name=Anna"))();
  const other = await (await home.share("folder=trip/&kind=write&name=Ben"))();
  const { path } = await guest.begin("trip/a.txt", "secret text");
  await guest.patch(path, 0, "secret");
  for (const person of [guest, other, new Person(home, {})]) {
    const { text } = await person.send(`GET _ring/files.json?prefix=${internalNames.parts}`);
    assertEquals(JSON.parse(text).files, []);
    for (const { name } of home.files(internalNames.parts)) {
      assert((await person.send(`GET ${name}`)).status >= 400);
    }
  }
  assertEquals((await guest.send(`GET ${path}`, tus)).status, 405);
  assertEquals([await other.offsetOf(path), await home.owner.offsetOf(path)], [-404, -404]);
  await home.owner.send("POST _ring/unshare?name=Anna");
  assertEquals((await guest.patch(path, 6, " text")).status, 401);
  const later = await (await home.share("folder=trip/&kind=write&name=Anna&bytes=11"))();
  assertEquals(await later.offsetOf(path), -404);
  assertEquals((await later.upload("trip/b.txt", "eleven byte")).status, 204);
});

testWithNet("a limit is known before the first byte, and holds for all links and servers together", async () => {
  await using home = await Home.start({ size: 2, web: { fileBytesMax: 50_000 } });
  const guests = [];
  for (const kind of ["add", "album", "write"]) {
    guests.push(await (await home.share(`folder=in/&kind=${kind}&bytes=100000`))());
  }
  const [adder, , writer] = guests;
  assert(adder && writer);
  assertEquals((await adder.begin("film", "x".repeat(50_001))).status, 413);
  const held = await Promise.all(["a", "b"].map((name) => adder.begin(name, "x".repeat(50_000))));
  assertEquals((await writer.at(1).begin("in/c", "x")).status, 507);
  for (const { path } of held) await adder.at(1).send(`DELETE ${path}`, tus);

  const content = "x".repeat(30_000);
  const answers = await Promise.all(
    guests.flatMap((
      guest,
      index,
    ) => [
      guest.upload(`in/${index}a`, content),
      guest.at(1).upload(`in/${index}b`, content),
      guest.at(1).send(`PUT ${guest === writer ? "in" : "_ring/add"}/${index}c`, {}, content),
    ]),
  );
  const stored = answers.filter(({ status }) => status !== 507).length;
  assert(stored <= 3 && stored === home.names("in/").length, `${stored}`);
  for (let count = stored; count < 3; count++) await writer.upload(`in/more${count}`, content);
  const [name, ...others] = home.names("in/");
  assertEquals(others.length, 2);

  const statusOf = async (request: string, fields: Fields = {}, body?: string) =>
    (await writer.send(request, fields, body)).status;
  assertEquals(await statusOf(`COPY in/${name}`, { destination: "/in/copy" }), 507);
  const pack = `${JSON.stringify([{ name: "in/packed", size: 30_000 }])}\n${content}`;
  assertEquals(JSON.parse((await writer.send("POST _ring/put", {}, pack)).text).files[0].status, 507);
  assertEquals(await statusOf(`PUT in/${name}`, {}, "y".repeat(30_000)), 204);
  assertEquals(await statusOf(`MOVE in/${name}`, { destination: "/in/moved" }), 201);
  assertEquals(await statusOf("DELETE in/moved"), 204);
  assertEquals(await statusOf("PUT in/last", {}, content), 201);
});

testWithNet("a ring without room for the parts takes the file in one request", async () => {
  await using home = await Home.start({ bytesMax: 300_000 });
  const content = "x".repeat(200_000);
  const { path, headers } = await home.owner.begin("a.bin", content);
  assertEquals(headers.get("ring-whole"), "?1");
  assertEquals((await home.owner.patch(path, 0, "x")).status, 507);
  assertEquals((await home.owner.patch(path, 0, content)).status, 204);
  assertEquals((await home.owner.begin("b.bin", `${content}y`)).status, 507);
});

testWithNet("an upload obeys locks and --append-only, and says what is wrong with a request", async () => {
  await using home = await Home.start();
  const { owner } = home;
  await owner.upload("a.txt", "one");
  const lock = '<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>';
  await owner.send("LOCK a.txt", {}, lock);
  const refusals = [
    [{ overwrite: "T" }, 423],
    [{ "tus-resumable": "0.2.2" }, 412],
    [{ "upload-length": "-1" }, 400],
    [{ "upload-metadata": "" }, 400],
    [{ origin: "http://other.example" }, 403],
  ] as const;
  for (const [fields, status] of refusals) {
    assertEquals([fields, (await owner.begin("a.txt", "two", fields)).status], [fields, status]);
  }
  await using archive = await Home.start({ web: { isAppendOnly: true } });
  for (const text of ["one", "two"]) await archive.owner.upload("a.txt", text);
  assertEquals((await archive.owner.upload("a.txt", "six", { overwrite: "T" })).status, 403);
  assertEquals(archive.names("a"), [" (2).txt", ".txt"]);
});

testWithNet("the owner's page uploads to another server with a ticket, until its login ends", async () => {
  await using home = await Home.start({ size: 2 });
  const browser = await home.open(JSON.parse((await home.owner.send("POST _ring/pass")).text).link);
  const ticketOf = async (person: Person) => {
    const { page = home.ring.server().web } = JSON.parse((await home.owner.send("GET _ring/status.json")).text);
    const answer = await fetch(`${page}_ring/status.json`, { headers: person.fields });
    return { page, ticket: (await answer.json()).uploadTicket };
  };
  const guest = await (await home.share("folder=trip/&kind=write"))();
  assertEquals((await ticketOf(guest)).ticket, undefined);
  assertEquals((await ticketOf(new Person(home, { authorization: "Bearer wrong" }))).ticket, undefined);
  const { page, ticket } = await ticketOf(browser);
  const elsewhere = new Person(home, { "ring-ticket": ticket, origin: new URL(page).origin }, 1);
  assertEquals((await elsewhere.upload("a.txt", "one")).status, 204);
  assertEquals((await elsewhere.send("PUT b.txt", {}, "two")).status, 403);
  await (await fetch(`${page}_ring/logout`, { method: "POST", headers: browser.fields, redirect: "manual" })).bytes();
  assertEquals((await elsewhere.upload("b.txt", "two")).status, 403);
});

testWithNet("200 guests at one address listen to events, and leave room for the owner", async () => {
  await using home = await Home.start();
  const guest = await (await home.share("folder=party/&kind=album"))();
  const listen = ({ fields }: Person) => fetch(`${home.ring.server().web}_ring/events`, { headers: fields });
  const streams = await Promise.all(Array.from({ length: 200 }, () => listen(guest)));
  streams.push(await listen(home.owner));
  const { status } = await guest.upload("party/a.jpg", "a photo");
  await Promise.all(streams.map(({ body }) => body?.cancel()));
  assertEquals([new Set(streams.map(({ status }) => status)), status], [new Set([200]), 204]);
});
