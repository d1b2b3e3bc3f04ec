/** The history on the page: look at older versions, restore files, and undo changes. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { needsBrowser } from "./browser.ts";
import { putAsOwner } from "./owner.ts";
import { showChange } from "./owner_page.ts";
import { waitForFile, withRealScene } from "./real_scene.ts";

Deno.test({
  name: "older versions of a file, and deleted files, can be viewed and restored on the page",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ origins: [first = "", second = ""], watched }) => {
      const { page } = watched;
      await putAsOwner(`${first}/docs/a.txt`, "one");
      await putAsOwner(`${second}/docs/a.txt`, "two");
      await page.click("#files-body a[title='docs']");
      await page.click("#files-body a[title='a.txt']");
      await watched.waitForText("#panel .versions h3", "2 versions");
      await watched.waitForText("#panel pre", "two");
      await page.click("#panel .versions button");
      await watched.waitForText("#panel pre", "one");
      await watched.assertAccessible();
      await page.click("#panel button:text('Bring this one back')");
      await waitForFile(`${second}/docs/a.txt`, "one");
      await watched.waitForText("#panel .versions h3", "3 versions");

      await page.click("#panel button[aria-label='Delete']");
      await waitForFile(`${second}/docs/a.txt`, undefined);
      await page.click("#tabs a:text('History')");
      await (await showChange(page, "deleted docs/a.txt")).locator("a").click();
      await watched.waitForText("#panel", "It was deleted: ");
      await page.click("#panel .versions button >> nth=1");
      await watched.waitForText("#panel pre", "two");
      await page.click("#panel button:text('Bring this one back')");
      await waitForFile(`${first}/docs/a.txt`, "two");
      watched.assertNoComplaint();
    }),
});

Deno.test({
  name: "the history shows who has changed what, and can undo the changes of others",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ machine, servers: [server], origins: [first = ""], accessFlags, watched }) => {
      const { page } = watched;
      await Deno.mkdir(machine.path("site", "css"), { recursive: true });
      await Deno.writeTextFile(machine.path("site", "css", "a.css"), "a");
      await Deno.writeTextFile(machine.path("site", "css", "b.css"), "b");
      await server!.runClient(["--put", `${machine.path("site")}/`, "--to", "www/", ...accessFlags]);
      await page.click("#tabs a:text('History')");
      const entry = "#history-list li:has-text('added 2 files to www/css/')";
      await page.waitForSelector(entry);
      await page.waitForSelector("#history-list li:has-text('2 servers joined')");
      await page.click("#history-filters button:text('Files')");
      await watched.waitForCount("#history-list li", 1);
      for (const [width, height] of [[1440, 900], [390, 844]] as const) {
        await page.setViewportSize({ width, height });
        await watched.assertAccessible();
        assertEquals(await page.evaluate("document.documentElement.scrollWidth"), width);
      }
      await page.click(`${entry} button`);
      await watched.waitForText("#question-text", "deletes 2 files (www/css/a.css and www/css/b.css).");
      await page.click("#question-confirm");
      await waitForFile(`${first}/www/css/a.css`, undefined);
      await watched.waitForText("#toast-text", "2 files deleted");
      await page.waitForSelector("#history-list li.undone:has-text('added 2 files to www/css/')", {
        state: "attached",
      });
      await page.click("#toast-action");
      await waitForFile(`${first}/www/css/a.css`, "a");
      // This message comes after the files, and would replace the next one.
      await watched.waitForText("#toast-text", "2 files restored");

      // A time before the first file.
      await page.fill("#look-back-at", new Date(Date.now() + 60_000).toISOString().slice(0, 16));
      await page.click("#look-back button");
      await watched.waitForText("#toast-text", "Nothing has changed since");
      watched.assertNoComplaint();
    }),
});

Deno.test({
  name: "the history ignores an answer that arrives after a newer one",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ origins: [first = ""], watched }) => {
      const { page } = watched;
      const [held, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      await page.click("#tabs a:text('History')");
      await page.route("**/log.json*", async (route) => {
        const response = await route.fetch();
        held.resolve();
        await released.promise;
        await route.fulfill({ response, headers: { "x-late": "yes" } });
      }, { times: 1 });
      await putAsOwner(`${first}/a.txt`, "a");
      await held.promise;
      await putAsOwner(`${first}/b.txt`, "b");
      await watched.waitForText("#history-list", "b.txt");

      const late = page.waitForResponse((response) => "x-late" in response.headers());
      released.resolve();
      await (await late).finished();
      await page.evaluate("new Promise((drawn) => requestAnimationFrame(() => setTimeout(drawn)))");
      assertStringIncludes(await page.textContent("#history-list") ?? "", "b.txt");
    }),
});
