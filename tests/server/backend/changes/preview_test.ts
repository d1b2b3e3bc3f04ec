/** Previews over HTTP, in rings of real servers. */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { RingClient } from "../../../../lib/client/client.ts";
import { RingError } from "../../../../lib/client/ring_error.ts";
import { commandId } from "../../../../lib/protocol/records/command_id.ts";
import type { ListedFile } from "../../../../lib/protocol/requests.ts";
import { Secret } from "../../../../lib/protocol/wire/secret.ts";
import type { RunningServer } from "../../../../lib/server/options.ts";
import { startServer } from "../../../../lib/server/server.ts";
import { needs } from "../../../support/permission.ts";
import { ask, type HttpAnswer } from "../../../web/exchange.ts";
import { ip, Ring, untilAlive } from "../../ring.ts";

const web = { port: 0, listing: true };
const timeoutMs = 20_000;

/** Keeps a change as a preview: files with their texts, and `undefined` for those to delete. Returns its hash. */
async function preview(client: RingClient, texts: Readonly<Record<string, string | undefined>>): Promise<string> {
  const files = await Promise.all(
    Object.entries(texts).map(async ([name, text]): Promise<ListedFile> => {
      if (text === undefined) return { name };
      const body = new TextEncoder().encode(text);
      const { sha256 = "", contentType = "", modified = 0 } = await client.put(name, {
        size: body.length,
        body,
        beside: true,
      });
      return { name, sha256, size: body.length, contentType, modified };
    }),
  );
  const { sha256 = "" } = await client.change(files, { preview: true });
  return sha256;
}

async function put(client: RingClient, texts: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, text] of Object.entries(texts)) {
    const body = new TextEncoder().encode(text);
    await client.put(name, { size: body.length, body });
  }
}

function portOf({ web = "" }: RunningServer): number {
  return Number(new URL(web).port);
}

/** Opens a preview like a browser, and returns a function that sends requests with its cookie. */
async function enter(
  server: RunningServer,
  path: string,
): Promise<(target: string, headers?: Record<string, string>) => Promise<HttpAnswer>> {
  const opened = await ask(portOf(server), `/_ring/preview/${path}`);
  assertEquals(opened.status, 303, opened.text);
  const cookie = opened.header("set-cookie") ?? "";
  assertMatch(cookie, /^ring_preview=[0-9a-f]{64}; Max-Age=86400; Path=\/; HttpOnly; SameSite=Lax$/);
  const [pair = ""] = cookie.split(";");
  return (target, headers = {}) => ask(portOf(server), { target, headers: { "Cookie": `a=b; ${pair}`, ...headers } });
}

Deno.test({
  name: "a preview shows the site as it will be, at every server, until it is published",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ size: 2, server: { web } });
    const [first, second] = [ring.server(0), ring.server(1)];
    const client = await RingClient.connect(first.address, { timeoutMs });
    await put(client, { "index.html": "old", "same.css": "same", "gone.html": "gone", "dir/a": "a" });
    const list = await preview(client, {
      "index.html": "new",
      "gone.html": undefined,
      "404.html": "not here",
      "about.html": "about",
      "docs/index.html": "docs",
      "dir/b": "b",
      "dir/large": "x".repeat(100_000),
      "_redirects": "/moved /about 301",
      "_headers": "/*\n  X-Test: 1\n/secret/*\n  Basic-Auth: ada:pass",
      "secret/a": "secret",
    });
    const previous = first.address;
    // This server has neither the list of the preview nor its new files.
    const third = await startServer({ ip, port: 0, previous, web });
    await untilAlive(third.address, 3);
    for (const server of [first, second, third]) {
      const get = await enter(server, `${list}/docs/`);
      const texts: readonly (readonly [string, number, string])[] = [
        ["/", 200, "new"],
        ["/same.css", 200, "same"],
        ["/gone.html", 404, "not here"],
        ["/about", 200, "about"],
        ["/docs/", 200, "docs"],
        ["/dir/large", 200, "x".repeat(100_000)],
        ["/secret/a", 401, ""],
      ];
      for (const [target, status, text] of texts) {
        const answer = await get(target);
        assertEquals([answer.status, answer.header("cache-control")], [status, "no-store"], target);
        assertMatch(answer.header("ring-preview") ?? "", /\/_ring\/preview\/$/);
        if (text !== "") assertEquals(answer.text, text);
      }
      assertEquals((await get("/")).header("x-test"), "1");
      assertEquals((await get("/moved")).header("location"), "/about");
      const { entries } = JSON.parse((await get("/dir/", { "Accept": "application/json" })).text);
      assertEquals(entries.map(({ name }: { name: string }) => name), ["a", "b", "large"]);
      const password = `Basic ${btoa("ada:pass")}`;
      assertEquals((await get("/secret/a", { "Authorization": password })).text, "secret");
      // Other clients see the current site.
      assertEquals((await ask(portOf(server), "/")).text, "old");
      assertEquals((await ask(portOf(server), "/about")).status, 404);
    }
    const get = await enter(second, `${list}/`);
    assertEquals((await get("/")).text, "new");
    await client.publish(list.slice(0, 12));
    await put(client, { "index.html": "newer" });
    const answer = await get("/");
    assertEquals([answer.text, answer.header("ring-preview")], ["newer", undefined]);
    client.close();
    await third.stop();
  },
});

Deno.test({
  name: "a browser stays in a preview when the site changes",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ server: { web } });
    const client = await RingClient.connect(ring.server().address, { timeoutMs });
    const body = new TextEncoder().encode("new");
    const { sha256 = "", contentType = "" } = await client.put("a/index.html", {
      size: body.length,
      body,
      beside: true,
    });
    const file = { sha256, size: body.length, contentType };
    const deploy = async (folder: string) => {
      const { deployed: since = "" } = await client.status();
      await client.change([{ name: `${folder}b.html`, ...file }], { deploy: { folder, since } });
    };
    await deploy("a/");
    const { deployed: since = "" } = await client.status();
    const facts = { folder: "a/", since };
    const page = { name: "a/index.html", ...file, replaces: "" };
    for (const end of [() => put(client, { "a/index.html": "live" }), () => deploy("a/")]) {
      await client.delete("a/index.html").catch(() => {});
      const { sha256: list = "" } = await client.change([page], { preview: facts });
      const get = await enter(ring.server(), `${list}/`);
      assertEquals((await get("/a/")).text, "new");
      await deploy("b/");
      await put(client, { "c": "other" });
      assertEquals((await get("/a/")).text, "new");
      await end();
      assertEquals((await get("/a/")).text, "new");
    }
    client.close();
  },
});

Deno.test({
  name: "only the complete address opens a preview, and another address closes it",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ server: { web } });
    const client = await RingClient.connect(ring.server().address, { timeoutMs });
    const port = portOf(ring.server());
    await put(client, { "index.html": "old" });
    const texts = { "index.html": "new" };
    const [list, other] = [await preview(client, texts), await preview(client, texts)];
    assert(list !== other, "The hash of a list can be guessed");
    const { answer: { sha256 } } = await client.get("index.html").then(async (file) => {
      await Array.fromAsync(file.body);
      return file;
    });
    for (const path of [list.slice(0, 32), `${list}0`, "0".repeat(64), sha256, "%0d%0aa: b"]) {
      const answer = await ask(port, `/_ring/preview/${path}/`);
      assertEquals([answer.header("set-cookie"), answer.status >= 400], [undefined, true], path);
    }
    const away = await ask(port, `/_ring/preview/${list}//page.test/`);
    assertEquals(away.header("location"), `../../../../../page.test/?ring_preview=${list}`);
    const left = await ask(port, { target: "/_ring/preview/", headers: { "Cookie": "a=b" } });
    assertEquals([left.status, left.header("location")], [303, "../../"]);
    assertMatch(left.header("set-cookie") ?? "", /^ring_preview=; Max-Age=0; Path=\//);
    const headers = { "Cookie": `ring_preview=${list}` };
    // Writes go to the site itself.
    await ask(port, { method: "PUT", target: "/a", body: "a", headers });
    assertEquals((await ask(port, "/a")).text, "a");
    const forgotten = await ask(port, {
      target: "/",
      headers: { "Cookie": `ring_preview=${"0".repeat(64)}`, "Accept": "text/html" },
    });
    assertEquals(forgotten.status, 404);
    assertMatch(forgotten.text, /<a href="_ring\/preview\/">Show the site as it is now<\/a>/);
    client.close();
  },
});

Deno.test({
  name: "a preview of a private ring needs the secret, as the site does",
  ...needs("net"),
  fn: async () => {
    const text = Secret.generate();
    const secret = new Secret(text);
    await using ring = await Ring.start({ server: { web: { ...web, isPrivate: true }, secret } });
    const client = await RingClient.connect(ring.server().address, { timeoutMs, secret });
    const get = await enter(ring.server(), await preview(client, { "index.html": "new" }));
    assertEquals((await get("/")).status, 401);
    assertEquals((await get("/", { "Authorization": `Bearer ${text}` })).text, "new");
    client.close();
  },
});

Deno.test({
  name: "previews are listed for those who may write, and published over HTTP as a command",
  ...needs("net"),
  fn: async () => {
    const text = Secret.generate();
    const secret = new Secret(text);
    await using ring = await Ring.start({ size: 2, server: { web, secret } });
    const server = ring.server(1);
    const client = await RingClient.connect(ring.server(0).address, { timeoutMs, secret });
    await put(client, { "index.html": "old" });
    const id = await preview(client, { "index.html": "new", "a.txt": "a" });
    const late = await preview(client, { "index.html": "newer" });
    client.close();
    const headers = { "Authorization": `Bearer ${text}` };
    const send = (method: string, target: string, more: Record<string, string> = headers) =>
      ask(portOf(server), { method, target, headers: more });
    assertEquals((await send("GET", "/_ring/previews.json", {})).status, 401);
    const read = async () => JSON.parse((await send("GET", "/_ring/previews.json")).text).previews;
    const listed = await read();
    assertEquals(listed.map(({ id }: { id: string }) => id).sort(), [id, late].sort());
    const [{ by, folder, made }] = listed;
    assertEquals([by, folder, Date.now() - Date.parse(made) < 60_000], [ip, "", true]);

    assertEquals((await send("POST", `/_ring/publish?id=${id}`, {})).status, 401);
    assertEquals((await send("POST", "/_ring/publish?id=1")).status, 400);
    assertEquals((await send("POST", `/_ring/publish?id=${id}&dry-run`)).status, 400);
    const command = commandId(Date.now());
    const published = await send("POST", `/_ring/publish?id=${id}`, {
      ...headers,
      "Ring-Command": `${command} publish`,
    });
    assertEquals([published.status, JSON.parse(published.text).files], [200, 2], published.text);
    assertEquals((await send("GET", "/")).text, "new");
    assertEquals((await read()).map(({ id }: { id: string }) => id), [late]);
    assertEquals((await send("POST", `/_ring/undo?id=${command}`)).status, 200);
    assertEquals((await send("GET", "/")).text, "old");
  },
});

Deno.test({
  name: "a preview from before a purge neither shows the purged file nor brings it back",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ size: 2, server: { web } });
    const [first, second] = [ring.server(0), ring.server(1)];
    const client = await RingClient.connect(first.address, { timeoutMs });
    await put(client, { ".env": "old", "a": "a" });
    await client.delete(".env");
    const list = await preview(client, { ".env": "new", "a": "b" });
    const get = await enter(second, list);
    assertEquals((await get("/.env")).text, "new");
    await client.purge(".env");
    assertEquals([(await get("/.env")).status, (await get("/a")).text], [404, "b"]);
    await assertRejects(() => client.publish(list), RingError, "was purged since");
    // The purge also removes the content from the preview, if the site had the same.
    const same = await preview(client, { "c": "secret", "d": "d" });
    await put(client, { "c": "secret" });
    await client.purge("c");
    const getSame = await enter(second, same);
    assertEquals([(await getSame("/c")).status, (await getSame("/d")).text], [404, "d"]);
    await assertRejects(() => client.publish(same), RingError, '"c" was purged since');
    assertEquals((await ask(portOf(first), "/.env")).status, 404);
    client.close();
  },
});
