/** Many small files in one request. `../access/page_slow_test.ts` shows who may send it. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { needs } from "../../support/permission.ts";
import { type OpenSite, openSite } from "../open_site.ts";

function send(site: OpenSite, list: unknown, contents: string) {
  return site.ask({ method: "POST", target: "/_ring/put", body: `${JSON.stringify(list)}\n${contents}` });
}

Deno.test({
  name: "POST /_ring/put stores each file as its PUT would, and says which it has refused",
  ...needs("net"),
  async fn() {
    await using site = await openSite({}, { "old.txt": "old", "locked.txt": "mine" });
    const lock = '<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>';
    await site.ask({ method: "LOCK", target: "/locked.txt", body: lock });
    const { text } = await send(site, [
      { name: "a b/ü?.own", size: 2, type: "text/x-own", modified: 5000 },
      { name: "old.txt", size: 3 },
      { name: "empty", size: 0 },
      { name: "locked.txt", size: 1 },
      { name: "../up", size: 1 },
      { name: "_ring/keys/_ring/new", size: 1 },
    ], "1\nnewxyz");
    const statuses = JSON.parse(text).files.map(({ status }: { status: number }) => status);
    assertEquals(statuses, [201, 204, 201, 423, 400, 403]);
    const put = site.backend.asked.find(({ item }) => item === "a b/ü?.own");
    const { contentType, modified } = put?.type === "PUT" ? put : {};
    assertEquals([contentType, modified], ["text/x-own; charset=utf-8", 5000]);
    const targets = ["/a%20b/%C3%BC%3F.own", "/old.txt", "/empty", "/locked.txt"];
    const answers = await Promise.all(targets.map((target) => site.ask(target)));
    assertEquals(answers.map(({ text }) => text), ["1\n", "new", "", "mine"]);
  },
});

Deno.test({
  name: "POST /_ring/put stores nothing if its body does not have what its list says",
  ...needs("net"),
  async fn() {
    await using site = await openSite();
    const file = { name: "a", size: 1 };
    const cases = [
      [[file], "12", 400, "as many bytes as the list says"],
      [[file, file], "1", 400, "as many bytes as the list says"],
      [[file, { name: "b", size: -1 }], "", 400, "size"],
      [[{ name: "\ud800", size: 1 }], "1", 400, "name"],
      [undefined, "1", 400, "as JSON"],
      [Array(257).fill({ ...file, size: 0 }), "", 400, "at most 256"],
      [[{ ...file, size: 70_000 }], "1".repeat(70_000), 413, "a PUT of its own"],
      [Array(9).fill({ ...file, size: 60_000 }), "1".repeat(540_000), 413, "larger than"],
    ] as const;
    for (const [list, contents, status, reason] of cases) {
      const answer = await send(site, list, contents);
      assertStringIncludes(answer.text, reason);
      assertEquals([answer.status, site.backend.look("a")], [status, undefined]);
    }
  },
});

Deno.test({
  name: "with a domain, POST /_ring/put stores a file where its PUT does",
  ...needs("net"),
  async fn() {
    await using site = await openSite({ domains: [{ name: "a.example", folder: "a/" }] });
    for (const host of ["a.example", "127.0.0.1"]) {
      const headers = { "Host": host };
      const put = await site.ask({ method: "PUT", target: "/x.txt", headers, body: "1" });
      const body = `${JSON.stringify([{ name: "y.txt", size: 1 }])}\n2`;
      const { text } = await site.ask({ method: "POST", target: "/_ring/put", headers, body });
      assertEquals([put.status, JSON.parse(text).files[0].status], [201, 201]);
    }
    const stored = site.backend.asked.filter(({ type }) => type === "PUT").map(({ item }) => item);
    assertEquals(stored, ["a/x.txt", "a/y.txt", "x.txt", "y.txt"]);
  },
});
