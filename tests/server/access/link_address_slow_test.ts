/** The address of a link, and of one of its photos: what it opens, and who learns it. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { request } from "node:https";
import { json } from "node:stream/consumers";
import { createKey, keyFileOf, passwordOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { testWithNet } from "../../support/permission.ts";
import { Home } from "./link_home.ts";
import { ip, Ring } from "../ring.ts";

const browser = { "accept": "text/html", "user-agent": "Mozilla/5.0 Gecko" };

/** Makes a link. Returns its address, and a function that sends a request as its page does without cookies. */
async function share(home: Home, query: string) {
  const { link } = await home.json(`POST _ring/share?name=Oma&private&${query}`);
  return { link, send: senderFor(home, link) };
}

function senderFor(home: Home, link: string) {
  return (request: string) =>
    home.send(
      request.replace(/^\S+ \S+/, (start) => `${start}${start.includes("?") ? "&" : "?"}${link.split("?")[1]}&visit=1`),
    );
}

function cookiesOf({ headers }: { headers: Headers }): string[] {
  return headers.getSetCookie().map((cookie) => cookie.split(";")[0] ?? "");
}

testWithNet("a link is short, and its address opens the album without cookies until it ends", async () => {
  await using home = await Home.start(["Trip/1.jpg", "tax"]);
  await home.do("POST _ring/access?folder=/&acl=private");
  const { link, send } = await share(home, "folder=Trip/&kind=read");
  assertMatch(link, /^_ring\/\?ticket=Oma\.[\w-]{22}$/);
  const page = await home.send(`GET ${link}`, browser);
  assertEquals([page.status, page.headers.get("referrer-policy")], [200, "no-referrer"]);
  const file = await send("GET Trip/1.jpg");
  assertEquals([file.text, file.headers.get("referrer-policy")], ["Trip/1.jpg", "no-referrer"]);
  assertStringIncludes(`${file.headers.get("cache-control")}`, "private");
  assertEquals([(await send("GET tax")).status, (await send("PUT Trip/2")).status], [403, 403]);
  await home.do("POST _ring/unshare?name=Oma");
  assertEquals((await send("GET Trip/1.jpg")).status, 401);
});

testWithNet("an address that opens nothing gets one sentence, and nothing about servers", async () => {
  await using home = await Home.start(["Trip/1.jpg"]);
  const { link } = await share(home, "folder=Trip/&kind=read");
  const wrong = [link.slice(0, -3), link.replace("Oma", "Opa"), "_ring/?ticket=Om", "_ring/?link=Oma"];
  for (const path of [...wrong, link.replace(".", ".MS5qcGc.")]) {
    const { status, text, headers } = await home.send(`GET ${path}`, browser);
    assertEquals([path, status, headers.get("referrer-policy")], [path, 401, "no-referrer"]);
    assertStringIncludes(text, path === wrong[0] || path === wrong[2] ? "is incomplete or mistyped" : "has expired");
    assertStringIncludes(text, "Ask the person who has sent it");
    assertEquals(text.match(/server|secret|Trip/), null);
  }
});

testWithNet("a link of an older release leads to the short address, also after its folder has moved", async () => {
  await using home = await Home.start(["Trip/1.jpg"]);
  await home.do("POST _ring/access?folder=Trip/&acl=private");
  const { key, body } = createKey({ name: "Oma", read: ["Trip/"], write: [], isLink: true });
  await home.ask((client) => client.put(keyFileOf("Oma"), { size: body.length, body }));
  const parts = ["9999999999", "f".repeat(32)];
  const proof = new Secret(passwordOf(home.secret, key)).prove("ring pass", parts);
  await home.do("MOVE Trip/ Rome/");
  const answer = await home.send(`GET _ring/login?ticket=Oma:${parts.join(".")}.${proof}&folder=Trip%2F`);
  const { link } = await home.json("POST _ring/link?name=Oma");
  assertEquals(answer.headers.get("refresh"), `0; url=../${link}`);
  assertStringIncludes(answer.text, "<title>Rome</title>");
  assertEquals(await home.placeOf({ cookie: cookiesOf(answer).join("; ") }), "Rome/");
});

testWithNet("the owner who opens a link stays logged in, and the page of the link shows what guests see", async () => {
  await using home = await Home.start(["Trip/1.jpg", "tax"]);
  const { link } = await share(home, "folder=Trip/&kind=read");
  const login = cookiesOf(await home.send(`GET ${(await home.json("POST _ring/pass")).link}`, browser));
  const opened = await home.send(`GET ${link}`, { ...browser, cookie: login.join("; ") });
  const cookie = [...login, ...cookiesOf(opened)].join("; ");
  const statuses = ["GET _ring/shares.json", "GET _ring/shares.json?link=Oma", "PUT tax?link=Oma", "PUT tax"];
  for (const [index, request] of statuses.entries()) {
    assertEquals([request, (await home.send(request, { cookie })).status === 403], [
      request,
      index === 1 || index === 2,
    ]);
  }
  assertEquals((await home.json("GET _ring/logins.json")).logins.length, 1);
});

testWithNet("after the end of its login, the owner's page is no guest, and every page offers a login", async () => {
  await using home = await Home.start(["Trip/1.jpg"]);
  await home.do("POST _ring/access?folder=/&acl=private");
  const guest = await home.share("folder=Trip/&kind=write");
  const { link: code } = await home.json("POST _ring/pass");
  const cookie = [...cookiesOf(await home.send(`GET ${code}`, browser)), guest.cookie].join("; ");
  const open = (path: string) => home.send(`GET ${path}`, { ...browser, cookie });
  assertStringIncludes((await open("_ring/")).text, '<meta name="ring-login">');
  const [mark] = cookiesOf(await open("_ring/"));
  assertEquals((await home.send("PUT tax?as=login", { cookie })).status, 201);

  await home.do(`POST _ring/end-login?id=${(await home.json("GET _ring/logins.json")).logins[0].id}`);
  for (const request of ["GET _ring/status.json", "GET Trip/1.jpg", "PUT Trip/2.jpg", "POST _ring/tus/"]) {
    assertEquals([request, (await home.send(`${request}?as=login`, { cookie })).status], [request, 401]);
  }
  assertEquals((await open("_ring/?as=login")).headers.get("location"), "login");
  for (const path of ["_ring/login", code]) assertStringIncludes((await open(path)).text, 'type="password"');
  // The bookmarks of guests.
  assertEquals((await open("Trip/1.jpg")).text, "Trip/1.jpg");
  const album = /<title>Trip<.*href="\.\/login">Log in/s;
  assertMatch((await home.send("GET _ring/", { ...browser, ...guest })).text, album);
  assertEquals((await open("_ring/")).headers.get("location"), "login");
  // The browser has dropped the expired session.
  const later = { ...browser, cookie: `${mark}; ${guest.cookie}` };
  assertEquals((await home.send("GET _ring/", later)).headers.get("location"), "login");
  for (const path of ["_ring/?link=Oma", (await home.json("POST _ring/link?name=Oma")).link]) {
    assertMatch((await home.send(`GET ${path}`, later)).text, album);
  }

  await home.do("POST _ring/unshare?name=Oma");
  assertEquals((await home.send("GET _ring/", later)).headers.get("location"), "login");
  assertEquals((await open("_ring/?as=login")).headers.get("location"), "login");
});

testWithNet("the address of one photo reads only that photo, follows its link, and ends with either", async () => {
  await using home = await Home.start(["Trip/1.jpg", "Trip/2.jpg", "Trip/_headers", "tax"]);
  const album = await share(home, "folder=Trip/&kind=write");
  const addressOf = async (name: string) =>
    JSON.parse((await album.send(`POST _ring/photo-link?file=${name}`)).text).link;
  for (const name of ["tax", "Trip/none.jpg", "Trip/_headers", "Trip/", "Trip/../tax", ""]) {
    assertEquals([name, await addressOf(name)], [name, undefined]);
  }
  const [link, second] = [await addressOf("Trip/1.jpg"), senderFor(home, await addressOf("Trip/2.jpg"))];
  const send = senderFor(home, link);
  const page = await home.send(`GET ${link}`, browser);
  assertEquals([page.status, cookiesOf(page), page.text.includes(album.link.split(".")[1])], [200, [], false]);
  assertEquals((await send("GET Trip/1.jpg")).text, "Trip/1.jpg");
  const refused = ["GET Trip/2.jpg", "PUT Trip/1.jpg", "DELETE Trip/1.jpg", "PUT Trip/3.jpg", "PUT _ring/add/3.jpg"];
  for (
    const request of [...refused, "POST _ring/photo-link?file=Trip/2.jpg", "GET _ring/versions.json?name=Trip/1.jpg"]
  ) {
    assert((await send(request)).status >= 400, request);
  }
  for (const path of ["files.json", "folder.json?name=Trip/", "zip?name=Trip/", "taken.json?name=Trip/"]) {
    assertEquals([path, (await send(`GET _ring/${path}`)).text.includes("2.jpg")], [path, false]);
  }
  const { ticket } = JSON.parse((await send("GET _ring/status.json")).text);
  assertEquals((await home.send(`GET _ring/login?ticket=${ticket}`)).status, 401);
  await home.do("MOVE Trip/ Rome/");
  assertEquals((await send("GET Rome/1.jpg")).status, 200);
  await home.do("PUT Rome/1.jpg", { body: "another photo" });
  assertEquals([(await send("GET Rome/1.jpg")).status, (await second("GET Rome/2.jpg")).status], [401, 200]);
  await home.do("POST _ring/unshare?name=Oma");
  assertEquals((await second("GET Rome/2.jpg")).status, 401);
});

testWithNet("a messenger gets the name of the album as text, and its cover only on request", async () => {
  await using home = await Home.start(["%3Cb%3E%24%26/a.txt", "%3Cb%3E%24%26/b.jpg"]);
  const previewOf = async (query: string) => {
    const { link } = await share(home, `folder=%3Cb%3E%24%26/&from=Anna&${query}`);
    const { text } = await home.send(`GET ${link}`, { "user-agent": "WhatsApp/2" });
    return Object.fromEntries(text.matchAll(/"og:(\w+)" content="(.*?)"/g).map(([, name, value]) => [name, value]));
  };
  const plain = { title: "&#60;b&#62;$&#38;", description: "From Anna" };
  assertEquals([await previewOf("kind=read"), await previewOf("kind=add&cover")], [plain, plain]);
  const cover = new URL((await previewOf("kind=read&cover")).image.replaceAll("&#38;", "&"));
  assertEquals(cover.searchParams.get("name"), "<b>$&/b.jpg");
  cover.searchParams.set("name", "<b>$&/a.txt");
  assertEquals((await home.send(`GET _ring/picture${cover.search}`)).status, 403);
});

testWithNet(
  "the whole address of a link has --page-url, or else the address at which the page was opened",
  async () => {
    for (const web of [{ pageUrl: "https://photos.example/ring/" }, {}]) {
      await using home = await Home.start(["Trip/1.jpg"], 1, web);
      const { link, url } = await home.json("POST _ring/share?name=Oma&folder=Trip/&kind=read&page=http://nas/");
      assertMatch(link, /^_ring\//);
      assertEquals(url, (web.pageUrl ?? "http://nas/") + link);
      assertEquals((await home.json("POST _ring/link?name=Oma")).url, (web.pageUrl ?? home.ring.server().web) + link);
    }
  },
);

testWithNet("with --domain, the whole address of a link has that name, wherever the page was opened", async () => {
  const secret = new Secret(Secret.generate());
  const web = { ip, port: 0, plainPort: 0, domains: [{ name: "photos.example", folder: "" }] };
  await using ring = await Ring.start({ size: 1, server: { secret, web } });
  const { port } = new URL(ring.server().web ?? "");
  const { link, url } = await new Promise<unknown>((resolve, reject) =>
    request(`https://${ip}:${port}/_ring/share?name=Oma&folder=Trip/&kind=add&page=http://nas/`, {
      method: "POST",
      headers: { authorization: `Bearer ${secret.reveal()}` },
      agent: false,
      // Without an authority, the server's certificate stays self-signed.
      rejectUnauthorized: false,
    }, (answer) => resolve(json(answer))).on("error", reject).end()
  ) as { link: string; url: string };
  assertMatch(link, /^_ring\//);
  assertEquals(url.replace(/:\d+/, ""), `https://photos.example/${link}`);
});

testWithNet("the first paint and covers tell a guest nothing beyond the link", async () => {
  await using home = await Home.start(["Trip/1.jpg", "Trip/1.nef", "Trip/2.mp4", "Trip/.3.jpg", "Other/secret.jpg"]);
  await home.do("POST _ring/access?folder=Other/&acl=private");
  const seen = [];
  for (const query of ["folder=Trip/&kind=read", "folder=Trip/&kind=add", "file=Trip/1.jpg&kind=read"]) {
    const { link, send } = await share(home, query);
    const tiles = /id="opening".*?<table/.exec((await home.send(`GET ${link}`, browser)).text)?.[0].match(/<i>/g);
    const { photos = 0, films = 0, photo } = JSON.parse((await send("GET _ring/taken.json?cover&folder=")).text);
    seen.push([tiles?.length, photos, films, photo?.name]);
  }
  assertEquals(seen, [[2, 1, 1, "Trip/1.jpg"], [undefined, 0, 0, undefined], [undefined, 1, 0, "Trip/1.jpg"]]);
  assertEquals((await home.send("GET _ring/taken.json?cover&folder=Other/")).text.includes("secret"), false);
});
