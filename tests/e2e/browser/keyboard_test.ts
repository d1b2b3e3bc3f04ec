/** The page for people who use only a keyboard: the focus moves to the next step, and is never lost. */
import { assertMatch } from "@std/assert";
import { needsBrowser } from "./browser.ts";
import { putAsOwner } from "./owner.ts";
import { waitForFile, withRealScene } from "./real_scene.ts";
import { withScene } from "./scene.ts";
import type { WatchedPage } from "./watched_page.ts";

/** Waits until the focus is on an element that this selector finds. */
async function waitForFocus({ page }: WatchedPage, selector: string): Promise<void> {
  await page.waitForSelector(`${selector}:focus`);
}

Deno.test({
  name: "the link “Skip to content” does not leave the folder that is shown",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1, files: 3 }, async (_ring, watched) => {
      const { page } = watched;
      await page.click("#files-body a[title='photos']");
      await watched.waitForCount("#files-body tr", 3);
      await page.focus("#skip");
      await page.keyboard.press("Enter");
      await waitForFocus(watched, "#main");
      assertMatch(page.url(), /#\/files\/photos\/$/);
    }),
});

Deno.test({
  name: "Enter on the row of a file opens its panel, and Escape returns to the row",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 2, files: 200 }, async (_ring, watched) => {
      const { page } = watched;
      for (const width of [1440, 390]) {
        await page.setViewportSize({ width, height: 844 });
        await page.evaluate("location.hash = '#/files/photos/'");
        await watched.waitForText("#files-summary", "200 files");
        await page.focus("#files-search");
        await page.keyboard.press("ArrowDown");
        await waitForFocus(watched, "a[title='00000.jpg']");
        await page.keyboard.press("End");
        await waitForFocus(watched, "a[title='00199.jpg']");
        await page.keyboard.press("ArrowUp");
        await page.keyboard.press("Enter");
        await waitForFocus(watched, "#panel h2:text('00198.jpg')");
        await page.keyboard.press("Escape");
        await waitForFocus(watched, "a[title='00198.jpg']");
        await page.keyboard.press("Home");
        await waitForFocus(watched, "a[title='00000.jpg']");
      }
      // A server in the circle opens its panel in place of the circle.
      await page.setViewportSize({ width: 1440, height: 844 });
      await page.focus("#picture .server:last-child");
      await page.keyboard.press("Enter");
      await waitForFocus(watched, "#panel h2");
    }),
});

Deno.test({
  name: "after the browser's Back button, the focus is on the folder that the user has just closed",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1, files: 300 }, async (ring, watched) => {
      const { page } = watched;
      const [server] = ring.servers;
      if (server !== undefined) ring.put(server, "albums/1.txt");
      await page.waitForSelector("#files-body a[title='albums']");
      await page.focus("#files-body a[title='photos']");
      await page.keyboard.press("Enter");
      await watched.waitForText("#files-summary", "300 files");
      await waitForFocus(watched, "a[title='00000.jpg']");
      await page.goBack();
      await waitForFocus(watched, "a[title='photos']");
    }),
});

Deno.test({
  name: "a screen reader announces how many files a search has found",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1, files: 3 }, async (_ring, watched) => {
      await watched.page.keyboard.press("/");
      await watched.page.keyboard.type("00002");
      await watched.waitForText("#announcer", "1 file found");
      await watched.page.keyboard.type("x");
      await watched.waitForText("#announcer", "No file has “00002x” in its name");
    }),
});

Deno.test({
  name: "a file can be renamed, deleted and restored with the keyboard",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ origins, watched }) => {
      const { page } = watched;
      await putAsOwner(`${origins[0]}/docs/old.txt`, "text");
      await page.click("a[title='docs']");
      await page.focus("a[title='old.txt']");
      await page.keyboard.press("Enter");
      await waitForFocus(watched, "#panel h2");
      await page.focus("#panel button[aria-label='Rename or move']");
      await page.keyboard.press("Enter");
      await page.keyboard.type("new");
      await page.keyboard.press("Enter");
      await watched.waitForText("#toast-text", "Renamed to docs/new.txt");
      await watched.waitForText("#panel h2", "new.txt");
      await watched.waitForText("#panel dl", "4 B");

      await page.keyboard.press("Escape");
      await page.focus("a[title='new.txt']");
      await page.keyboard.press("Delete");
      await waitForFile(`${origins[1]}/docs/new.txt`, undefined);
      await watched.waitForText("#toast-text", "new.txt deleted from all servers");
      await waitForFocus(watched, "#files-search");
      await page.keyboard.press("Control+z");
      await waitForFile(`${origins[1]}/docs/new.txt`, "text");

      await watched.waitForText("#lately", "undid a change: restored docs/new.txt");
      await page.focus("#lately button[aria-label$='undid a change: restored docs/new.txt']");
      await page.keyboard.press("Enter");
      await watched.waitForText("#question-title", "Undo this, and delete 1 file?");
      await page.keyboard.press("Tab");
      await page.keyboard.press("Enter");
      await waitForFile(`${origins[1]}/docs/new.txt`, undefined);
      await watched.waitForText("#lately", "undid a change: deleted docs/new.txt");
      await waitForFocus(watched, "#lately");
      watched.assertNoComplaint();
    }),
});
