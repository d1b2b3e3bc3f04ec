import { assertEquals } from "@std/assert";
import { otherSites } from "../../../lib/sync/deploy/other_sites.ts";

Deno.test("otherSites() finds the sites of other domains that the local folder does not have", () => {
  const sites = ["", "shop/", "blog/", "blog/old/", "empty/"].map((folder) => ({
    url: `https://${folder.replaceAll("/", ".")}example/`,
    folder,
  }));
  const names = ["index.html", "shop/index.html", "shopping/a", "blog/a/b", "blog/old/a"];
  const others = (
    prefix: string,
    ...folders: readonly string[]
  ) => [...otherSites({ folders: new Set(folders), names, prefix, sites }).keys()];
  assertEquals(others(""), ["shop/", "blog/", "blog/old/"]);
  assertEquals(others("", "shop"), ["blog/", "blog/old/"]);
  assertEquals(others("", "shop", "blog", "blog/old"), []);
});
