/** Empty folders, taken names and the history, as the owner meets them while tidying up. */
import { assert, assertEquals } from "@std/assert";
import { jpeg } from "../../features/photos/samples.ts";
import { startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { openAsOwner } from "./owner_page.ts";

Deno.test({
  name: "the owner tidies up",
  ...needsBrowser(),
  async fn({ step }) {
    await using album = await startAlbum();
    const browser = await openBrowser();
    await using owner = await openAsOwner(browser, album);
    const { page, watched } = owner;
    const said = (text: string) => watched.waitForText("#toast-text", text);
    const isLately = (text: string) => watched.waitForText("#lately li:first-child", text);
    const namesIn = async (folder: string): Promise<string[]> =>
      JSON.parse(await album.ask(`GET _ring/folder.json?name=${folder}`)).entries.map(({ name = "" }) => name);
    const answerTaken = async (name: string, button: string) => {
      await watched.waitForText("#question-title", `Another ${name} is there already`);
      await page.click(`#question-${button}`);
    };

    await step("a new folder is in the history, and its undo removes it", async () => {
      await page.click("#new-folder");
      await owner.answer("typo");
      await isLately("made the folder typo/");
      await owner.go("");
      await page.click("#lately li:first-child button");
      await said("1 folder deleted");
      assertEquals(await namesIn(""), ["www/"]);
    });

    await step("the link of an empty album follows its rename, and the undo", async () => {
      await album.ask("POST _ring/share?folder=Lake/&kind=album&name=Oma");
      await owner.go("Lake/");
      await page.click("#rename-folder");
      await owner.answer("Pond");
      await said('The share link to "Lake/" now opens "Pond/"');
      await isLately("moved the folder Lake/ to Pond/");
      await page.click("#toast-action");
      await said('The share link to "Pond/" now opens "Lake/"');
      assertEquals(await namesIn(""), ["Lake/", "www/"]);
    });

    await step("a move to a taken name asks, and keeps both or replaces", async () => {
      for (const name of ["from/a.txt", "from/b.txt", "to/a.txt", "to/b.txt"]) await album.ask(`PUT ${name}`, name);
      await owner.transfer("from/a.txt", { target: "to" });
      await answerTaken("a.txt", "confirm");
      await said("1 file moved to to/");
      await owner.transfer("from/b.txt", { target: "to" });
      await answerTaken("b.txt", "other");
      await isLately("moved from/b.txt to to/b.txt");
      assertEquals(await namesIn("to/"), ["a (2).txt", "a.txt", "b.txt"]);
      assertEquals([await album.ask("GET to/a.txt"), await album.ask("GET to/b.txt")], ["to/a.txt", "from/b.txt"]);
      await page.click("#toast-action");
      await said("2 files restored");
      assertEquals([await album.ask("GET from/b.txt"), await album.ask("GET to/b.txt")], ["from/b.txt", "to/b.txt"]);
    });

    await step("so does a rename, and the files of a photo get one number", async () => {
      for (const name of ["shots/1.jpg", "shots/2.jpg"]) await album.ask(`PUT ${name}`, jpeg());
      await album.ask("PUT shots/1.xmp", "edits");
      await owner.go("shots/1.jpg");
      await page.click("#panel [aria-label='Rename or move']");
      await owner.answer("2.jpg");
      await answerTaken("2.jpg", "confirm");
      await said("Renamed to shots/2 (2).jpg");
      assertEquals(await namesIn("shots/"), ["2 (2).jpg", "2 (2).xmp", "2.jpg"]);
    });

    await step("a folder counts as a folder, and replaces none", async () => {
      for (const name of ["from/inner/x.txt", "to/inner/y.txt"]) await album.ask(`PUT ${name}`, name);
      await owner.transfer("from/inner/", { target: "to" });
      await watched.waitForText("#question-title", "Another inner/");
      assertEquals(await page.isVisible("#question-other"), false);
      await page.click("#question-confirm");
      await said("1 folder moved to to/");
      assertEquals([await namesIn("to/inner/"), await namesIn("to/inner%20(2)/")], [["y.txt"], ["x.txt"]]);
    });

    await step("a numbered name is published only after a question, which comes once", async () => {
      await album.ask("PUT www/_headers", "/b.txt\n  Basic-Auth: ada:a-long-password\n");
      for (const name of ["www/b.txt", "www/c.txt", "from/c.txt"]) await album.ask(`PUT ${name}`, name);
      await owner.transfer("from/c.txt", { target: "www" });
      await watched.waitForText("#question-confirm", "Move and publish");
      await page.click("#question-confirm");
      await answerTaken("c.txt", "other");
      await said("1 file moved to www/");
      await owner.transfer("from/b.txt", { target: "www" });
      await answerTaken("b.txt", "confirm");
      await watched.waitForText("#question-confirm", "Move and publish");
      await page.click("#question-cancel");
      await said("1 file not moved");
      assertEquals(await namesIn("www/"), ["_headers", "b.txt", "c.txt"]);
    });

    await step("a move into a shared album names its guests, and no path", async () => {
      await owner.transfer("to/a.txt", { target: "Lake" });
      await said("can now read");
      assertEquals(
        await page.textContent("#toast-text"),
        '1 file moved to Lake/. The guests of the link "Oma" can now read 1 file.',
      );
    });

    await step("the history has an action as soon as its message shows, and calls an edit a change", async () => {
      await album.ask("PUT notes.txt", "first");
      await isLately("added");
      await Deno.writeTextFile(album.machine.path("notes.txt"), "second");
      await album.run(["put", "notes.txt"]);
      await isLately("changed notes.txt");
      await owner.go("");
      // Without timers, no event can have brought the history.
      await page.evaluate("window.setTimeout = () => 0, 0");
      await owner.transfer("notes.txt", { target: "to" });
      await isLately("moved notes.txt to to/notes.txt");
    });

    await step("a phone selects all photos of an album", async () => {
      for (const number of Array(8).keys()) await album.ask(`PUT Trip/${number}.jpg`, jpeg());
      await using phone = await album.open(browser, await album.linkOf("pass"));
      await phone.page.evaluate(`location.hash = "#/files/Trip/"`);
      await phone.waitForCount(".tiles td.name a", 8);
      for (const button of ["#tools-open", "#album-choose"]) await phone.page.tap(button);
      await phone.page.locator(".tiles tbody tr[data-name]").first().tap();
      await phone.page.tap("#selection-all");
      await phone.waitForText("#selection-summary", "8 files");
      const { height = Infinity } = await phone.page.locator("#selection").boundingBox() ?? {};
      assert(height < 110, `the bar has more than two lines: ${height}`);
      await phone.assertAccessible();
    });

    await step("Log out clears the cache, and only an open document is never stored", async () => {
      await using watched = await album.open(browser, await album.linkOf("pass"));
      const { page } = watched;
      const cachingOf = (path: string) =>
        page.evaluate(async (path) => (await fetch(path)).headers.get("cache-control"), path);
      assertEquals(await cachingOf("/to/b.txt"), "private, no-cache");
      const opened = await page.goto(`${album.line.origin}/to/b.txt`);
      assertEquals(opened?.headers()["cache-control"], "private, no-store");
      await page.goto(`${album.line.origin}/_ring/`);
      await page.click("#who summary");
      const answer = page.waitForResponse(/logout/);
      await page.click("#log-out");
      assertEquals(await (await answer).headerValue("clear-site-data"), '"cache"');
      await page.waitForSelector("#secret");
      await page.goBack();
      assertEquals((await page.innerText("body")).trim() === "to/b.txt", false);
    });
  },
});
