/** Access at servers with other flags, and in a ring without a secret. `access_table.ts` explains the tables. */
import { checkTable, everybody, readers } from "./access_table.ts";

const now = new Date().toISOString();
const text = { body: "new" };
const to = (destination: string) => ({ headers: { destination } });
const depth = { headers: { "depth": "1" } };

Deno.test("with --private, reading needs the secret or a key", async () => {
  const team = "-- bps- ---- AWR-S- - -";
  const all = "-- bps- ---- A----- - -";
  const closed = Object.fromEntries(Object.keys(readers).map((name) => [name, name.startsWith("team/") ? team : all]));
  await checkTable([
    [all, 200, "GET /open/hello.txt"],
    [all, 200, "HEAD /open/hello.txt"],
    [all, 200, "GET /open/banner.3f9a2c1b.js"],
    [all, 404, "GET /open/none.txt"],
    [all, 200, "GET /films/movie.txt"],
    [all, 200, "GET /members/gazette.txt"],
    [team, 200, "GET /team/budget.html"],
    [team, 200, "GET /team/poster.txt"],
    [team, 200, "GET /team/widget.3f9a2c1b.js"],
    ["-- bps- ---- AWRDS- - -", 200, "GET /team/deep/draft.txt"],
    ["-- bps- ---- AWRDS- - -", 207, "PROPFIND /", depth],
    [all, "open/", "PROPFIND /", depth],
    [team, 207, "PROPFIND /team/budget.html", depth],
    ["-- bps- ---- AW--S- - -", 201, "PUT /team/new.txt", text],

    [everybody, 200, "GET /_ring/health"],
    [everybody, 503, "GET /_ring/ready"],
    ["-- bps- ---- AWRDS- - -", 200, "GET /_ring/"],
    ["-- bps- ---- AWRDS- - -", 200, "GET /_ring/status.json"],
    ["-- bps- ---- AWRDS- - -", 200, "GET /_ring/locks.json"],
    [all, 200, "GET /_ring/metrics"],
    [all, "hello", "GET /_ring/files.json"],
    [team, "budget", "GET /_ring/files.json"],
    [all, "open/", "GET /_ring/folder.json"],
    ["-- bpst ---- AWRDST - -", 200, "GET /_ring/events"],
  ], { isPrivate: true, readers: { ...closed, "team/deep/draft.txt": "-- bps- ---- AWRDS- - -" } });
});

Deno.test("with --domain, the names of files need the secret or a key", async () => {
  const named = "-- bps- ---- AWRDS- - -";
  await checkTable([
    [everybody, 200, "GET /open/hello.txt"],
    [named, 207, "PROPFIND /", depth],
    [named, 200, "GET /_ring/"],
    [named, 200, "GET /_ring/status.json"],
    ["-- bps- ---- A----- - -", "hello", "GET /_ring/files.json"],
    ["-- bpst ---- AWRDST - -", 200, "GET /_ring/events"],
    ["-- bps- ---- A----- - -", 200, "GET /_ring/metrics"],
  ], { domains: [{ name: "example.org", folder: "" }] });
});

Deno.test("with --append-only, nobody replaces or deletes a file", async () => {
  const nobody = "-- ---- ---- ------ - -";
  const team = "-- bps- ---- AW--S- - -";
  await checkTable([
    [everybody, 200, "GET /open/hello.txt"],
    [team, 201, "PUT /team/new.txt", text],
    [team, 412, "PUT /team/budget.html", text],
    [team, 201, "MKCOL /team/new"],
    [team, 404, `DELETE /team/locks/${"0".repeat(64)}`],
    [nobody, 204, "DELETE /team/budget.html"],
    [nobody, 204, "DELETE /team/"],
    [nobody, 201, "COPY /team/budget.html", to("/team/new.html")],
    [nobody, 201, "MOVE /team/budget.html", to("/team/new.html")],
    [nobody, 200, "POST /_ring/restore?at=2300-01-01"],
    [nobody, 200, "POST /_ring/undo?id=0000000000"],
    [nobody, 200, `POST /_ring/publish?id=${"b".repeat(64)}`],
  ], { isAppendOnly: true });
});

Deno.test("with --ring-http-port, a session writes only at the port of the page", async () => {
  const options = { ringHttpPort: 1 };
  await checkTable([
    [everybody, 200, "GET /open/hello.txt"],
    ["-- bps- ---- AWR-S- - -", 200, "GET /team/budget.html"],
    ["-- bp-- ---- A----- - -", 201, "PUT /open/new.txt", text],
    ["-- bp-- ---- AW---- - -", 201, "PUT /team/new.txt", text],
    ["-- bp-- ---- AW---- - -", 204, "DELETE /team/budget.html"],
    [everybody, 200, "GET /_ring/health"],
    [everybody, 404, "GET /_ring/"],
    [everybody, 404, "GET /_ring/files.json"],
    [everybody, 404, "GET /_ring/events"],
    [everybody, 404, "POST /_ring/undo?id=0000000000"],
  ], { ...options, side: "files" });
  await checkTable([
    [everybody, 307, "GET /open/hello.txt"],
    [everybody, 307, "GET /team/budget.html"],
    ["-- bps- ---- A----- - -", 201, "PUT /open/new.txt", text],
    ["-- bps- ---- AW--S- - -", 201, "PUT /team/new.txt", text],
    ["l- bpst xofk AWRDST v m", 200, "GET /_ring/"],
  ], { ...options, side: "ring" });
});

Deno.test("without a secret, everybody may do everything with files that have no password", async () => {
  const all = "li x v m";
  const nobody = "-- - - -";
  const visitor = "-- - v -";
  const open = Object.entries(readers).map((
    [name, who],
  ) => [
    name,
    who === everybody || name === "open/leaflet.txt" ? all : /^(?:members|club)\//.test(name) ? visitor : nobody,
  ]);
  await checkTable([
    [all, 200, "GET /open/hello.txt"],
    [nobody, 200, "GET /open/diary.txt"],
    [visitor, 200, "GET /members/gazette.txt"],
    [nobody, 200, "GET /team/budget.html"],
    [all, 200, "GET /team/poster.txt"],
    [nobody, 200, "GET /_headers"],
    [all, 201, "PUT /open/new.txt", text],
    [visitor, 201, "PUT /members/new.txt", text],
    [nobody, 201, "PUT /team/new.txt", text],
    [nobody, 201, "PUT /_headers", text],
    [all, 207, "PROPFIND /", depth],
    [all, "hello", "GET /_ring/files.json"],
    [all, 200, "GET /_ring/log.json"],
    [all, 200, "GET /_ring/versions.json?name=open/leaflet.txt"],
    [nobody, 200, "GET /_ring/versions.json?name=team/budget.html"],
    [all, "open/", `GET /_ring/at/${now}/`],
    [visitor, "members/", `GET /_ring/at/${now}/`],
    [all, 404, "POST /_ring/undo?id=0000000000"],
  ], { hasSecret: false, letters: all, readers: Object.fromEntries(open) });
});
