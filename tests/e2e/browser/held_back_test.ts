/** The owner and the guests of a link see which files it holds back. */
import { assertEquals } from "@std/assert";
import { join, jpeg, png, xmp } from "../../features/photos/samples.ts";
import { startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { openAsOwner } from "./owner_page.ts";

const raw = join("II*\0SECRET");
const files = {
  "a.dng": raw,
  "a.jpg": jpeg(),
  "a.xmp": xmp,
  "b.png": png([40, 30], (x, y) => [6 * x, 8 * y, 160, 255]),
  "c.webm": join("\x1aE\xdf\xa3SECRET"),
  "papers/plan.txt": "a note",
  "papers/renamed.txt": raw,
};
const heldBack = ["a.dng", "a.xmp", "c.webm", "papers/renamed.txt"];

Deno.test({
  name: "a new link names the files that it holds back, and its guest sees them marked",
  ...needsBrowser(),
  async fn() {
    await using album = await startAlbum();
    for (const [name, content] of Object.entries(files)) await album.ask(`PUT trip/${name}`, content);
    const browser = await openBrowser();
    await using owner = await openAsOwner(browser, album);
    await owner.go("trip/");
    await owner.page.click("#share");
    await owner.page.click(".sharing .primary");
    await owner.watched.waitForText(".held-back summary", "holds back 4 files");
    await owner.watched.waitForText(".held-back summary", "Send the originals");
    await owner.page.click(".held-back summary");
    assertEquals(await owner.page.locator(".held-back li").allInnerTexts(), heldBack);
    await owner.watched.assertAccessible();

    await using guest = await album.open(browser, await owner.page.textContent("dialog[open] .line code") ?? "");
    const { page } = guest;
    await guest.waitForText("#held-back summary", "holds back 4 files");
    await guest.waitForText("[data-name='trip/c.webm'] .badge", "Held back");
    await page.click("#held-back summary");
    assertEquals(await page.locator("#held-back li").allInnerTexts(), heldBack);
    await guest.assertAccessible();

    // The tile of a photo with its raw file.
    await page.click("[data-name='trip/a.jpg'] a");
    await page.click("#viewer-details");
    await guest.waitForText("#viewer-facts", "held back");
    const download = page.waitForEvent("download");
    await page.click("#viewer-download");
    await guest.waitForText("#toast-text", "Left out: 1 file");
    const zip = await Deno.readTextFile(await (await download).path());
    assertEquals(["a.jpg", "a.dng", "SECRET"].map((part) => zip.includes(part)), [true, false, false]);
    await page.click("#viewer-close");

    await page.click("[data-name='trip/papers/'] a");
    await guest.waitForText("#held-back summary", "holds back 1 file,");
    await guest.waitForText("[data-name='trip/papers/renamed.txt']", "held back");
    await album.ask("PUT trip/papers/renamed.txt", "now a note");
    await guest.waitForCount("#held-back summary", 0);
  },
});
