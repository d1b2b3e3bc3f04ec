/** The tab "Deploys": previews that are published, and deploys that are made live again or undone. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { needsBrowser } from "./browser.ts";
import { waitForFile, withRealScene } from "./real_scene.ts";
import { withScene } from "./scene.ts";

const live = "#live li[aria-current]";

Deno.test({
  name: "on the page, a preview can be opened, published or ended, and a deploy made live again, undone or given up",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ machine, servers: [server], sites: [first = "", second], accessFlags, watched }) => {
      const { page } = watched;
      await Deno.mkdir(machine.path("site"));
      const run = async (...words: string[]) => {
        const { code, stderr } = await machine.run([...words, ...server!.clientFlags, ...accessFlags]);
        assertEquals(code, 0, stderr);
      };
      const sync = async (text: string, ...flags: string[]) => {
        await Deno.writeTextFile(machine.path("site", "index.html"), text);
        await run("sync", "site/", "--to", "www/docs/", ...flags);
      };
      assertEquals(await page.isVisible("#deploys-tab"), false);
      await page.evaluate("location.hash = '#/deploys'");
      await watched.waitForText("#previews", "ring sync site/ --preview");
      await sync("old", "--label", "v1");
      await sync("new", "--preview", "--name", "pr-12", "--label", "v2");
      await page.click("#tabs a:text('Files')");
      await page.click("#tabs a:text('Deploys')");
      await watched.waitForText("#previews li", "pr-12, www/docs/, 1 file, v2");
      await watched.waitForText(live, "www/docs/, v1");
      for (const [width, height] of [[1440, 900], [390, 844]] as const) {
        await page.setViewportSize({ width, height });
        await watched.assertAccessible();
        assertEquals(await page.evaluate("document.documentElement.scrollWidth"), width);
      }
      assertMatch(await page.getAttribute("#previews a", "href") ?? "", /\/_ring\/preview\/pr-12-[^/]+\/docs\/$/);
      const [preview] = await Promise.all([
        page.context().waitForEvent("page"),
        page.click("#previews a:text('Open')"),
      ]);
      await preview.waitForURL(`${first}/docs/`);
      assertEquals(await preview.textContent("body"), "new");
      await preview.close();
      await waitForFile(`${second}/docs/index.html`, "old");

      await page.focus("#previews button");
      await page.keyboard.press("Enter");
      await waitForFile(`${second}/docs/index.html`, "new");
      await watched.waitForText("#toast-text", "The preview of www/docs/ is live on all servers");
      await watched.waitForText(live, "www/docs/, v2");
      await watched.waitForCount("#previews li", 0);
      assertEquals(await page.locator("#live li button").allTextContents(), ["Undo", "Make live"]);

      await page.click("#live button:text('Make live')");
      await watched.waitForText("#question-title", 'Make "v1" live?');
      assertStringIncludes(await page.innerText("#question-text"), "This restores www/docs/index.html.");
      await page.click("#question-cancel");
      await waitForFile(`${first}/docs/index.html`, "new");
      await page.click("#live button:text('Make live'):not([aria-disabled])");
      await page.click("#question-confirm");
      await waitForFile(`${second}/docs/index.html`, "old");
      await watched.waitForText(live, "www/docs/, v1");
      await watched.waitForCount("#live li", 3);

      await Deno.writeTextFile(machine.path("index.html"), "hotfix");
      await run("put", "index.html", "--to", "www/docs/");
      await run("put", "index.html", "--as", "www/docs/upload.html");
      await watched.waitForCount(live, 0);
      await page.click("#live li:first-child button:text('Make live')");
      await watched.waitForText("#question-text", 'The folder keeps 1 other file: "www/docs/upload.html".');
      await page.click("#question-confirm");
      await waitForFile(`${second}/docs/index.html`, "old");
      await watched.waitForText("#toast-text", "The folder keeps 1 other file");
      await page.click(`${live} button`);
      await waitForFile(`${second}/docs/index.html`, "hotfix");

      await sync("draft", "--preview", "--name", "fix/menu");
      await watched.waitForText("#previews li", "fix/menu, www/docs/");
      const url = await page.getAttribute("#previews a", "href") ?? "";
      await page.click("#previews button:text('End')");
      await page.click("#question-confirm");
      await watched.waitForCount("#previews li", 0);
      const ended = await fetch(url);
      assertEquals([ended.status, (await ended.text()).includes("ended")], [410, true]);

      await run("delete", "www/docs/index.html");
      await page.setViewportSize({ width: 1440, height: 900 });
      await page.click("#tabs a:text('Files')");
      await page.click("#bin-open");
      await page.click("dialog.bin button:text('Empty'):enabled");
      await watched.waitForText("#question-text", "cannot be made live");
      assertStringIncludes(await page.innerText("#question-text"), '"v2"');
      await page.click("#question-confirm");
      await watched.waitForText("dialog.bin", "deleted for good");
      await page.click("dialog.bin button:text('Close')");
      await page.click("#tabs a:text('Deploys')");
      await watched.waitForCount("#live li button", 0);
      await watched.waitForText("#live li", "Cannot be made live");
      watched.assertNoComplaint();
    }),
});

Deno.test({
  name: "older deploys come page by page, and a rollback that would be refused is not offered",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1, context: { viewport: { width: 390, height: 844 } } }, async (_ring, watched) => {
      const { page } = watched;
      const deploy = { folder: "www/", made: new Date().toISOString(), by: "ci" };
      const newest = { deploys: [{ ...deploy, id: "2al7ix8z2t", label: "a".repeat(200), isLive: true }], next: "1" };
      const older = { deploys: [{ ...deploy, id: "2al7ix8z2s" }] };
      await page.route("**/deploys.json", (route) => route.fulfill({ json: newest }));
      await page.route("**/deploys.json?before=1", (route) => route.fulfill({ json: older }));
      await page.route(
        "**/publish?id=2al7ix8z2s&dry-run=",
        (route) => route.fulfill({ json: { files: 2, refusal: "a.pdf would lose its password" } }),
      );
      await page.evaluate("location.hash = '#/deploys'");
      await watched.waitForText(live, "Live now, ci, 2al7ix8z2t");
      assertEquals(await page.evaluate("document.documentElement.scrollWidth"), 390);
      await page.click("#live button:text('Older')");
      await watched.waitForCount("#live li", 2);
      assertEquals(await page.locator("#live button").allTextContents(), ["Undo", "Make live"]);
      await page.click("#live button:text('Make live')");
      await watched.waitForText("#toast-text", "Not made live: a.pdf would lose its password");
      assertEquals(await page.isVisible("#question"), false);
    }),
});
