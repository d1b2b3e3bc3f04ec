/** Shares: links that give people access to one folder, and folders to which people add files. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { createKey, decodeKey, encodeKey, keyFileOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { linkNoteOf } from "../../../lib/protocol/internal_files/link_note.ts";
import { markerLine } from "../../../lib/protocol/internal_files/marker.ts";
import { linesOfPrivacy } from "../../../lib/protocol/internal_files/privacy.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { emptySha256 } from "../../../lib/ring/file_record.ts";
import { stampLast } from "../../../lib/ring/stamp.ts";
import { testWithNet } from "../../support/permission.ts";
import { openSite } from "../open_site.ts";

const secretText = Secret.generate();
const owner = { "Authorization": `Bearer ${secretText}` };

const files = { "holiday/a.txt": "a photo", "inbox/a.txt": "from others", "other.txt": "private" };

/** A private ring, and the ways in which its owner and their guests use it. */
async function openShared(options: { fileBytesMax?: number } = {}) {
  const site = await openSite({ secret: new Secret(secretText), isPrivate: true, ...options }, files);
  const act = (target: string) => site.ask({ method: "POST", target: `/_ring/${target}`, headers: owner });
  /** Makes a share, opens its link, and returns the cookie of that browser and its new address. */
  const share = async (query: string) => {
    const { link, name } = JSON.parse((await act(`share?${query}`)).text);
    const answer = await site.ask({ target: `/${link}` });
    assertEquals(answer.status, 200);
    const [cookie = ""] = `${answer.header("set-cookie")}`.split(";");
    return { name, guest: { cookie } };
  };
  return { site, act, share };
}

testWithNet("a link shows one folder, and nothing else, until the share ends", async () => {
  const { site, act, share } = await openShared();
  await using _ = site;
  const { name, guest } = await share("folder=holiday/&kind=read&name=Anna%20M%C3%BCller");
  assertEquals(name, "Anna-Muller");
  const statusOf = async (target: string) => (await site.ask({ target, headers: guest })).status;
  assertEquals(await statusOf("/holiday/a.txt"), 200);
  assertEquals(await statusOf("/inbox/a.txt"), 403);
  assertEquals(await statusOf("/other.txt"), 403);
  const list = await site.ask({ target: "/_ring/files.json", headers: guest });
  assertEquals(JSON.parse(list.text).files.map(({ name }: { name: string }) => name), ["holiday/a.txt"]);
  for (const path of ["share?folder=holiday/&kind=read", "unshare?name=x", "access?folder=a/"]) {
    const answer = await site.ask({ method: "POST", target: `/_ring/${path}`, headers: guest });
    assertEquals(answer.status, 403);
  }
  await act(`unshare?name=${name}`);
  assertEquals(await statusOf("/holiday/a.txt"), 401);
});

testWithNet(
  "in a ring with a site folder, the page shows what is public, also after marks of an older server",
  async () => {
    await using site = await openSite({ secret: new Secret(secretText) }, { "www/a.txt": "", "b/c.txt": "" });
    const marker = markerLine("www/in/", "private");
    const lines = [...linesOfPrivacy({ isPrivate: true, site: "www/" }), marker, { ...marker, name: "www/marked.txt" }];
    for (const { name: item, more = "" } of lines) {
      const empty = { sha256: emptySha256, size: 0, contentType: "", body: new Uint8Array(0) };
      await site.backend.request({ type: "PUT", item, more, ...empty });
    }
    const json = async (path: string) =>
      JSON.parse((await site.ask({ target: `/_ring/${path}`, headers: owner })).text);
    const publicIn = async (folder: string) => {
      const entries: { name: string; isPrivate?: true }[] = (await json(`folder.json?name=${folder}`)).entries;
      return entries.filter(({ isPrivate }) => !isPrivate).map(({ name }) => name);
    };
    assertEquals(await publicIn(""), ["www/"]);
    assertEquals(await publicIn("www/"), ["a.txt"]);
  },
);

testWithNet("a link to look and add shows and takes files, and changes none", async () => {
  const { site, share } = await openShared();
  await using _ = site;
  const { guest: headers } = await share("folder=holiday/&kind=album");
  const statusOf = async (method: string, target: string) =>
    (await site.ask({ method, target, headers, ...(method === "PUT" && { body: "new" }) })).status;
  assertEquals(await statusOf("PUT", "/_ring/add/a.txt"), 201);
  assertEquals((await site.ask({ target: "/holiday/a.txt", headers })).text, "a photo");
  assertEquals((await site.ask({ target: "/holiday/a%20(2).txt", headers })).text, "new");
  for (const method of ["PUT", "DELETE", "MKCOL", "LOCK"]) {
    assertEquals([method, await statusOf(method, "/holiday/a.txt")], [method, 403]);
  }
  assertEquals(await statusOf("GET", "/_ring/versions.json?name=holiday/a.txt"), 403);
  assertEquals(await statusOf("GET", "/other.txt"), 403);
});

testWithNet("two links in one browser both work", async () => {
  const { site, act } = await openShared();
  await using _ = site;
  const jar = new Map<string, string>();
  const ask = async (target: string, method = "GET") => {
    const answer = await site.ask({
      method,
      target,
      headers: { cookie: [...jar.values()].join("; ") },
      ...(method === "PUT" && { body: "new" }),
    });
    const [cookie = ""] = answer.header("set-cookie")?.split(";") ?? [];
    if (cookie !== "") jar.set(cookie.split("=")[0] ?? "", cookie);
    return answer;
  };
  const open = async (action: string) => await ask(`/${JSON.parse((await act(action)).text).link}`);
  await open("share?folder=holiday/&kind=read&name=Oma");
  await open("share?folder=inbox/&kind=write&name=Opa");
  const statuses = async () => [
    (await ask("/holiday/a.txt")).status,
    (await ask("/inbox/b.txt", "PUT")).status < 300,
    (await ask("/_ring/status.json?link=Oma")).status,
  ];
  assertEquals(await statuses(), [200, true, 200]);
  for (const name of ["Oma", "Opa"]) {
    assertEquals(JSON.parse((await ask(`/_ring/status.json?link=${name}`)).text).user, name);
  }
  assertEquals((await ask("/holiday/a.txt", "PUT")).status, 403);
  assertEquals((await ask("/other.txt")).status, 403);
  await act("unshare?name=Oma");
  assertEquals(await statuses(), [403, true, 401]);
});

testWithNet("a link keeps its letters, is shown again, and is extended after its time", async () => {
  const { site, act } = await openShared();
  await using _ = site;
  const json = async (action: string) => JSON.parse((await act(action)).text);
  const listed = async () => JSON.parse((await site.ask({ target: "/_ring/shares.json", headers: owner })).text);
  const made = await json("share?folder=holiday/&kind=read&name=Oma%20K%C3%A4the%0A");
  assertEquals((await json("link?name=Oma-Kathe")).link, made.link);
  assertEquals((await listed()).shares[0].label, "Oma Käthe");

  const rights = { name: "Opa", read: ["holiday/"], write: [], isLink: true } as const;
  site.backend.put(keyFileOf("Opa"), createKey({ ...rights, until: Date.now() - 1000 }).body);
  const open = async () => (await site.ask(`/${(await json("link?name=Opa")).link}`)).status;
  assertEquals([await open(), (await listed()).expired[0].name], [401, "Opa"]);
  const { until } = await json("extend?name=Opa&days=30");
  assertEquals([await open(), (await listed()).shares[1].until], [200, until]);
  assertEquals((await json("extend?name=Opa&days=1")).until, until);

  site.backend.put(keyFileOf("Opa"), createKey({ ...rights, until: 1 }).body);
  assertEquals(await open(), 401, "a later link of this name is not extended");
  site.backend.put(keyFileOf("deploy"), createKey({ name: "deploy", read: [], write: [""] }).body);
  for (const action of ["link?name=deploy", "extend?name=deploy", "link?name=nobody"]) {
    assertEquals((await act(action)).status, 404);
  }
  assertEquals((await act("extend?name=Opa&days=0")).status, 400);
});

testWithNet("a server that catches up refuses a link whose end it has missed", async () => {
  const { site, share } = await openShared();
  await using _ = site;
  const { guest } = await share("folder=holiday/&kind=read&name=Oma");
  const { backend } = site;
  backend.isCurrent = false;
  const ask = () => site.ask({ target: "/_ring/status.json", headers: guest });
  assertEquals((await ask()).status, 200);
  const request = backend.request.bind(backend);
  const note = { type: "GET", item: linkNoteOf("Oma"), status: 200, stamp: stampLast } as const;
  const record = { name: note.item, stamp: note.stamp, sha256: "", size: 0, contentType: "" };
  backend.request = (ask) => ask.item === note.item ? Promise.resolve({ answer: note, record }) : request(ask);
  backend.listVersion++;
  assertEquals((await ask()).status, 503);
});

testWithNet("a link to a file shows that file, and nothing beside it", async () => {
  const { site, act, share } = await openShared();
  await using _ = site;
  for (const name of ["holiday/a.txt.old", "holiday/b.txt", "holiday/index.html"]) {
    await site.ask({ method: "PUT", target: `/${name}`, body: "hidden", headers: owner });
  }
  const { guest } = await share("file=holiday/a.txt&kind=read");
  const ask = (target: string, method = "GET") => site.ask({ method, target, headers: { ...guest, "Depth": "1" } });
  assertEquals((await ask("/holiday/a.txt")).text, "a photo");
  for (const target of ["/holiday/a.txt.old", "/holiday/b.txt", "/holiday/", "/other.txt"]) {
    assertEquals([target, (await ask(target)).status], [target, 403]);
  }
  assertEquals((await ask("/holiday/a.txt", "DELETE")).status, 403);
  assertEquals((await ask("/_ring/versions.json?name=holiday/a.txt")).status, 403);
  const lists = await Promise.all([
    ...[
      "/_ring/files.json",
      "/_ring/files.json?search=t",
      "/_ring/files.json?words=t",
      "/_ring/folder.json?name=holiday/",
    ].map((target) => ask(target)),
    ask("/holiday/", "PROPFIND"),
  ]);
  for (const { text } of lists) {
    assertStringIncludes(text, "a.txt");
    assertEquals(/\.old|b\.txt|index\.html|other/.exec(text), null);
  }
  const refused = ["a.txt&kind=write", "holiday/&kind=read", "_ring/keys/_ring/guest&kind=read"];
  for (const query of refused) assertEquals((await act(`share?file=${query}`)).status, 400);
});

testWithNet("additions end when the folder has its size, and go on when there is room", async () => {
  const { site, act, share } = await openShared();
  await using _ = site;
  // The folder has 11 bytes.
  const { guest } = await share("folder=inbox/&kind=add&bytes=21");
  const add = async (name: string) =>
    (await site.ask({ method: "PUT", target: `/_ring/add/${name}`, body: "12345", headers: guest })).status;
  assertEquals((await Promise.all(["1", "2", "3"].map(add))).sort(), [201, 201, 507]);
  await site.ask({ method: "DELETE", target: "/inbox/a.txt", headers: owner });
  assertEquals(await add("4"), 201);
  for (const query of ["kind=read&bytes=5", "kind=add&bytes=0", "kind=add&bytes=much"]) {
    assertEquals((await act(`share?folder=inbox/&${query}`)).status, 400);
  }
});

testWithNet("people who are asked for files only add them, and replace nothing", async () => {
  const { site, share } = await openShared();
  await using _ = site;
  const { guest } = await share("folder=inbox/&kind=add");
  const add = (name: string, headers: Readonly<Record<string, string>> = {}) =>
    site.ask({ method: "PUT", target: `/_ring/add/${name}`, body: "new", headers: { ...guest, ...headers } });
  assertEquals((await add("a.txt")).status, 201);
  assertEquals((await add("b.html", { "Content-Type": "text/html" })).status, 201);
  for (const name of ["_DSC0042.JPG", "Speech.docx", "_headers", "404.html"]) {
    assertEquals((await add(name)).status, 201);
  }
  assertEquals((await add(".envrc")).status, 400);
  assertEquals((await add("sub/a.txt")).status, 400);
  const text = async (name: string) =>
    (await site.ask({ target: `/inbox/${encodeURIComponent(name)}`, headers: owner })).text;
  assertEquals(await text("a.txt"), "from others");
  assertEquals(await text("a (2).txt"), "new");
  for (const name of ["_DSC0042.JPG", "Speech.docx", "_headers (2)", "404 (2).html"]) {
    assertEquals([name, await text(name)], [name, "new"]);
  }
  // Older servers send the type in the record.
  assertEquals(site.backend.look("inbox/b.html")?.contentType, "text/plain; charset=utf-8");
  assertEquals((await site.ask({ target: "/inbox/a.txt", headers: guest })).status, 403);
  const list = await site.ask({ target: "/_ring/files.json", headers: guest });
  assertEquals(JSON.parse(list.text).files, []);
  const put = await site.ask({ method: "PUT", target: "/inbox/c", body: "c", headers: guest });
  assertEquals(put.status, 403);
  const other = await site.ask({ method: "PUT", target: "/_ring/add/c", body: "c", headers: owner });
  assertStringIncludes(other.text, "only through a share link that asks for files");
});

testWithNet("a receipt takes back the guest's own upload, and no other file or version", async () => {
  for (const kind of ["album", "add"]) {
    const { site, act, share } = await openShared();
    await using _ = site;
    const [anna, ben] = [await share(`folder=inbox/&kind=${kind}`), await share(`folder=inbox/&kind=${kind}`)];
    const add = async (name: string, body: string) =>
      (await site.ask({ method: "PUT", target: `/_ring/add/${name}`, body, headers: anna.guest })).header(
        "ring-receipt",
      );
    const takeBack = async (name: string, receipt: unknown, { guest } = anna) => {
      const headers = { ...guest, "Ring-Receipt": `${receipt}` };
      return (await site.ask({ method: "DELETE", target: `/_ring/add/${name}`, headers })).status;
    };
    const statusOf = async (name: string) => (await site.ask({ target: `/inbox/${name}`, headers: owner })).status;
    const [numbered, edited, late] = [await add("a.txt", "mine"), await add("b.txt", "b"), await add("c.txt", "c")];
    assertEquals(await add("b.txt", "b"), undefined);
    assertEquals([await takeBack("a.txt", edited), await takeBack("a.txt", numbered, ben)], [404, 404]);
    assertEquals([await takeBack("a.txt", numbered), await takeBack("a.txt", numbered)], [204, 404]);
    assertEquals([await statusOf("a.txt"), await statusOf("a%20(2).txt")], [200, 404]);
    await site.ask({ method: "PUT", target: "/inbox/b.txt", body: "the owner's", headers: owner });
    assertEquals(await takeBack("b.txt", edited), 404);
    await act(`unshare?name=${anna.name}`);
    assertEquals([await takeBack("c.txt", late), await statusOf("b.txt"), await statusOf("c.txt")], [401, 200, 200]);
  }
});

testWithNet("one file may fill the room of a link, unless --max-file is given", async () => {
  for (const [options, expected] of [[{}, [201, 413]], [{ fileBytesMax: 2e9 }, [413, 413]]] as const) {
    const { site, share } = await openShared(options);
    await using _ = site;
    const { guest } = await share("folder=inbox/&kind=album&bytes=10000000000");
    const begin = async (size: number) => {
      const tus = {
        "Tus-Resumable": "1.0.0",
        "Upload-Length": `${size}`,
        "Upload-Metadata": `filename ${btoa("a.mov")}`,
      };
      return (await site.ask({ method: "POST", target: "/_ring/tus/", headers: { ...guest, ...tus } })).status;
    };
    assertEquals([await begin(5e9), await begin(11e9)], [...expected]);
  }
});

testWithNet("the owner can log in on a phone with a link from the page; guests cannot make one", async () => {
  const { site, act, share } = await openShared();
  await using _ = site;
  const { link } = JSON.parse((await act("pass")).text);
  const answer = await site.ask({ target: `/${link}` });
  assertMatch(`${answer.header("set-cookie")}`, /^ring_session\w+=/);
  const { guest } = await share("folder=holiday/&kind=write");
  const refused = await site.ask({ method: "POST", target: "/_ring/pass", headers: guest });
  assertEquals(refused.status, 403);
});

testWithNet("the owner makes a folder public and private, and the list says so", async () => {
  const { site, act } = await openShared();
  await using _ = site;
  site.backend.privacy.isRequested = false;
  assertEquals((await act("access?folder=holiday/&acl=private")).status, 200);
  const { text } = await site.ask({ target: "/_ring/folder.json", headers: owner });
  const found = JSON.parse(text).entries.filter(({ isPrivate }: { isPrivate?: true }) => isPrivate);
  assertEquals(found.map(({ name }: { name: string }) => name), ["holiday/"]);
  assertEquals((await act("access?acl=private")).status, 400);
});

testWithNet("a folder in a private one stays as it is when somebody makes it public", async () => {
  const site = await openSite({ secret: new Secret(secretText) }, files);
  await using _ = site;
  const setAccess = (folder: string, acl: string) =>
    site.ask({ method: "POST", headers: owner, target: `/_ring/access?folder=${folder}&acl=${acl}` });
  for (const folder of ["holiday/", "holiday/beach/"]) {
    assertEquals((await setAccess(folder, "private")).status, 200);
  }
  const refused = await setAccess("holiday/beach/", "public");
  assertEquals(refused.status, 409);
  assertStringIncludes(refused.text, "it is in holiday/, which is private");
  assertEquals((await setAccess("holiday/", "public")).status, 200);
  const folder = await site.ask({ target: "/_ring/folder.json?name=holiday/beach/", headers: owner });
  assertEquals(JSON.parse(folder.text).isPrivate, true);
});

Deno.test("servers that do not know additions and ends refuse such keys", () => {
  const key = { read: [], write: [], nonce: "0".repeat(32) };
  assertEquals(JSON.parse(encodeKey(key)).version, 1);
  const limited = { ...key, add: ["inbox/"], until: 1_800_000_000_000 };
  assertEquals(JSON.parse(encodeKey(limited)).version, 2);
  assertEquals<unknown>(decodeKey("ada", encodeKey(limited)), { name: "ada", ...limited });
  for (const later of [{ ...limited, bytes: 5 }, { ...key, files: ["a.txt"] }]) {
    assertEquals(JSON.parse(encodeKey(later)).version, 3);
    assertEquals<unknown>(decodeKey("ada", encodeKey(later)), { name: "ada", ...later });
  }
});

Deno.test("servers that would give more refuse a link that looks and adds, or writes with a limit", () => {
  const key = { read: [], write: [], nonce: "0".repeat(32), isLink: true, label: "Käthe" } as const;
  for (const rights of [{ read: ["a/"], add: ["a/"] }, { write: ["a/"], bytes: 5 }]) {
    const text = encodeKey({ ...key, ...rights });
    assertEquals(JSON.parse(text).version, 4);
    assertEquals<unknown>(decodeKey("ada", text), { name: "ada", ...key, ...rights });
  }
});

Deno.test("a link is told from a key for a deploy, also if an older release has made it", () => {
  const key = { read: [], write: ["trip/"], nonce: "0".repeat(32) };
  const overHttp = { more: '{"by":"10.0.0.7","what":"browser"}' };
  const cases = [
    [encodeKey({ ...key, isLink: true }), {}, true],
    [encodeKey(key), overHttp, undefined],
    [JSON.stringify({ version: 1, ...key }), overHttp, true],
    [JSON.stringify({ version: 1, ...key }), { more: '{"by":"10.0.0.7"}' }, undefined],
    [JSON.stringify({ version: 2, ...key, until: 1 }), {}, true],
  ] as const;
  for (const [text, record, isLink] of cases) {
    assertEquals(decodeKey("ada", text, record)?.isLink, isLink, text);
  }
});

testWithNet("a share without a folder or a file is refused", async () => {
  const { site } = await openShared();
  await using _ = site;
  const statusOf = async (query: string) =>
    (await site.ask({ method: "POST", target: `/_ring/share?kind=read&${query}`, headers: owner })).status;
  assertEquals([await statusOf("foldr=holiday/"), await statusOf("folder=")], [400, 200]);
});
