/// <reference lib="dom" />
/** The addresses of files for visitors. */
import { assertEquals } from "@std/assert";
import { fileUrl, publicUrl } from "../../lib/page/addresses.ts";
import { resolveName } from "../../lib/page/files/names.ts";

Deno.test("a bare name stays in its folder, and a path begins at the top", () => {
  const resolved = (old: string) => ["b", "/b", "y/b", "y/", "/", ""].map((typed) => resolveName(typed, old));
  assertEquals(resolved("x/a"), ["x/b", "b", "y/b", "y/a", "a", "x/a"]);
  assertEquals(resolved("x/a/"), ["x/b/", "b/", "y/b/", "x/y/", "x/a/", "x/a/"]);
});

Deno.test("a host name shows the site folder at /, and other public folders under their names", () => {
  const sites = [{ url: "https://b.example/", folder: "b/" }, { url: "https://a.example/", folder: "www/" }];
  const status = { site: "www/", published: ["www/", "media/", "b/"], sites };
  for (
    const [name, url] of [
      ["www/index.html", "https://a.example/"],
      ["www/a b.txt", "https://a.example/a%20b.txt"],
      ["media/a.jpg", "https://a.example/media/a.jpg"],
      ["b/c/index.html", "https://b.example/c/"],
      ["photos/index.html", fileUrl("photos/index.html")],
    ] as const
  ) assertEquals(publicUrl(name, status), url);
});
