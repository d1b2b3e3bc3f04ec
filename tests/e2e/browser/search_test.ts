/** The search on the page, and the bar that it is in. */
import { assert, assertEquals } from "@std/assert";
import { startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { openAsOwner } from "./owner_page.ts";

Deno.test({
  name: "files deep in folders can be found and read",
  ...needsBrowser(),
  async fn({ step }) {
    await using album = await startAlbum();
    const deep = "Documents/Insurances_and_contracts/Household_and_liability/Letters_of_2025/";
    for (const name of [`${deep}cancellation.doc`, `${deep}offer.doc`, "Documents/Italy 2025/a.txt"]) {
      await album.ask(`PUT ${encodeURI(name)}`, name);
    }
    await album.linkOf("share?folder=Documents/Italy%202025/&kind=read");
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;
    const cutPixels = (selector: string) =>
      page.locator(selector).first().evaluate((text) => text.scrollWidth - text.clientWidth);

    await step("the buttons of a folder share one row", async () => {
      await page.setViewportSize({ width: 1440, height: 900 });
      for (const folder of ["", "Documents/", deep, "Documents/Italy 2025/"]) {
        await owner.go(folder);
        await page.waitForSelector("#bin-open");
        const [first, last] = await Promise.all(
          ["#tools", "#choose-files"].map((id) => page.locator(id).boundingBox()),
        );
        assertEquals(first?.y, last?.y, folder);
      }
    });

    await step("a phone shows the whole name of the folder", async () => {
      await page.setViewportSize({ width: 390, height: 844 });
      await owner.go("Documents/Italy 2025/");
      await watched.waitForText("#folder-links", "1 link");
      const { height = Infinity } = await page.locator("#crumbs").boundingBox() ?? {};
      assert(height < 60, `${height} pixels are more than one line`);
      await owner.go("Documents/Italy and Switzerland 2025/");
      assertEquals(await cutPixels("#crumbs [aria-current]"), 0);
    });

    await step("a phone shows the whole name of a result, above its folder", async () => {
      await owner.go("Documents/");
      await page.fill("#files-search", "letters");
      await watched.waitForText("#files-summary", "2 files found");
      assertEquals(await cutPixels("a[title='cancellation.doc'] .words span"), 0);
      await watched.waitForText("a[title='cancellation.doc'] .meta", deep);
    });

    await step("the search stays when a result is closed or deleted", async () => {
      for (const button of ["Close", "Delete"]) {
        await page.click("a[title='offer.doc']");
        await page.click(`#panel [aria-label=${button}]`);
        await page.waitForSelector("#panel", { state: "hidden" });
        assertEquals(await page.inputValue("#files-search"), "letters");
      }
      await watched.waitForText("#files-summary", "1 file found");
    });
  },
});
