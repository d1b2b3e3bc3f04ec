import { assertEquals, assertStringIncludes } from "@std/assert";
import { testWithNet } from "../support/permission.ts";
import { openSite } from "./open_site.ts";

const domains = [
  { name: "a.example", folder: "a/" },
  { name: "b.example", folder: "b/" },
  { name: "all.example", folder: "" },
];
const files = {
  "index.html": "all",
  "a/index.html": "site a",
  "a/404.html": "not in a",
  "a/docs/page.html": "a page",
  "b/index.html": "site b",
  "b/only-b.txt": "b",
};

/** The lines of a request, as a client sends it to a host. */
function to(host: string, target: string, method = "GET") {
  return { method, target, headers: { Host: host } };
}

testWithNet("each host name serves its folder, and any other name serves all files", async () => {
  await using site = await openSite({ domains, listing: true }, files);
  for (
    const [host, target, status, text] of [
      ["a.example", "/", 200, "site a"],
      ["A.Example:8443", "/", 200, "site a"],
      ["a.example.", "/docs/page", 200, "a page"],
      ["a.example", "/only-b.txt", 404, "not in a"],
      ["a.example", "/b/only-b.txt", 404, "not in a"],
      ["b.example", "/only-b.txt", 200, "b"],
      ["all.example", "/a/index.html", 200, "site a"],
      ["127.0.0.1", "/", 200, "all"],
    ] as const
  ) {
    // Asks twice, because the second answer may come from memory.
    for (let count = 0; count < 2; count++) {
      const answer = await site.ask(to(host, target));
      assertEquals([answer.status, answer.text], [status, text], `${host}${target}`);
    }
  }
  const folder = await site.ask(to("a.example", "/docs"));
  assertEquals([folder.status, folder.header("location")], [308, "docs/"]);
  const listing = await site.ask(to("a.example", "/docs/"));
  assertStringIncludes(listing.text, "<h1>/docs/</h1>");
});

testWithNet("files put at a host name are stored in its folder", async () => {
  await using site = await openSite({ domains }, files);
  const put = await site.ask({ ...to("a.example", "/new.txt", "PUT"), body: "new" });
  assertEquals(put.status, 201);
  assertEquals((await site.ask(to("all.example", "/a/new.txt"))).text, "new");
  assertEquals((await site.ask(to("a.example", "/new.txt", "DELETE"))).status, 204);
});

testWithNet("WebDAV at a host name shows its folder, even if that is empty", async () => {
  await using site = await openSite({ domains }, { "a/x": "1", "b": "2" });
  const headers = { Depth: "1" };
  const { text } = await site.ask({
    ...to("a.example", "/", "PROPFIND"),
    headers: { ...to("a.example", "/").headers, ...headers },
  });
  assertEquals([...text.matchAll(/<D:href>([^<]*)/g)].map(([, href]) => href), ["/", "/x"]);
  assertEquals((await site.ask(to("b.example", "/new", "MKCOL"))).status, 201);
  assertEquals((await site.ask(to("a.example", "/", "DELETE"))).status, 403);
});

testWithNet("no file can be read or written where a certificate authority looks", async () => {
  const target = "/.well-known/acme-challenge/token";
  await using site = await openSite({ domains }, { [target.slice(1)]: "mine" });
  for (const host of ["all.example", "127.0.0.1"]) {
    assertEquals((await site.ask(to(host, target))).status, 404);
    assertEquals((await site.ask({ ...to(host, target, "PUT"), body: "mine" })).status, 403);
    assertEquals((await site.ask(to(host, target, "DELETE"))).status, 403);
  }
  await using plain = await openSite({}, { [target.slice(1)]: "mine" });
  assertEquals((await plain.ask(target)).text, "mine");
});
