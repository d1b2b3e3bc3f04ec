/** Previews that are published on the page, and undone. */
import { assertEquals } from "@std/assert";
import { needsBrowser } from "./browser.ts";
import { waitForFile, withRealScene } from "./real_scene.ts";

Deno.test({
  name: "a preview can be opened, published and undone on the page",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ machine, servers: [server], sites: [first = "", second], accessFlags, watched }) => {
      const { page } = watched;
      await Deno.mkdir(machine.path("site"));
      await Deno.writeTextFile(machine.path("site", "index.html"), "new");
      assertEquals(await page.isVisible("#deploys-tab"), false);
      await page.evaluate("location.hash = '#/deploys'");
      await watched.waitForText("#previews", "ring sync site/ --preview");
      const { code } = await server!.runClient(["--sync", "site", "--preview", "--to", "www/docs/", ...accessFlags]);
      assertEquals(code, 0);
      await page.click("#tabs a:text('Files')");
      await page.click("#tabs a:text('Deploys')");
      await watched.waitForText("#previews li", "www/docs/, 1 file");
      for (const [width, height] of [[1440, 900], [390, 844]] as const) {
        await page.setViewportSize({ width, height });
        await watched.assertAccessible();
        assertEquals(await page.evaluate("document.documentElement.scrollWidth"), width);
      }
      const [preview] = await Promise.all([
        page.context().waitForEvent("page"),
        page.click("#previews a:text('Open')"),
      ]);
      await preview.waitForURL(`${first}/docs/`);
      assertEquals(await preview.textContent("body"), "new");
      await preview.close();
      await waitForFile(`${second}/docs/index.html`, undefined);

      await page.focus("#previews button");
      await page.keyboard.press("Enter");
      await waitForFile(`${second}/docs/index.html`, "new");
      await watched.waitForText("#toast-text", "The preview of www/docs/ is live on all servers");
      await watched.waitForText("#live li", "added www/docs/index.html");
      await watched.waitForCount("#previews li", 0);
      await page.click("#live button:text('Undo')");
      await page.click("#question-confirm");
      await waitForFile(`${second}/docs/index.html`, undefined);
      await page.waitForSelector("#live li.undone");
      watched.assertNoComplaint();
    }),
});
