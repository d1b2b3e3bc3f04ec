/** The owner's screens stay true: after a slow start, after the Back button, and while a server is stopped. */
import { assertEquals } from "@std/assert";
import { startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { secretFlags } from "./owner.ts";
import { openAsOwner } from "./owner_page.ts";

Deno.test({
  name: "the owner's screens follow changes, the Back button and a stopped server",
  ...needsBrowser(),
  fn: async ({ step }) => {
    await using album = await startAlbum();
    const { machine } = album;
    await album.ask("PUT trip/a.txt", "a");
    await using owner = await openAsOwner(await openBrowser(), album);
    const { watched, page } = owner;

    await step("a slow first list does not delay the count of a subfolder", async () => {
      await owner.go("trip/");
      // The first entries of the next folder seem to take ten minutes.
      await page.route(/folder\.json.*quick/, async (route) => {
        await page.evaluate("{ const now = performance.now.bind(performance); performance.now = () => now() + 6e5; }");
        await route.continue();
      }, { times: 1 });
      await owner.go("");
      await watched.waitForText("#files-table a:has-text('trip')", "1 file");
      await album.ask("PUT trip/b.txt", "b");
      await watched.waitForText("#files-table a:has-text('trip')", "2 files");
    });

    await step("Back closes the dialog of the screen that it leaves", async () => {
      for (const opener of ["#bin-open", "#share", "#access-open"]) {
        await page.click("#tabs a:text('History')");
        await page.click(`#tabs a:text('${opener === "#access-open" ? "Servers" : "Files"}')`);
        await page.click(opener);
        await watched.waitForCount("dialog[open]", 1);
        await page.goBack();
        await watched.waitForCount("dialog[open]", 0);
      }
    });

    await step("the text above the invitation names its button", async () => {
      await page.click("#tabs a:text('Servers')");
      await watched.waitForText("#add", "make an invitation, and run its command");
    });

    await step("a refused restore is not called an undo", async () => {
      await page.click("#tabs a:text('Files')");
      await page.route("**/restore*", (route) => route.fulfill({ status: 409, body: "No" }));
      await page.getByRole("button", { name: "Look back" }).click();
      await page.getByRole("button", { name: "Bring this back" }).click();
      await watched.waitForText("#toast-text", "Not brought back: ");
      await page.unroute("**/restore*");
      await page.getByRole("button", { name: "Return to now" }).click();
    });

    const other = await machine.startServer(["--prev-port", "4043", ...secretFlags]);
    await Deno.mkdir(machine.path("site"));
    for (const label of ["v1", "v2"]) {
      await Deno.writeTextFile(machine.path("site", "index.html"), label);
      assertEquals((await album.run(["sync", "site/", "--label", label])).code, 0);
    }
    await other.stop("SIGTERM");

    await step("the advice for a stopped server links to the button that forgets it", async () => {
      await watched.waitForText("#state h1", "was stopped");
      await page.click("#state summary:has-text('What to do')");
      await page.click("#state a:text('press Forget it')");
      await page.getByRole("button", { name: "Forget it" }).waitFor();
    });

    await step("a rollback names its label, and does not claim the stopped server", async () => {
      await page.evaluate("location.hash = '#/deploys'");
      await page.click("#live button:text('Make live')");
      await page.click("#question-confirm");
      await watched.waitForText("#toast-text", '"v1" is live on the servers that answer');
    });

    await step("a version that is brought back does not claim the stopped server", async () => {
      await album.ask("PUT trip/a.txt", "newer");
      await owner.go("trip/a.txt");
      await page.locator("#rail :is(a, button):text-is('View')").click();
      await page.getByRole("button", { name: "Bring this one back" }).click();
      await watched.waitForText("#toast-text", " is back");
    });

    await step("a deletion does not claim the stopped server", async () => {
      await owner.go("trip/");
      await page.getByLabel("Select a.txt").check();
      await page.click("#selection-delete");
      await watched.waitForText("#toast-text", "a.txt deleted");
      assertEquals(await page.innerText("#toast-text"), "a.txt deleted");
    });
  },
});
