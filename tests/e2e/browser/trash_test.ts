/** "Deleted files" on the page, and the versions of a moved file. */
import { assertEquals } from "@std/assert";
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import { startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { takePhoto } from "./camera.ts";
import { fetchAsOwner, sendAsOwner } from "./owner.ts";
import { openAsOwner } from "./owner_page.ts";
import { waitForFile, withRealScene } from "./real_scene.ts";

Deno.test({
  name: "the page restores and purges deleted files, and follows a moved file to its earlier name",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ origins: [origin = ""], watched }) => {
      const { page } = watched;
      const send = (name: string, request: RequestInit) => sendAsOwner(`${origin}/${name}`, request);
      for (const body of ["one", "two"]) await send("www/draft.txt", { method: "PUT", body });
      await send("www/draft.txt", { method: "MOVE", headers: { Destination: "/www/final.txt" } });
      await send("www/a.txt", { method: "PUT", body: "a" });
      await send("www/trip/beach.jpg", { method: "PUT", body: new Uint8Array(await takePhoto(page, 1)) });
      for (const name of ["www/a.txt", "www/trip/beach.jpg"]) await send(name, { method: "DELETE" });
      await watched.waitForText("#state h1", "All 3 servers");
      await page.click("#files-body a[title='www']");
      await page.waitForSelector("#files-body a[title='final.txt']");

      await page.click("#bin-open");
      await watched.waitForCount(".deleted-file", 2);
      await page.waitForSelector(".deleted-picture img[src]");
      assertEquals(await page.locator(".bin h3").allTextContents(), ["trip/", "This folder"]);
      const deleted = await page.getAttribute(".deleted-file a[target]:text('a.txt')", "href");
      await waitForFile(`${deleted}`, "a");
      await watched.assertAccessible();
      await page.click("[aria-label='Restore www/a.txt']");
      await watched.waitForText("#question-text", "Everybody can then read 1 file");
      await page.click("#question-confirm");
      await waitForFile(`${origin}/www/a.txt`, "a");
      await watched.waitForCount(".deleted-file", 1);
      await page.click(".bin button:text-is('Empty')");
      await watched.waitForText("#question-title", "Delete 1 file for good?");
      await page.click("#question-confirm");
      await watched.waitForCount(".deleted-file", 0);
      await page.click(".bin button:text-is('Close')");

      // A photo returns with the video that was deleted with it, and without a raw file that was deleted earlier.
      const photo = new Uint8Array(await takePhoto(page, 2));
      for (const name of ["1.jpg", "1.MOV", "1.dng", "2.jpg"]) {
        await send(`www/live/${name}`, { method: "PUT", body: photo });
      }
      await send("www/live/1.dng", { method: "DELETE" });
      const headers = { "Ring-Command": `${commandId(Date.now())} delete` };
      for (const name of ["1.jpg", "1.MOV", "2.jpg"]) {
        await send(`www/live/${name}`, { method: "DELETE", headers });
      }
      await page.click("button:text-is('Deleted files')");
      await page.click(".bin summary");
      await page.click("[aria-label='Restore www/live/1.jpg']");
      await page.click("#question-confirm");
      await watched.waitForText(".bin [role=status]", "2 files restored. 2 deleted files");
      await send("www/live/1.MOV", { method: "HEAD" });
      await page.click(".bin button:text-is('Close')");

      await page.evaluate("location.hash = '#/files/www/draft.txt'");
      await page.click("#panel a:text-is('www/final.txt')");
      await watched.waitForText(".versions li:last-child", "as www/draft.txt");
      await page.click(".versions li:last-child button");
      await page.click("#panel .primary");
      await waitForFile(`${origin}/www/final.txt`, "one");
      watched.assertNoComplaint();
    }),
});

Deno.test({
  name: "a deleted folder is one row, a file with a used name is a download, and Look back names a renamed folder",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ origins: [origin = ""], watched }) => {
      const { page } = watched;
      const send = (name: string, request: RequestInit) => sendAsOwner(`${origin}/${name}`, request);
      for (const name of ["album/1/a", "album/2/b", "album/2/blurred", "scan"]) {
        await send(`${name}.txt`, { method: "PUT", body: name });
      }
      for (const name of ["album/2/blurred.txt", "scan.txt", "album/"]) await send(name, { method: "DELETE" });
      await send("scan.txt", { method: "PUT", body: "next" });
      await watched.waitForText("#state h1", "All 3 servers");
      await page.click("#bin-open");
      await watched.waitForText(".bin summary", "2 files");
      assertEquals(await page.locator(".bin h3").allTextContents(), ["album/", "This folder", "album/2/"]);
      await watched.assertAccessible();
      const download = page.waitForEvent("download");
      await page.click(".bin [aria-label='Download scan.txt']");
      assertEquals(Deno.readTextFileSync(await (await download).path()), "scan");

      await page.click(".bin button:text-is('Restore all'):not(.primary)");
      await watched.waitForText("#question-text", "deleted on purpose");
      await page.keyboard.press("Escape");
      await page.click("[aria-label='Restore folder album/']");
      await watched.waitForText(".bin [role=status]", "2 files restored. 2 deleted files");
      assertEquals((await fetchAsOwner(`${origin}/album/2/blurred.txt`, { method: "HEAD" })).status, 404);
      await page.click(".bin button:text-is('Close')");

      await send("album/", { method: "MOVE", headers: { Destination: "/rome/" } });
      await page.click("#files-body a[title='rome']");
      await page.click("#past-open");
      await watched.waitForText("#files-empty", "These files were in album/ then");
      watched.assertNoComplaint();
    }),
});

Deno.test({
  name: "a button restores only its rows, whatever was deleted between them or later",
  ...needsBrowser(),
  async fn() {
    await using album = await startAlbum();
    const send = async (method: string, names: string) => {
      for (const name of names.split(" ")) await album.ask(`${method} docs/${name}`);
    };
    const namesLeft = async () => (await album.filesIn("docs/")).map(({ name }) => name.slice(5)).join(" ");
    await send("PUT", "a b c");
    await send("DELETE", "a");
    await album.ask("DELETE docs/");
    await send("PUT", "d e inner/f");
    await send("DELETE", "inner/f d");
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;
    await page.click("#bin-open");
    await page.click("[aria-label='Restore these docs/']");
    await watched.waitForText(".bin [role=status]", "files restored");
    assertEquals(await namesLeft(), "a d e");

    await send("DELETE", "e");
    await page.click(".bin button:text-is('Restore all')");
    await page.click("#question-confirm");
    await watched.waitForText(".bin [role=status]", "3 files restored");
    assertEquals(await namesLeft(), "a b c d inner/f");
  },
});
