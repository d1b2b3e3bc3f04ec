import { assertEquals, assertMatch } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import { stampLast } from "../../../lib/ring/stamp.ts";
import { testWithNet } from "../../support/permission.ts";
import { firstPutMillis } from "../fake_backend.ts";
import { type OpenSite, openSite } from "../open_site.ts";

/** A time after the first file was put, in milliseconds, as in a URL. */
function timeAfter(ms: number): string {
  return new Date(firstPutMillis + ms).toISOString();
}

/** A site with a page that was put, replaced after a second, and deleted after two. */
async function openPast(options: Parameters<typeof openSite>[0] = {}): Promise<OpenSite> {
  const site = await openSite(options);
  site.backend.put("page/ä.html", "<p>one");
  site.backend.put("page/ä.html", "<p>two");
  site.backend.delete("page/ä.html");
  return site;
}

testWithNet("/_ring/at/TIME/NAME returns a file as it was, in a sandbox", async () => {
  await using site = await openPast();
  const path = `page/${encodeURIComponent("ä")}.html`;
  const at = (ms: number) => `/_ring/at/${timeAfter(ms)}/${path}`;
  const answer = await site.ask(at(500));
  assertEquals([answer.status, answer.text], [200, "<p>one"]);
  assertEquals(answer.header("content-type"), "text/html; charset=utf-8");
  assertEquals(answer.header("memento-datetime"), new Date(firstPutMillis).toUTCString());
  assertEquals(answer.header("cache-control"), "private, no-store");
  assertEquals(answer.header("content-security-policy"), "sandbox");
  assertEquals(answer.header("x-content-type-options"), "nosniff");
  assertEquals(answer.header("link"), `<http://localhost:${site.port}/${path}>; rel="original"`);
  assertEquals((await site.ask(at(1500))).text, "<p>two");
  assertEquals((await site.ask({ method: "HEAD", target: at(1500) })).status, 200);
  assertEquals((await site.ask(at(2500))).status, 404);
  assertEquals((await site.ask(at(-1))).status, 410);
  assertEquals(site.backend.openBodies, 0);
});

testWithNet("/_ring/at/ returns a large file, and reads a time without a zone as UTC", async () => {
  await using site = await openSite();
  const large = new Uint8Array(3 * inlineBytesMax).fill(65);
  site.backend.put("large.txt", large);
  site.backend.put("large.txt", "small");
  const answer = await site.ask(`/_ring/at/${timeAfter(0).replace("Z", "")}/large.txt`);
  assertEquals([answer.status, answer.text.length], [200, large.length]);
});

testWithNet("invalid times and names get 400, the ring's own files 404", async () => {
  await using site = await openPast();
  for (const path of ["12/a", "yesterday/a", "2026-12-19", "2026-13-19/a", "2026-12-19T10:00"]) {
    assertEquals((await site.ask(`/_ring/at/${path}`)).status, 400, path);
  }
  const key = "_ring/certificates/a.example/key";
  site.backend.put(key, "secret");
  assertEquals((await site.ask(`/_ring/at/2300-01-01/${key}`)).status, 404);
  assertEquals((await site.ask(`/_ring/versions.json?name=${key}`)).status, 404);
  const restore = { method: "POST", target: `/_ring/restore?name=${key}&stamp=${stampLast}` };
  assertEquals((await site.ask(restore)).status, 404);
  const { entries } = JSON.parse((await site.ask("/_ring/at/2300-01-01/")).text);
  assertEquals(entries, []);
  assertEquals((await site.ask("/_ring/versions.json")).status, 400);
  assertEquals((await site.ask("/_ring/versions.json?name=b")).status, 404);
  assertEquals((await site.ask("/_ring/log.json?before=b")).status, 400);
});

testWithNet("/_ring/log.json and versions.json say what was done", async () => {
  await using site = await openPast();
  const { commands, keptFrom } = JSON.parse((await site.ask("/_ring/log.json")).text);
  assertEquals(commands.length, 1);
  // A file that was saved twice counts once.
  assertEquals([commands[0].put, commands[0].deleted], [1, 1]);
  assertMatch(keptFrom, /^2023-11-14T22:13:\d\d/);
  const name = encodeURIComponent("page/ä.html");
  const { versions } = JSON.parse((await site.ask(`/_ring/versions.json?name=${name}`)).text);
  assertEquals(versions.map(({ size, deleted }: { size?: number; deleted?: true }) => deleted ?? size), [...[
    true,
    6,
    6,
  ]]);
});

testWithNet("older versions are only for clients that may write", async () => {
  const secret = new Secret("a-secret-of-tests");
  await using site = await openPast({ secret });
  for (const path of ["log.json", "versions.json?name=a", "at/2300-01-01/page/a.html"]) {
    assertEquals((await site.ask(`/_ring/${path}`)).status, 401, path);
  }
  await using open = await openPast();
  const headers = { "Sec-Fetch-Site": "cross-site", "Origin": "http://example.org" };
  assertEquals((await open.ask({ target: "/_ring/log.json", headers })).status, 403);
  open.backend.isCurrent = false;
  assertEquals((await open.ask("/_ring/log.json")).status, 503);
});

testWithNet("/_ring/at/TIME/FOLDER/ lists a folder as it was, and what has changed since", async () => {
  await using site = await openPast();
  for (const name of ["page/a", "page/b", "page/in/1", "page/in/2", "other"]) {
    site.backend.put(name, "one");
  }
  site.backend.put("page/b", "three");
  site.backend.delete("page/in/1");
  const list = async (ms: number, folder: string) => {
    const { status, text } = await site.ask(`/_ring/at/${timeAfter(ms)}/${folder}`);
    assertEquals(status, 200, text);
    return JSON.parse(text).entries.map((
      { name, size, files, bytes, since }: Record<string, unknown>,
    ) => [name, size ?? bytes, files ?? since]);
  };
  assertEquals(await list(1500, "page/"), [["ä.html", 6, "deleted"]]);
  assertEquals(await list(7500, "page/"), [["a", 3, undefined], ["b", 3, "changed"], ["in/", 6, 2]]);
  assertEquals(await list(9500, ""), [["other", 3, undefined], ["page/", 11, 3]]);
  assertEquals((await site.ask(`/_ring/at/${timeAfter(-1)}/page/`)).status, 410);
  assertEquals((await site.ask("/_ring/at/yesterday/page/")).status, 400);
});

testWithNet("/_ring/at/TIME/FOLDER/ counts up to 1,000 files in each folder", async () => {
  const names = Array.from({ length: 1001 }, (_, index) => `many/${index}`);
  await using site = await openSite({}, Object.fromEntries(names.map((name) => [name, "1"])));
  site.backend.put("other", "1");
  const { text } = await site.ask(`/_ring/at/${timeAfter(2_000_000)}/`);
  const [many, other] = JSON.parse(text).entries;
  assertEquals([many.files, many.bytes, many.isMore, other.name], [1000, 1000, true, "other"]);
});
