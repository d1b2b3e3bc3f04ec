/** An earlier state of a folder, viewed and restored on the page. */
import { assertEquals } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { needsBrowser } from "./browser.ts";
import { putAsOwner } from "./owner.ts";
import { waitForFile, withRealScene } from "./real_scene.ts";

Deno.test({
  name: "the page shows an earlier state of a folder, with mouse or keyboard, and restores it",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ origins: [first = "", second = ""], watched }) => {
      const { page } = watched;
      await putAsOwner(`${first}/docs/a.txt`, "one");
      const then = Date.now() + 1;
      await eventually(() => Date.now() > then, { what: "the next millisecond" });
      await putAsOwner(`${first}/docs/a.txt`, "two");
      await putAsOwner(`${first}/docs/b.txt`, "new");
      await page.click("#files-body a[title='docs']");
      await page.waitForSelector("#files-body a[title='b.txt']");

      await page.focus("#past-open");
      await page.keyboard.press("Enter");
      await watched.waitForText("#state h1", "As it was ");
      await watched.waitForText("#files-empty", "There was nothing here then");
      await page.keyboard.press("ArrowRight");
      const text = await page.evaluate(
        `new Date(${then} - new Date().getTimezoneOffset() * 60000).toISOString().slice(0, 23)`,
      );
      await page.fill("#past-date", String(text));
      await page.locator("#past-date").blur();
      await watched.waitForText("#files-body", "changed since");
      await watched.waitForCount("#files-body tr", 1);
      await watched.waitForText("#state .why", "1 file in docs/ then.");
      for (const [width, height] of [[1440, 900], [390, 844]] as const) {
        await page.setViewportSize({ width, height });
        await watched.assertAccessible();
        assertEquals(await page.evaluate("document.documentElement.scrollWidth"), width);
      }
      await page.click("#past .primary");
      await page.click("#question-confirm");
      await waitForFile(`${second}/docs/a.txt`, "one");
      await waitForFile(`${second}/docs/b.txt`, undefined);
      await watched.waitForText("#state h1", "All 3 servers");
      await page.click("#toast-action");
      await waitForFile(`${second}/docs/b.txt`, "new");
      await page.waitForSelector("#files-body a[title='b.txt']");
      watched.assertNoComplaint();
    }),
});
