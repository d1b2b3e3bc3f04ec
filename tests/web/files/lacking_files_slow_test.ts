/** A lone server that knows by name which files it lacks: only these fail, and none counts as a stored copy. */
import { assert, assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { Buffer } from "node:buffer";
import { hash } from "node:crypto";
import { describeFailure } from "../../../lib/cli/failure.ts";
import { OwnState } from "../../../lib/server/backend/own_state.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { recordOf } from "../../ring/sample.ts";
import { atPage, fill, visit } from "../../server/access/site_ring.ts";
import { checkIntervalMs, pictureOf, startSecond, withoutBodies } from "../../server/access/club.ts";
import { replaceMethod } from "../../server/double.ts";
import { ip } from "../../server/ring.ts";
import { makeDue, testAtSmallServer } from "../../server/small_server.ts";
import { eventually } from "../../support/eventually.ts";
import { ask, type HttpRequest } from "../exchange.ts";
import { s3Client } from "../../features/s3/s3_client.ts";

const options = { server: { checkIntervalMs } };
const browser = { "User-Agent": "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0" };
const restic = { Accept: "application/vnd.x.restic.rest.v2" };
const lacking = "Pictures/trip/lacking.jpg";
const content = pictureOf("lacking");
const sha256 = hash("sha256", content, "hex");
const files = {
  "Pictures/a.jpg": pictureOf("a"),
  "Pictures/home/b.jpg": pictureOf("b"),
  "Pictures/trip/c.jpg": pictureOf("c"),
  [lacking]: content,
  "docs/d.txt": "d",
};

/** Starts a second server that gets all files but those with `lacking` in their names. Commands go to that server. */
async function joinWithout(owner: Owner, web = {}, more: Record<string, string> = {}): Promise<Disposable> {
  const all = { ...files, ...more };
  owner.save(Object.fromEntries(Object.entries(all).map(([name, text]) => [`all/${name}`, text])));
  await owner.run("put ~/all/");
  const withheld = withoutBodies(/lacking/);
  const previous = owner.ring.server().address;
  owner.address = (await startSecond(owner, { previous, web: { ip, port: 0, ...web } })).address;
  await eventually(async () => {
    const { files, completeness } = await owner.context().status();
    return files === 4 && completeness?.lacking === Object.keys(all).length - 4;
  });
  return withheld;
}

/** The same, and then stops the first server. */
async function leaveAlone(owner: Owner, web = {}, more: Record<string, string> = {}): Promise<void> {
  using _ = await joinWithout(owner, web, more);
  await owner.ring.server().stop();
  await eventually(async () => (await owner.context().status()).members.some(({ status }) => status === "alive"));
}

type Row = readonly [line: string, request: Partial<HttpRequest>, status: number];

async function assertStatuses(owner: Owner, rows: readonly Row[]): Promise<void> {
  for (const [line, request, status] of rows) {
    const answer = await atPage(owner, line, request);
    assertEquals(answer.status, status, `${line}: ${answer.text.slice(0, 200)}`);
  }
}

function s3Of(owner: Owner) {
  return s3Client(Number(new URL(owner.ring.server(1).web ?? "").port), { secretKey: owner.secret?.reveal() ?? "" });
}

/** Makes a link, and opens it. Returns a function that sends the requests of that guest. */
async function openLink(owner: Owner, query: string) {
  const { link } = JSON.parse((await atPage(owner, `POST /_ring/share?name=Oma&${query}`)).text);
  const port = Number(new URL((await owner.context().status()).page ?? "").port);
  const opened = await fetch(`http://${ip}:${port}/${link}`, { redirect: "manual" });
  await opened.body?.cancel();
  const Cookie = opened.headers.getSetCookie().map((cookie) => cookie.split(";")[0]).join("; ");
  return (target: string, request: Partial<HttpRequest> = {}) =>
    ask(port, { target, ...request, headers: { ...browser, Cookie } });
}

/** The kind and the message of the error with which a command ends. */
function failureOf(owner: Owner, line: string): Promise<string> {
  return owner.run(line).then(({ exitCode, output }) => `exit ${exitCode}: ${output}`, (error) => {
    const { kind, message } = describeFailure(error);
    return `${kind}: ${message}`;
  });
}

testAsOwner("programs get 503 for exactly the replies that would confirm a lacking file", async (owner) => {
  await leaveAlone(owner);
  const [own, level] = [{ headers: { Depth: "0" } }, { headers: { Depth: "1" } }];
  const unchanged = { "If-None-Match": `"${sha256}"` };
  await assertStatuses(owner, [
    ["PROPFIND /Pictures/trip/", level, 503],
    ["PROPFIND /Pictures/trip", level, 503],
    [`PROPFIND /${lacking}`, own, 503],
    [`HEAD /${lacking}`, {}, 503],
    [`GET /${lacking}`, {}, 503],
    [`GET /${lacking}`, { headers: unchanged }, 503],
    ["GET /Pictures/", { headers: restic }, 503],
    ["PROPFIND /", level, 207],
    ["PROPFIND /Pictures/", level, 207],
    ["PROPFIND /Pictures/trip/", own, 207],
    ["PROPFIND /Pictures/trip/c.jpg", own, 207],
    ["PROPFIND /Pictures/trip/lacking", own, 404],
    ["PROPFIND /Pictures/none/", level, 404],
    ["HEAD /Pictures/trip/c.jpg", {}, 200],
    ["GET /Pictures/trip/none.jpg", {}, 404],
    ["GET /Pictures/home/", { headers: restic }, 200],
    [`PUT /${lacking}`, { body: "new", headers: { "If-None-Match": "*" } }, 412],
    ["PUT /Pictures/trip/new.txt", { body: "new", headers: { "If-None-Match": "*" } }, 201],
  ]);
  for (
    const [call, status] of [
      ["/Pictures?list-type=2", 503],
      ["/Pictures?versions", 503],
      ["/Pictures?prefix=trip%2Flacking.jpg%2F&delimiter=%2F", 503],
      ["/Pictures?list-type=2&prefix=trip%2Flacking.jpg%2F", 503],
      ["/Pictures?prefix=trip%2Flacking%2F&delimiter=%2F", 200],
      ["/Pictures?prefix=trip%2Fc.jpg%2F&delimiter=%2F", 200],
      ["/Pictures?prefix=trip%2F&delimiter=%2F", 503],
      ["/Pictures?list-type=2&start-after=trip%2Fc.jpg&max-keys=1", 503],
      [{ method: "HEAD", target: `/${lacking}` }, 503],
      [{ target: `/${lacking}`, headers: { "if-modified-since": "Fri, 01 Jan 2100 00:00:00 GMT" } }, 503],
      [{ target: `/${lacking}?attributes`, headers: { "x-amz-object-attributes": "ETag" } }, 503],
      [{ method: "PUT", target: "/docs/copy.jpg", headers: { "x-amz-copy-source": lacking } }, 503],
      ["/", 200],
      ["/Pictures?list-type=2&delimiter=%2F", 200],
      ["/Pictures?list-type=2&delimiter=ip", 200],
      ["/Pictures?list-type=2&max-keys=3", 200],
      ["/Pictures?list-type=2&start-after=trip%2Fm", 200],
      ["/Pictures?prefix=trip%2Fc", 200],
      ["/docs?list-type=2", 200],
      [{ method: "HEAD", target: "/Pictures/trip" }, 404],
      [{ method: "PUT", target: "/docs/copy.jpg", headers: { "x-amz-copy-source": "Pictures/trip/c.jpg" } }, 200],
      [{ method: "DELETE", target: `/${lacking}` }, 204],
      ["/Pictures?list-type=2", 200],
    ] as const
  ) assertEquals((await s3Of(owner)(call)).status, status, JSON.stringify(call));
}, options);

testAtSmallServer("a missing file whose body is on the disk is stored, and then listed", async (owner) => {
  await fill(owner, { "other/twin.txt": "twin".padEnd(30_000) });
  await makeDue(owner, { "more/b.txt": "b", "docs/a.txt": "twin" });
  await eventually(async () => (await atPage(owner, "PROPFIND /docs/", { headers: { Depth: "1" } })).status === 207);
  await assertStatuses(owner, [["HEAD /docs/a.txt", {}, 200]]);
});

testAsOwner("a 503 that lasts until a server returns does not ask for a retry within a second", async (owner) => {
  await leaveAlone(owner);
  const answers = [
    await atPage(owner, `GET /${lacking}`),
    await atPage(owner, "PROPFIND /Pictures/trip/", { headers: { Depth: "1" } }),
    await s3Of(owner)("/Pictures?list-type=2"),
  ];
  const waits = answers.map((answer) => [answer.status, answer.header("retry-after")]);
  assertEquals(waits, [[503, "30"], [503, "30"], [503, undefined]]);
});

testAsOwner("a name with an open outcome closes its folder, and no other", async (owner) => {
  await fill(owner, { "docs/a/b.txt": "b", "docs/c.txt": "c" });
  const open = recordOf("docs/a/open.txt", "open");
  using _ = replaceMethod(OwnState.prototype, "stateOf", () => (name) => name === open.name ? "missing" : "here");
  using __ = replaceMethod(OwnState.prototype, "missingIn", () =>
    function* (prefix, after = "") {
      if (open.name.startsWith(prefix) && open.name > after) yield open;
    });
  const body = '<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>';
  await assertStatuses(owner, [
    ["PROPFIND /docs/a/", { headers: { Depth: "1" } }, 503],
    ["GET /docs/a/open.txt", {}, 503],
    ["LOCK /docs/a/open.txt", { body }, 503],
    ["COPY /docs/", { headers: { Destination: "/new/" } }, 503],
    ["DELETE /docs/", {}, 503],
    ["GET /_ring/zip?name=docs/", {}, 503],
    ["PROPFIND /docs/", { headers: { Depth: "1" } }, 207],
    ["GET /docs/a/none.txt", {}, 404],
  ]);
  const s3 = s3Client(Number(new URL(owner.ring.server().web ?? "").port), { secretKey: owner.secret?.reveal() ?? "" });
  assertEquals([(await s3("/docs?list-type=2")).status, (await s3("/docs?delimiter=%2F")).status], [503, 200]);
  for (const line of ["move docs/ new/", "delete docs/", "get docs/a/open.txt"]) {
    assertMatch(await failureOf(owner, line), /^unavailable: .*server (which|that) is off has/, line);
  }
  assertEquals(await owner.names(), ["docs/a/b.txt", "docs/c.txt"]);
});

testAsOwner("a folder with a lacking file is not moved, copied, zipped or published, but deleted", async (owner) => {
  await leaveAlone(owner);
  const headers = { ...browser, Destination: "/new/" };
  const moves = JSON.stringify(["c.jpg", "lacking.jpg"].map((to) => ({ from: `Pictures/trip/${to}`, to })));
  for (
    const [line, request] of [
      ["MOVE /Pictures/", { headers }],
      ["COPY /Pictures/", { headers }],
      [`MOVE /${lacking}`, { headers: { Destination: "/new.jpg" } }],
      [`COPY /${lacking}`, { headers: { Destination: "/new.jpg" } }],
      ["POST /_ring/move", { body: moves }],
      ["POST /_ring/move?copy", { body: moves }],
      ["POST /_ring/access?folder=Pictures/&acl=public", {}],
      ["GET /_ring/zip?name=Pictures/", {}],
      [`GET /_ring/zip?name=docs/&name=${lacking}`, {}],
    ] as const
  ) {
    const { status, text } = await atPage(owner, line, request);
    assertEquals([status, text.includes(lacking)], [503, true], line);
  }
  for (const line of ["move Pictures/ new/", `move ${lacking} new.jpg`, "public Pictures/", `get ${lacking}`]) {
    assertMatch(await failureOf(owner, line), /^unavailable: .*lacking\.jpg/, line);
  }
  assertMatch(await failureOf(owner, "move Pictures/ new/ --dry-run"), /lacking\.jpg"\. Start that server/);
  assertMatch(
    await failureOf(owner, "get Pictures/ -o ~/got"),
    /^exit 1: [^]*Cannot get ".*lacking\.jpg"[^]*1 file is missing/,
  );
  assertMatch(await failureOf(owner, "get Pictures/none.jpg"), /^notFound/);
  assertEquals(await owner.names(), Object.keys(files));

  await assertStatuses(owner, [
    ["GET /_ring/zip?name=Pictures/home/&name=Pictures/trip/c.jpg", {}, 200],
    [`GET /_ring/zip?partial&name=docs/&name=${lacking}`, {}, 200],
    ["COPY /Pictures/home/", { headers }, 201],
    ["POST /_ring/move", { body: JSON.stringify([{ from: "Pictures/trip/c.jpg", to: "new/c.jpg" }]) }, 204],
  ]);
  for (const line of ["move new/ old/", "public old/", "private Pictures/", "delete Pictures/"]) {
    assertMatch(await failureOf(owner, line), /^exit 0/, line);
  }
  assertEquals(await owner.names(), ["docs/d.txt", "old/b.jpg", "old/c.jpg"]);
}, options);

testWithoutSite("a folder with a large lacking file can be closed, but not opened", async (owner) => {
  await leaveAlone(owner, {}, { "Films/lacking.mp4": "film".padEnd(1_100_000) });
  assertMatch(await failureOf(owner, "private Films/"), /^exit 0/);
  assertMatch(await failureOf(owner, "public Films/"), /^unavailable: .*lacking\.mp4/);
}, options);

testAsOwner("an upload that is equal to a lacking file is stored", async (owner) => {
  const others = ["put", "sync", "guest"].map((way) => [`${way}/lacking.jpg`, pictureOf(way)]);
  await leaveAlone(owner, {}, Object.fromEntries(others));
  const headers = {
    "Tus-Resumable": "1.0.0",
    "Upload-Length": `${content.length}`,
    "Upload-Metadata": `filename ${btoa(lacking)}`,
    "Repr-Digest": `sha-256=:${Buffer.from(sha256, "hex").toString("base64")}:`,
    "Content-Type": "application/offset+octet-stream",
    "If-None-Match": "*",
  };
  // Only the second upload is equal to a stored file.
  await assertStatuses(owner, [["POST /_ring/tus", { headers, body: content }, 201]]);
  await assertStatuses(owner, [["POST /_ring/tus", { headers }, 200]]);
  await owner.run("put ~/all/put/ --to put/");
  await owner.run("sync ~/all/sync/ --to sync/");
  const guest = await openLink(owner, "folder=guest/&kind=album");
  assertEquals((await guest("/_ring/add/lacking.jpg", { method: "PUT", body: pictureOf("guest") })).status, 201);
  for (const name of [lacking, "put/lacking.jpg", "sync/lacking.jpg", "guest/lacking%20(2).jpg"]) {
    assertEquals((await atPage(owner, `GET /${name}`)).status, 200, name);
  }
  assertEquals((await owner.names()).filter((name) => name.includes("(2)")), ["guest/lacking (2).jpg"]);
}, options);

testAsOwner("with --append-only, a repeated upload of a lacking file is stored or refused", async (owner) => {
  const blob = `lacking/index/${hash("sha256", pictureOf("blob"), "hex")}`;
  await leaveAlone(owner, { isAppendOnly: true }, { [blob]: pictureOf("blob") });
  await assertStatuses(owner, [[`POST /${blob}`, { headers: restic, body: pictureOf("blob") }, 412]]);
  assertEquals((await s3Of(owner)({ method: "PUT", target: `/${lacking}`, body: content })).status, 200);
  assertEquals((await atPage(owner, `GET /${lacking}`)).text, content);
}, options);

testAsOwner("lists mark a lacking file, and an album opens without it", async (owner) => {
  await leaveAlone(owner);
  const marked = (entries: { name: string; isUnavailable?: true }[]) =>
    entries.filter(({ isUnavailable }) => isUnavailable).map(({ name }) => name);
  const read = async (path: string) => JSON.parse((await atPage(owner, `GET /_ring/${path}`)).text);
  assertEquals(marked((await read("folder.json?name=Pictures/trip/")).entries), ["lacking.jpg"]);
  assertEquals(marked((await read("files.json")).files), [lacking]);
  assertEquals(marked((await read("files.json?words=jpg")).files), [lacking]);
  assertEquals(marked(JSON.parse(JSON.stringify((await owner.run("list --json")).json.files))), [lacking]);
  assertMatch((await owner.run("list --long")).output, /c\.jpg\n.*lacking\.jpg {2}\(missing\)\n[^]*1 listed file/);
  assertEquals((await atPage(owner, "GET /_ring/taken.json?folder=Pictures/trip/")).status, 200);
  await owner.run("delete Pictures/trip/c.jpg");
  assertEquals(await read("taken.json?folder=Pictures/trip/&cover"), { photos: 1, films: 0, isMore: false, taken: {} });

  const guest = await openLink(owner, "folder=Pictures/home/&kind=read");
  assertNotMatch((await guest("/_ring/files.json")).text, /lacking/);
  assertEquals((await guest("/_ring/zip?name=")).status, 200);
}, options);

testAsOwner("the link of an album follows its rename at a server that lacks other files", async (owner) => {
  using _ = await joinWithout(owner);
  const guest = await openLink(owner, "folder=Pictures/home/&kind=read");
  const body = JSON.stringify([{ from: "Pictures/a.jpg", to: "docs/a.jpg" }]);
  await assertStatuses(owner, [
    ["MOVE /Pictures/home/", { headers: { Destination: "/Pictures/garden/" } }, 201],
    ["POST /_ring/move", { body }, 204],
  ]);
  assertEquals((await guest("/Pictures/garden/b.jpg")).status, 200);
  await owner.ring.server().stop();
  await eventually(async () => (await owner.context().status()).members.some(({ status }) => status === "alive"));
  await owner.run("move Pictures/garden/ Pictures/house/");
  assertEquals((await guest("/Pictures/house/b.jpg")).status, 200);
  assertNotMatch((await owner.run("list --deleted")).output, /jpg/);
}, options);

testWithoutSite("the pages of --listing mark a lacking file for browsers, and refuse programs", async (owner) => {
  await owner.set("private Pictures/trip/");
  await leaveAlone(owner, { listing: true });
  const [server, Authorization] = [owner.ring.server(1), `Bearer ${owner.secret?.reveal()}`];
  const statusOf = async (target: string) => (await visit(server, { target, headers: { Authorization } })).status;
  assertEquals([await statusOf("/Pictures/trip/"), await statusOf("/Pictures/")], [503, 200]);
  const { text } = await visit(server, { target: "/Pictures/trip/", headers: { ...browser, Authorization } });
  assert(text.includes("lacking.jpg</a> (missing)"));
  // The list of a visitor does not have the private file.
  assertEquals((await visit(server, { target: "/Pictures/", headers: restic })).status, 200);
}, options);
