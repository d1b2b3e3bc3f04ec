/** Notes and PDFs on a phone. `../three_browsers/walk.ts` checks that each engine draws a PDF. */
import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { eventually } from "../../support/eventually.ts";
import { greenPdf } from "../three_browsers/pdf.ts";
import { needsBrowser } from "./browser.ts";
import { putAsOwner } from "./owner.ts";
import { withPlainScene, withRealScene } from "./real_scene.ts";

Deno.test({
  name: "notes, PDFs and the history can be read on a phone",
  ...needsBrowser(),
  fn: (test) =>
    withRealScene(async ({ origins: [origin = ""], watched }) => {
      const { page } = watched;
      const show = async (name: string, body: BodyInit) => {
        await putAsOwner(`${origin}/${name}`, body);
        await page.evaluate(`location.hash = "#/files/${name}"`);
        await watched.waitForText("#panel h2", name);
      };
      await page.setViewportSize({ width: 390, height: 800 });

      await test.step("a note is decoded and wrapped, or says that it is not in UTF-8", async () => {
        const text = "Grüße aus Köln. ".repeat(20);
        await show("old.txt", Buffer.from(text, "latin1"));
        await watched.waitForText("#panel pre", "This file is not in UTF-8");
        // The preview ends inside a character.
        await show("long.txt", `a${"ü".repeat(1500)}`);
        await watched.waitForText("#panel pre", "aüü");
        assertEquals(await page.textContent("#panel pre"), `a${"ü".repeat(749)}`);
        await show("note.txt", Buffer.from(`\ufeff${text}`, "utf16le"));
        await watched.waitForText("#panel pre", "Grüße aus Köln");
        assertEquals(await page.locator("#panel pre").evaluate((note) => note.scrollWidth - note.clientWidth), 0);
        await watched.assertAccessible();
      });
      await test.step("a PDF is in a frame, and in a browser without a viewer it is a link", async () => {
        await show("a.pdf", greenPdf("A"));
        await page.waitForSelector(".preview iframe");
        await watched.assertAccessible();
        await eventually(async () => {
          await page.keyboard.press("Tab");
          return await page.locator("#panel a:focus", { hasText: "Open" }).count() === 1;
        }, { what: "the focus to pass the frame" });
        await page.evaluate(`Object.defineProperty(navigator, "pdfViewerEnabled", { value: false }), 0`);
        await show("b.pdf", greenPdf("B"));
        await watched.waitForText(".preview a[href*='b.pdf']", "Read this PDF");
        await watched.assertAccessible();
        await watched.waitForCount(".preview iframe", 0);
      });
      await test.step("the text of the history has most of the width", async () => {
        await page.evaluate(`location.hash = "#/history"`);
        const text = page.locator("#history-list li:has(> button) > div").first();
        // The list has no box until its view is shown.
        const { width } = await eventually(async () => await text.boundingBox() ?? undefined);
        assert(width > 0.75 * 390, `${width}`);
        await watched.assertAccessible();
      });
    }),
});

Deno.test({
  name: "in a plain ring, a file that _headers turns into a page gets no frame",
  ...needsBrowser(),
  fn: () =>
    withPlainScene(async ({ origins: [origin = ""], watched }) => {
      const { page } = watched;
      await page.setViewportSize({ width: 390, height: 800 });
      await putAsOwner(`${origin}/_headers`, "/page.pdf\n  Content-Type: text/html\n");
      await putAsOwner(`${origin}/page.pdf`, "<script>top.hasRun = true</script>");
      const asked = page.waitForResponse(/page\.pdf\?content/);
      await page.evaluate(`location.hash = "#/files/page.pdf"`);
      await watched.waitForText("#panel h2", "page.pdf");
      assertEquals((await asked).headers()["content-type"], "text/html");
      await watched.assertAccessible();
      assertEquals(await page.evaluate("[frames.length, 'hasRun' in window]"), [0, false]);
    }),
});
