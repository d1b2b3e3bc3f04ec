/** The names that the page shows: in rows, in the title of its tab, and to guests. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { needsBrowser, openBrowser } from "./browser.ts";
import { recordWrites, startSlowOwner } from "./slow_owner.ts";
import { WatchedPage } from "./watched_page.ts";

/** Returns the left edge of each letter of a name, in the order of its text. */
const findEdges = `(title) => {
  const texts = document.createTreeWalker(document.querySelector("a[title='" + title + "'] .words"), 4);
  const [edges, range] = [[], new Range()];
  for (let text; text = texts.nextNode();) {
    for (let at = 0; at < text.length; at++) {
      range.setStart(text, at);
      range.setEnd(text, at + 1);
      edges.push(range.getBoundingClientRect().left);
    }
  }
  return edges;
}`;

Deno.test({
  name: "the page shows names as people expect them",
  ...needsBrowser(),
  async fn({ step }) {
    await using owner = await startSlowOwner();
    const { page, album, fill } = owner;

    await step("long Hebrew and Arabic names run from right to left", async () => {
      const stems = ["חוזה שכירות לדירה ברחוב הרצל בתל אביב", "عقد إيجار شقة في شارع النيل في مدينة أسوان"];
      await fill("Family/Papers/", stems.map((stem) => `${stem}.txt`));
      for (const stem of stems) {
        await page.waitForSelector(`a[title='${stem}.txt']`);
        const edges = (await page.evaluate<number[]>(`(${findEdges})("${stem}.txt")`)).slice(0, stem.length);
        assert(edges.length > 30);
        assertEquals(edges, edges.toSorted((a, b) => b - a));
      }
    });

    await step("the title of the tab has the folder", async () => {
      assertMatch(await page.title(), /^Papers – .+ – ring$/);
      await owner.go("Family/");
      assertMatch(await page.title(), /^Family – .+ – ring$/);
    });

    await step("the Delete key of a guest who may only look does nothing", async () => {
      const link = await album.linkOf("share?folder=Family/Papers/&kind=read&name=Oma");
      await using guest = await WatchedPage.open(await openBrowser(), link);
      const writes = recordWrites(guest.page);
      await guest.page.press("tr[data-name] td.name a", "Delete");
      // The download is a later action, with the same scripts.
      await guest.page.click("#download-all");
      await guest.waitForText("#toast-text", "Downloading 2 files");
      assertEquals(writes, ["POST /_ring/zip"]);
    });
  },
});
