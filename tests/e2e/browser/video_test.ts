/** A run of `ring grade` in the lab. */
import { assertEquals } from "@std/assert";
import { pathToFileURL } from "node:url";
import { buildLab } from "../../../lib/build/lab.ts";
import { labPage } from "../../../lib/cli/teaching/lab_links.ts";
import { encodeFilm, filmOf } from "../../../lib/teaching/grade/film.ts";
import { tasks } from "../../../lib/teaching/grade/tasks.ts";
import template from "../../../lib/teaching/grade/templates/node.js" with { type: "text" };
import { bugs } from "../../teaching/grade/bugs.ts";
import { firstBroken } from "../../teaching/grade/script_program.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { serveFiles } from "./serve_files.ts";
import { WatchedPage } from "./watched_page.ts";

const desktop = { viewport: { width: 1400, height: 900 }, reducedMotion: "reduce" } as const;

Deno.test({
  name: "the file that ring grade writes shows its run without a server, step by step",
  ...needsBrowser(),
  async fn() {
    const file = await Deno.makeTempFile({ suffix: ".html" });
    try {
      const film = filmOf(await firstBroken(template));
      await Deno.writeTextFile(file, await labPage(await encodeFilm(film)));
      const address = pathToFileURL(file).href;
      await using watched = await WatchedPage.open(await openBrowser(), address, desktop);
      const { page } = watched;
      await watched.waitForText("#verdict", "A says that there is no dog.txt");
      await watched.waitForText('.server[data-id="B"]', 'dog.txt "red 1"');
      await watched.assertAccessible();
      for (const [, text] of film.lines.slice(0, -1).toReversed()) {
        await page.click("#back");
        await watched.waitForText("#step", text);
      }
      await watched.waitForCount(".server", 1);
      await page.selectOption("#speed", "4");
      await page.click("#play");
      await watched.waitForText("#centre-title", "Here it breaks");
      watched.assertNoComplaint();
    } finally {
      await Deno.remove(file);
    }
  },
});

Deno.test({
  name: "the lab opens a link to a run, shows a student's text as text, and reports a damaged link",
  ...needsBrowser(),
  async fn() {
    const source = bugs.find(({ task }) => task === 8)?.source ?? "";
    const marked = source.replaceAll('"INSERT"', '"<img src=x>"');
    const fragment = await encodeFilm(filmOf(await firstBroken(marked, { tasks: tasks.slice(7) })));
    await using site = serveFiles(await buildLab());
    await using watched = await WatchedPage.open(await openBrowser(), `${site.origin}/`, desktop);
    const { page } = watched;
    await page.goto(`${site.origin}/#${fragment}`);
    await watched.waitForCount(".server.dead", 1);
    await watched.waitForText("#journal", "B → A: <img src=x>");
    assertEquals(await page.locator("main img").count(), 0);
    await page.goto(`${site.origin}/#${fragment.slice(0, 200)}`);
    await watched.waitForText("body", "This link is damaged.");
    watched.assertNoComplaint();
  },
});
