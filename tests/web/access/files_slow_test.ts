/** Access to files over HTTP and WebDAV, and with restic. `access_table.ts` explains the tables. */
import { assertEquals } from "@std/assert";
import { davAllow } from "../../../lib/features/webdav/dav.ts";
import { checkTable, everybody, readers, type Row } from "./access_table.ts";

const pack = "0".repeat(64);
const restic = { headers: { "accept": "application/vnd.x.restic.rest.v2" } };
const json = { headers: { "accept": "application/json" } };
const html = { headers: { "accept": "text/html" } };
const range = { headers: { "range": "bytes=1-3" } };
const depth = (depth: string) => ({ headers: { depth } });
const to = (destination: string) => ({ headers: { destination } });
const text = { body: "new" };
const lock = {
  body: '<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope>' + "<locktype><write/></locktype></lockinfo>",
};
const property = { body: '<propertyupdate xmlns="DAV:"><set><prop><x xmlns="y">z</x></prop></set></propertyupdate>' };

Deno.test("files are sent to those who may read them", async () => {
  const existing = Object.entries(readers).slice(0, 7);
  await checkTable(
    existing.flatMap((
      [name, who],
    ): Row[] => [[who, 200, `GET /${name}`], [who, 200, `HEAD /${name}`], [who, 206, `GET /${name}`, range]]),
  );
  await checkTable([
    [everybody, 404, "GET /open/none.txt"],
    ["-- bps- ---- AWR-S- - -", 404, "GET /team/none.txt"],
    ["-- bps- ---- A----- v -", 404, "GET /members/none.txt"],
    ["-- bps- ---- A----- - -", 200, "GET /_headers"],
    // Deleted files. Open pages may still load their scripts.
    [everybody, 200, "GET /open/banner.3f9a2c1b.js"],
    ["-- bps- ---- AWR-S- - -", 200, "GET /team/widget.3f9a2c1b.js"],
    ["-- bps- ---- A----- v -", "[gadget]", "GET /club/gadget.3f9a2c1b.js"],
    [everybody, 404, "GET /open/leaflet.txt"],
    ["-- bps- ---- AWR-S- - -", 404, "GET /team/blunder.txt"],
  ]);
});

Deno.test("a file is protected at all addresses that lead to it", async () => {
  const files = {
    "_redirects": [
      "/open/forced /team/ 200!",
      "/open/instead /team/ 200",
      "/open/none /team/404.html 404",
      "/open/renamed /open/hello.txt 301",
    ].join("\n"),
    "team/index.html": "[budget]",
    "team/404.html": "[budget]",
  };
  const team = "-- bps- ---- AWR-S- - -";
  await checkTable([
    [team, "[budget]", "GET /team/"],
    [team, "[budget]", "GET /team/index.html"],
    [team, "[budget]", "GET /team/budget"],
    [team, "[budget]", "GET /open/forced"],
    [team, "[budget]", "GET /open/instead"],
    [team, "[budget]", "GET /open/none"],
    [everybody, 301, "GET /open/renamed"],
  ], { files });
  const at = { headers: { host: "team.example" } };
  await checkTable([
    [team, "[budget]", "GET /", at],
    [team, "[budget]", "GET /budget", at],
    [team, "[budget]", "GET /none.png", at],
    [team, "[budget]", "GET /some/route", { headers: { ...at.headers, ...html.headers } }],
    ["-- bps- ---- AWRDS- - -", 200, "GET /deep/draft.txt", at],
    [everybody, 200, "GET /poster.txt", at],
    ["-- bps- ---- AW--S- - -", 201, "PUT /new.txt", { ...text, ...at }],
  ], { files, spa: true, domains: [{ name: "team.example", folder: "team/" }] });
});

const lists: readonly Row[] = [
  ["l- bpst xofk AWRDST v m", 207, "PROPFIND /", depth("1")],
  ["-- bps- ---- AWRDS- - -", "team/", "PROPFIND /", depth("1")],
  ["l- bpst xofk A----T v m", "hello", "PROPFIND /open/", depth("1")],
  ["-- bps- ---- A----- - -", "diary", "PROPFIND /open/", depth("1")],
  ["-- bps- ---- AWR-S- - -", "budget", "PROPFIND /team/", depth("1")],
  ["-- bps- ---- AWR-S- - -", "budget", "PROPFIND /team", depth("1")],
  ["-- bps- ---- AWR-S- - -", 207, "PROPFIND /team/budget.html", depth("0")],
  ["-- bps- ---- AWRDS- - -", "draft", "PROPFIND /team/deep/", depth("1")],
  ["-- bps- ---- A----- v -", "gazette", "PROPFIND /members/", depth("1")],
  ["-- ---- ---- ------ - -", 207, "PROPFIND /", depth("infinity")],
  ["-- bps- ---- AWR-S- - -", "budget", "GET /team/", restic],
  [everybody, 200, "HEAD /open/hello.txt"],
  [everybody, 200, "OPTIONS /team/budget.html"],
];

Deno.test("lists have only the files that a client may read", async () => {
  await checkTable([
    [everybody, "hello", "GET /open/", json],
    ["-- bps- ---- A----- - -", "diary", "GET /open/", json],
    ["-- bps- ---- AWR-S- - -", "budget", "GET /team/", json],
    ["-- bps- ---- AWRDS- - -", "draft", "GET /team/deep/", json],
    ["-- bps- ---- A----- v -", "gazette", "GET /members/", json],
    ["-- bps- ---- AWRDS- - -", "team/", "GET /", json],
  ], { listing: true });
  await checkTable(lists);
});

const changes: readonly Row[] = [
  ["-- bps- ---- A----- - -", 201, "PUT /open/new.txt", text],
  ["-- bps- ---- A----- - -", 204, "PUT /open/hello.txt", text],
  ["-- bps- ---- A----- - -", 204, "PUT /open/diary.txt", text],
  ["-- bps- ---- A----- - -", 201, "PUT /members/new.txt", text],
  ["-- bps- ---- A----- - -", 204, "PUT /_headers", text],
  ["-- bps- ---- AW--S- - -", 201, "PUT /team/new.txt", text],
  ["-- bps- ---- AW--S- - -", 204, "PUT /team/poster.txt", text],
  ["-- bps- ---- AW--S- - -", 201, "PUT /team/_headers", text],
  ["-- bps- ---- AW-DS- - -", 201, "PUT /team/deep/new.txt", text],
  ["-- bps- ---- A----- - -", 201, "PUT /teams/new.txt", text],
  ["-- bps- ---- A----- - -", 201, "PUT /team", text],
  [everybody, 400, "PUT /team/../open/new.txt", text],
  [everybody, 400, "PUT /team/%2e%2e/open/new.txt", text],
  ["-- bps- ---- A----- - -", 204, "DELETE /open/hello.txt"],
  ["-- bps- ---- AW--S- - -", 204, "DELETE /team/budget.html"],
  ["-- bps- ---- AW--S- - -", 204, "DELETE /team/"],
  ["-- bps- ---- AW-DS- - -", 204, "DELETE /team/deep/"],
  ["-- bps- ---- A----- - -", 204, "DELETE /open/"],
  // Terraform and restic.
  ["-- bps- ---- AW--S- - -", 201, "POST /team/x.tfstate", {
    ...text,
    headers: { "content-type": "application/json" },
  }],
  ["-- bps- ---- AW--S- - -", 200, "POST /team/?create=true"],
  ["-- bps- ---- A----- - -", 200, "POST /open/?create=true"],
  ["-- bps- ---- AW--S- - -", 200, `POST /team/data/${pack}`, { ...text, ...restic }],
  ["-- bps- ---- A----- - -", 200, `POST /open/data/${pack}`, { ...text, ...restic }],
  // WebDAV.
  ["-- bps- ---- A----- - -", 207, "PROPPATCH /open/hello.txt", property],
  ["-- bps- ---- AW--S- - -", 207, "PROPPATCH /team/budget.html", property],
  ["-- bps- ---- A----- - -", 201, "MKCOL /new"],
  ["-- bps- ---- AW--S- - -", 201, "MKCOL /team/new"],
  ["-- bps- ---- A----- - -", 200, "LOCK /open/hello.txt", lock],
  ["-- bps- ---- AW--S- - -", 200, "LOCK /team/budget.html", lock],
  ["-- bps- ---- AW--S- - -", 409, "UNLOCK /team/budget.html", { headers: { "lock-token": "<urn:uuid:0>" } }],
  ["-- bps- ---- AW--S- - -", 201, "COPY /team/budget.html", to("/team/new.html")],
  ["-- bps- ---- A----- - -", 201, "COPY /team/budget.html", to("/open/new.html")],
  ["-- bps- ---- A----- - -", 201, "COPY /open/hello.txt", to("/team/new.txt")],
  ["-- bps- ---- A----- - -", 201, "COPY /members/gazette.txt", to("/team/new.txt")],
  ["-- bps- ---- A----- - -", 201, "COPY /team/", to("/open/new/")],
  ["-- bps- ---- AW--S- - -", 201, "MOVE /team/budget.html", to("/team/new.html")],
  ["-- bps- ---- A----- - -", 201, "MOVE /team/budget.html", to("/open/new.html")],
  ["-- bps- ---- A----- - -", 201, "MOVE /open/hello.txt", to("/team/new.txt")],
  ["-- bps- ---- A----- - -", 201, "MOVE /members/", to("/team/new/")],
  ["-- bps- ---- A----- - -", 201, "MOVE /team", to("/new")],
  ["-- ---- ---- ------ - -", 201, "COPY /team/budget.html", to("/_ring/keys/_ring/new")],
];

Deno.test("files are changed by those who may write them", async () => {
  await checkTable(changes);
});

Deno.test("each method of HTTP and WebDAV has a row", () => {
  const methods = new Set([...lists, ...changes].map(([, , request]) => request.split(" ", 1)[0]));
  assertEquals(davAllow.split(", ").filter((method) => !methods.has(method)), []);
});
