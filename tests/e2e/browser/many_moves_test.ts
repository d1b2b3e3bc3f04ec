/** Many files move with few requests, and with progress. */
import { assertEquals } from "@std/assert";
import { needsBrowser } from "./browser.ts";
import { startSlowOwner } from "./slow_owner.ts";

Deno.test({
  name: "a selection of many files moves in lists",
  ...needsBrowser(),
  async fn({ step }) {
    await using owner = await startSlowOwner();
    const { page, watched, album, fill, namesIn, hold, said, writes } = owner;
    const moveAll = async (target: string) => {
      await page.check("#files-select");
      await page.click("#selection-move");
      await owner.answer(target);
    };

    await step("with progress, the gains of links, and one Undo", async () => {
      const names = Array.from({ length: 150 }, (_, index) => `${100 + index}.txt`);
      await album.ask("PUT shared/first.txt", "first");
      await album.ask("POST _ring/share?folder=shared/&kind=read&name=Oma");
      await fill("many/", names);
      await watched.waitForText("#files-summary", "150 files");
      const line = await hold(/_ring\/move/);
      await moveAll("shared");
      await line.reached();
      assertEquals(await page.textContent("#toast-text"), "Moving 150 files: 1 of 150");
      line.release();
      await said('150 files moved to shared/. The guests of the link "Oma" can now read 150 files');
      const [judge, move] = ["POST /_ring/judge", "POST /_ring/move"];
      assertEquals(writes, [judge, judge, "MOVE /many/100.txt", move, move]);
      await page.click("#toast-action");
      await said("150 files moved back");
      assertEquals([await namesIn("many/"), await namesIn("shared/")], [names, ["first.txt"]]);
    });

    await step("a taken name keeps only its own file back", async () => {
      await album.ask("PUT target/b.txt", "other");
      await fill("some/", ["a.txt", "b.txt", "c.txt", "inner/d.txt"]);
      await watched.waitForText("#files-summary", "4 files");
      await moveAll("target");
      await watched.waitForText("#question-title", "Another b.txt");
      await page.click("#question-cancel");
      await said("1 file not moved: there is already a file named target/b.txt");
      assertEquals(await namesIn("some/"), ["b.txt"]);
      assertEquals(await namesIn("target/"), ["a.txt", "b.txt", "c.txt", "inner/d.txt"]);
    });

    await step("a move into the site asks first, also if the server refuses one of its files", async () => {
      await album.ask("PUT www/index.html", "start");
      await fill("private/", ["a.txt", "b.txt"]);
      await page.route(/_ring\/judge\?as=/, (route) => route.fulfill({ json: { refusal: "Not a.txt" } }));
      await moveAll("www");
      await watched.waitForText("#question-text", "This publishes private files");
      await page.click("#question-cancel");
      await page.waitForSelector("#toast", { state: "hidden" });
      assertEquals(await namesIn("www/"), ["index.html"]);
    });
  },
});
