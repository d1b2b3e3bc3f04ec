/** The page says what becomes of a published folder, and tells a guest who reads an upload. */
import { assertEquals } from "@std/assert";
import { chosenFile, startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { openAsOwner } from "./owner_page.ts";

Deno.test({
  name: "a published folder stays public through a rename, and leaves no name behind",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startAlbum();
    await album.ask("PUT media/poster.txt", "poster");
    await album.ask("POST _ring/access?folder=media/&acl=public");
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;
    await owner.go("media/");
    await page.click("#rename-folder");
    await owner.answer("press");
    await watched.waitForText("#toast-text", '"press/" is now public instead of "media/"');
    assertEquals(await album.isPublic("press/poster.txt"), true);

    await owner.go("");
    await watched.waitForText("tr[data-name='press/'] .path", "public");
    await page.getByLabel("Select press/", { exact: true }).check();
    await page.click("#selection-delete");
    await watched.waitForText("#toast-text", '"press/" is no longer public');
    await page.waitForSelector("tr[data-name='press/'], tr[data-name='media/']", { state: "detached" });
    await page.click("#toast button:text('Undo')");
    await watched.waitForText("#toast-text", '"press/" is public again');
    await watched.waitForText("tr[data-name='press/'] .path", "public");
    assertEquals(await album.isPublic("press/poster.txt"), true);
  },
});

Deno.test({
  name: "a guest who can upload is told while the folder is public",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startAlbum();
    await album.ask("PUT media/poster.txt", "poster");
    await album.ask("POST _ring/access?folder=media/&acl=public");
    const [browser, warning] = [await openBrowser(), "everybody can read the files that you add"];
    {
      await using guest = await album.open(browser, await album.linkOf("share?name=Ada&folder=media/&kind=write"));
      await guest.waitForText("#upload-readers", warning);
    }
    await using guest = await album.open(browser, await album.linkOf("share?name=Ben&folder=media/&kind=add"));
    await guest.waitForText("#upload-readers", warning);
    assertEquals(await guest.page.getByText("They go to the sender").isVisible(), false);
    await guest.assertAccessible();
    await guest.page.setInputFiles("#choose-files-input", chosenFile("mine.txt", "mine"));
    await guest.waitForText("#toast-text", "1 file added");
    assertEquals(await album.isPublic("media/mine.txt"), true);

    await album.ask("PUT media/_headers", "/*\n  Basic-Auth: ada:secret\n");
    await guest.page.reload();
    await guest.waitForText("#upload-readers", "everybody with its password");
    await album.ask("POST _ring/access?folder=media/&acl=private");
    // An upload-only page gets no events, and asks again with each upload.
    await guest.page.setInputFiles("#choose-files-input", chosenFile("later.txt", "later"));
    await guest.page.waitForSelector("#upload-readers", { state: "hidden" });
  },
});
