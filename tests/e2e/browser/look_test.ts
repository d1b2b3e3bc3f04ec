/**
 * The look of albums: a guest's first paint, covers, and the owner's album with its history. One server has them all.
 */
import { assert, assertEquals } from "@std/assert";
import { film, jpeg } from "../../features/photos/samples.ts";
import { eventually } from "../../support/eventually.ts";
import { chosenFile, phone, startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { openAsOwner, showChange } from "./owner_page.ts";
import { WatchedPage } from "./watched_page.ts";

/** The size of the page, its style sheet and its script in release 0.10.0. */
const firstLoadBytesMax = 149_044;

/** The places and sizes of elements at several widths of the screen, as one list of pixels. */
async function pathsOf({ page }: WatchedPage, selector: string): Promise<number[]> {
  const places = [];
  for (const width of [1440, 820, 390]) {
    await page.setViewportSize({ width, height: 844 });
    places.push(
      ...await page.evaluate<number[]>(`dispatchEvent(new Event("resize")),
      [...document.querySelectorAll("${selector}")].map((one) => one.getBoundingClientRect())
        .flatMap(({ x, y, height }) => [x, y, height])`),
    );
  }
  return places;
}

Deno.test({
  name: "albums look finished",
  ...needsBrowser(),
  async fn({ step }) {
    await using album = await startAlbum();
    const browser = await openBrowser();
    for (const [index, day] of [11, 11, 12, 13, 13, 13, 13, 13, 15].entries()) {
      await album.ask(`PUT Photos/Alps/${index}.jpg`, jpeg({ date: `2024:07:${day} 09:00:00` }));
    }
    const others = { "live.jpg": jpeg(), "live.mov": film(), "0.xmp": "", "0.AAE": "", "more/a.jpg": jpeg() };
    for (const [name, body] of Object.entries(others)) await album.ask(`PUT Photos/Alps/${name}`, body);
    for (let index = 1; index <= 15; index++) await album.ask(`PUT Photos/Trip${index}/a.jpg`, jpeg());
    const share = (query: string) => album.linkOf(`share?from=Anna&${query}`);

    for (const [query, tiles] of [["folder=Photos/Alps/&kind=album", 11], ["folder=Photos/&kind=read", 16]] as const) {
      await step(`the first paint has the tiles in their places, and none of the owner's parts: ${query}`, async () => {
        await using guest = await WatchedPage.open(browser, "about:blank");
        const { page } = guest;
        const script = Promise.withResolvers<void>();
        await page.route("**/page.js", (route) => script.promise.then(() => route.continue()));
        await page.goto(`${await share(query)}#/servers`, { waitUntil: "commit" });
        await guest.waitForCount("#opening i:visible", tiles);
        const [head, first] = [await page.innerText("#album"), await pathsOf(guest, "#opening i, #download-all")];
        script.resolve();
        await guest.waitForCount(".tiles tbody tr:visible", tiles);
        const last = await pathsOf(guest, ".tiles tbody tr, #download-all");
        assert(first.every((pixels, index) => Math.abs(pixels - last[index]!) < 1), `${first}\n${last}`);
        assertEquals(await page.innerText("#album"), head);
        const loaded = await page.evaluate<[string, number][]>(
          "performance.getEntries().map(({ name, decodedBodySize }) => [name, decodedBodySize])",
        );
        assertEquals(loaded.filter(([name]) => name.includes("owner.js")), []);
        const sizes = loaded.flatMap(([name, bytes]) => /\/(?:\?ticket|page\.)/.test(name) ? bytes : []);
        assert(sizes.length === 3 && sizes.reduce((sum, bytes) => sum + bytes) <= firstLoadBytesMax, `${sizes}`);
      });
    }

    await step("a cover has a name, months and a number, and is made when it comes onto the screen", async () => {
      await using guest = await WatchedPage.open(browser, "about:blank", phone);
      const asked: string[] = [];
      guest.page.on("request", (request) => void asked.push(request.url()));
      await guest.page.goto(await share("folder=Photos/&kind=read"));
      await guest.waitForText("a[title=Alps] .jacket", "AlpsJul 202411\u00a0photos");
      await guest.waitForText("a[title=Trip5] .jacket", "1\u00a0photo");
      await guest.assertAccessible();
      assertEquals(asked.filter((url) => url.includes("Trip15")), []);
      await guest.page.locator("a[title=Trip15]").scrollIntoViewIfNeeded();
      await eventually(() => asked.some((url) => url.includes("Trip15/a.jpg")), { withinMs: 60_000 });
      await guest.page.tap("a[title=Trip15]");
      await guest.waitForText("#album h1", "Trip15");
    });

    await step("a link that only adds names its album and its sender, and nothing that is in it", async () => {
      await using guest = await album.open(browser, await share("folder=Photos/Alps/&kind=add"));
      await guest.page.waitForSelector("#choose-files");
      assertEquals(await guest.page.locator("#album :is(h1, p):visible").allTextContents(), ["Alps", "From Anna"]);
    });

    await using owner = await openAsOwner(browser, album);
    const { watched, page } = owner;

    await step("the owner's cover gets the mark of a link that is made elsewhere", async () => {
      await owner.go("Photos/");
      await watched.waitForText("a[title=Alps]:has(.jacket) .shared", "2 links");
      await share("folder=Photos/Trip1/&kind=read&name=Oma");
      await watched.waitForText("a[title=Trip1] .shared", "1 link");
      assertEquals((await page.innerText("#files")).match(/private/g), ["private"]);
    });

    await step("the owner's album has the whole width, no table heads, and a tooltip on each icon", async () => {
      await owner.go("Photos/Alps/");
      await watched.waitForText("a[title='live.jpg'] .badge", "Live");
      assertEquals(await page.locator("thead:visible, #rest:visible, .icon:not([title])").count(), 0);
      await page.getByLabel("Select 1.jpg").check();
      await page.click("#selection-all");
      await watched.waitForText("#selection-summary", "14 files");
      await watched.assertAccessible();
      await page.click("#selection-clear");
    });

    await step("a move takes side files along, and names the new readers", async () => {
      await owner.transfer("Photos/Alps/0.jpg", { target: "Photos/Trip1/" });
      await watched.waitForText(
        "#toast-text",
        '3 files moved to Photos/Trip1/. The guests of the link "Oma" can now read',
      );
      assertEquals((await album.filesIn("Photos/Trip1/0.")).length, 3);
    });

    await step("Delete in the panel takes the film of a Live Photo, too", async () => {
      await owner.go("Photos/Alps/live.jpg");
      await page.click("#panel [aria-label=Delete]");
      await watched.waitForText("#toast-text", "2 files deleted");
      assertEquals(await album.filesIn("Photos/Alps/live"), []);
    });

    await step("the history has a picture of the deleted photo, and names without their folder", async () => {
      const picture = page.waitForResponse(/picture\?name=[^&]*live/);
      await page.click("#tabs a[href='#/history']");
      assert((await picture).ok());
      const row = await showChange(page, "deleted 2 files in Photos/Alps/");
      assertEquals((await row.locator("small a").allTextContents()).sort(), ["live.jpg", "live.mov"]);
      await watched.assertAccessible();
    });

    await step("files that are chosen before the script has loaded are added to the album", async () => {
      await using guest = await WatchedPage.open(browser, "about:blank");
      const script = Promise.withResolvers<void>();
      await guest.page.route("**/page.js", (route) => script.promise.then(() => route.continue()));
      await guest.page.goto(await share("folder=Photos/Trip2/&kind=album"), { waitUntil: "commit" });
      await guest.page.setInputFiles("#choose-files-input", chosenFile("early.txt", "early"));
      script.resolve();
      await guest.waitForText("#toast-text", "1 file added");
      assertEquals((await album.filesIn("Photos/Trip2/early")).length, 1);
    });
  },
});
