/** Access to the page of the ring, and to everything else under `/_ring/`. `access_table.ts` explains the tables. */
import { assertEquals } from "@std/assert";
import { needs } from "../../support/permission.ts";
import { checkTable, everybody, type Row, secretText } from "./access_table.ts";

const now = new Date().toISOString();
const halfPast = new Date(Date.now() - 3_600_000 - 60_000).toISOString();

/** The clients that see the names of files, and the servers. */
const locals = "l- bpst xofk AWRDST v m";

/** The body of a request with many files, here with only one. */
function packOf(name: string) {
  return { body: `${JSON.stringify([{ name, size: 3 }])}\nnew` };
}

/** The body of a request that moves many files, here only one. */
function moveOf(from: string, to: string) {
  return { body: JSON.stringify([{ from, to }]) };
}

/** The first request of a resumable upload. */
function uploadOf(name: string) {
  const metadata = { "upload-metadata": `filename ${btoa(name)}` };
  return { headers: { "tus-resumable": "1.0.0", "upload-length": "3", ...metadata } };
}

const rows: readonly Row[] = [
  [everybody, 200, "GET /_ring/health"],
  [everybody, 503, "GET /_ring/ready"],
  [everybody, 200, "GET /_ring/page.css"],
  [everybody, 308, "GET /_ring/lab"],
  // The ticket for events does not log in.
  ["li bps- xofk AWRDS- v m", 200, "GET /_ring/login"],
  [everybody, 303, "POST /_ring/login", { body: `secret=${secretText}` }],
  [everybody, 303, "POST /_ring/logout"],
  [everybody, 303, `GET /_ring/preview/${"a".repeat(64)}/open/`],
  [everybody, 404, `GET /_ring/preview/${"b".repeat(64)}/`],

  [locals, 200, "GET /_ring/"],
  [locals, 200, "GET /_ring/status.json"],
  ["l- bpst xofk A----T v m", "hello", "GET /_ring/files.json"],
  ["-- bps- ---- A----- - -", "diary", "GET /_ring/files.json"],
  ["-- bps- ---- AWR-S- - -", "budget", "GET /_ring/files.json"],
  ["-- bps- ---- AWRDS- - -", "draft", "GET /_ring/files.json?search=raf"],
  ["-- bps- ---- A----- - -", "gazette", "GET /_ring/files.json?prefix=members/"],
  ["-- bps- ---- ------ - -", "writer", "GET /_ring/files.json?prefix=_ring/keys/"],
  ["-- bps- ---- AWR-S- - -", "budget", "GET /_ring/folder.json?name=team/"],
  ["-- bps- ---- AWRDS- - -", "team/", "GET /_ring/folder.json"],
  [locals, 200, "GET /_ring/locks.json"],
  ["l- bpst xofk A----T v m", 200, "GET /_ring/metrics"],
  // The internal files have no address.
  ["l- bpst xofk -----T v m", 404, "GET /_ring/keys/_ring/writer"],
  ["li bpst xofk -----T v m", 405, "PUT /_ring/keys/_ring/new", { body: "new" }],
  ["li bpst xofk -----T v m", 405, "PROPFIND /_ring/keys/"],

  // As for a PUT of each file.
  ["-- bps- ---- AW--S- - -", '"status":201', "POST /_ring/put", packOf("team/new.txt")],
  ["-- bps- ---- A----- - -", '"status":201', "POST /_ring/put", packOf("members/new.txt")],
  ["-- bps- ---- A----- - -", '"status":204', "POST /_ring/put", packOf("_headers")],

  // As for a MOVE or a COPY of each file.
  ["-- bps- ---- AW--S- - -", 204, "POST /_ring/move", moveOf("team/budget.html", "team/new.html")],
  ["-- bps- ---- A----- - -", 204, "POST /_ring/move", moveOf("team/budget.html", "open/new.html")],
  ["-- bps- ---- A----- - -", 204, "POST /_ring/move", moveOf("open/hello.txt", "team/new.txt")],
  ["-- bps- ---- A----- - -", 204, "POST /_ring/move?copy", moveOf("open/hello.txt", "team/new.txt")],
  ["-- bps- ---- A----- - -", 204, "POST /_ring/move?copy", moveOf("members/gazette.txt", "team/new.txt")],

  ["-- bps- ---- AW--S- - -", 201, "POST /_ring/tus/", uploadOf("team/new.txt")],
  ["-- bps- ---- A----- - -", 201, "POST /_ring/tus/", uploadOf("members/new.txt")],
  ["-- bps- ---- AWRDS- - -", 400, "POST /_ring/tus/", uploadOf("_ring/keys/_ring/new")],

  // Older versions are for those who may write.
  ["-- bps- ---- A----- - -", 200, "GET /_ring/log.json"],
  ["-- bps- ---- AW--S- - -", 200, "GET /_ring/versions.json?name=team/budget.html"],
  ["-- bps- ---- AW--S- - -", 200, "GET /_ring/versions.json?name=team/widget.3f9a2c1b.js"],
  ["-- bps- ---- A----- - -", 200, "GET /_ring/versions.json?name=open/leaflet.txt"],
  ["-- bps- ---- AWRDS- - -", 404, "GET /_ring/versions.json?name=_ring/keys/_ring/writer"],
  ["-- bps- ---- AW--S- - -", "[budget]", `GET /_ring/at/${now}/team/budget.html`],
  ["-- bps- ---- AW--S- - -", "[widget]", `GET /_ring/at/${halfPast}/team/widget.3f9a2c1b.js`],
  ["-- bps- ---- AW--S- - -", 404, `GET /_ring/at/${halfPast}/team/blunder.txt`],
  ["-- bps- ---- A----- - -", "[leaflet]", `GET /_ring/at/${halfPast}/open/leaflet.txt`],
  ["-- bps- ---- AW--S- - -", "widget", `GET /_ring/at/${halfPast}/team/`],
  ["-- bps- ---- AWRDS- - -", 404, `GET /_ring/at/${now}/_ring/keys/_ring/writer`],
  ["-- bps- ---- ------ - -", 200, "GET /_ring/previews.json"],
  ["-- bps- ---- ------ - -", 200, "GET /_ring/mirrors.json"],
  ["-- bps- ---- ------ - -", 200, "GET /_ring/health.json"],

  ["-- bps- ---- AW--S- - -", 404, `POST /_ring/restore?name=team/none&stamp=${"0".repeat(12)}-0000-${"f".repeat(32)}`],
  ["-- bps- ---- ------ - -", 200, `POST /_ring/restore?at=${now}`],
  ["-- bps- ---- ------ - -", 404, "POST /_ring/undo?id=0000000000"],
  ["-- bps- ---- ------ - -", 404, `POST /_ring/publish?id=${"b".repeat(64)}`],
  ["-- bps- ---- ------ - -", 404, `POST /_ring/end-preview?id=${"b".repeat(64)}`],
  ["-- bps- ---- ------ - -", 409, "POST /_ring/invite"],
  ["-- bps- ---- ------ - -", 400, "POST /_ring/share"],
  ["-- bps- ---- ------ - -", 400, "POST /_ring/unshare"],
  ["-- bps- ---- ------ - -", 404, "POST /_ring/link"],
  ["-- bps- ---- ------ - -", 404, "POST /_ring/extend"],
  ["-- bps- ---- ------ - -", 404, "POST /_ring/relink"],
  ["-- bps- ---- ------ - -", 400, "POST /_ring/access"],
  ["-- bps- ---- ------ - -", 200, "POST /_ring/pass"],
  ["-- bps- ---- ------ - -", 200, "POST /_ring/leave?member=10.0.0.9:4043"],
  ["-- bps- ---- ------ - -", 200, "POST /_ring/forget?member=10.0.0.9:4043"],
];

Deno.test("the names of files are for the local network, and older versions for those who may write", async () => {
  await checkTable(rows);
});

const events: readonly Row[] = [
  ["l- bpst xofk AWRDST v m", 200, "GET /_ring/events"],
  ["l- bpst xofk A----- v m", "hello", "GET /_ring/events"],
  ["-- bps- ---- AWR-ST - -", "budget", "GET /_ring/events"],
];

Deno.test("events have only the names of files that a client may read", async () => {
  await checkTable(events);
});

Deno.test({
  name: "each path under /_ring/ has a row",
  ...needs("read"),
  fn: async () => {
    const folder = new URL("../../../lib/web/", import.meta.url);
    const sources = [
      "site.ts",
      "routing/ring_routes.ts",
      "files/previews.ts",
      "page.ts",
      "api/past.ts",
      "api/actions.ts",
      "api/control.ts",
    ];
    const texts = await Promise.all(sources.map((name) => Deno.readTextFile(new URL(name, folder))));
    const paths = new Set(texts.join("").match(/(?<=")_ring\/[\w./]+(?=")/g));
    const missing = [...paths].filter((path) =>
      ![...rows, ...events].some(([, , request]) => request.includes(`/${path}`))
    );
    assertEquals(missing, []);
  },
});
