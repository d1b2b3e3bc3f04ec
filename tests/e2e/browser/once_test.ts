/** An action happens once, to the file that the user sees: with double clicks, held keys and a slow line. */
import { assertEquals } from "@std/assert";
import { needsBrowser } from "./browser.ts";
import { startSlowOwner } from "./slow_owner.ts";

Deno.test({
  name: "a double click or a held key acts once",
  ...needsBrowser(),
  async fn({ step }) {
    await using owner = await startSlowOwner();
    const { page, watched, fill, namesIn, clickTwice, said, writes } = owner;

    await step("the second click deletes no other file, and does not take the undo back", async () => {
      await fill("clicks/", ["a.txt", "b.txt"]);
      await clickTwice("[aria-label='Delete a.txt']", () => watched.waitForCount("tr[data-name]", 1));
      await said("a.txt deleted");
      await clickTwice("#toast-action", () => said("1 file restored"));
      assertEquals(await page.textContent("#toast-action"), "Redo");
      assertEquals(writes, ["DELETE /clicks/a.txt", "POST /_ring/undo"]);
      assertEquals(await namesIn("clicks/"), ["a.txt", "b.txt"]);
    });

    await step("a held Delete deletes one file, and a second Ctrl-Z does not delete it again", async () => {
      await fill("keys/", ["a.txt", "b.txt", "c.txt"]);
      await page.focus("a[title='a.txt']");
      await page.keyboard.down("Delete");
      await page.waitForSelector("a[title='b.txt']:focus");
      await page.keyboard.down("Delete");
      await page.keyboard.up("Delete");
      await said("a.txt deleted");
      await page.keyboard.press("Control+z");
      await said("1 file restored");
      await page.keyboard.press("Control+z");
      assertEquals(await page.textContent("#toast-text"), "1 file restored");
      assertEquals(writes, ["DELETE /keys/a.txt", "POST /_ring/undo"]);
      await page.click("#toast-action");
      await said("1 file deleted");
      assertEquals(await page.textContent("#toast-action"), "Undo");
    });

    await step("a held Enter does not confirm the question that it has opened", async () => {
      await page.click("#bin-open");
      await watched.waitForText("dialog.bin", "Today");
      await page.getByRole("button", { name: "Empty" }).focus();
      await page.keyboard.down("Enter");
      await watched.waitForText("#question-title", "for good");
      await page.focus("#question-confirm");
      await page.keyboard.down("Enter");
      await page.keyboard.up("Enter");
      assertEquals(await page.isVisible("#question"), true);
      await page.click("#question-cancel");
      await page.click("dialog.bin .primary");
    });

    await step("Delete spares the row that was just taken out of the selection", async () => {
      await fill("picked/", ["a.txt", "b.txt"]);
      await page.check("#files-select");
      await page.getByLabel("Select b.txt").uncheck();
      await page.keyboard.press("Delete");
      await said("deleted from all");
      assertEquals(await namesIn("picked/"), ["b.txt"]);
    });

    await step("the panel does not move the list, and shows the file at which a held arrow key ends", async () => {
      await fill("panel/", ["a.txt", "b.txt", "c.txt"]);
      const top = async () => (await page.locator("a[title='b.txt']").boundingBox())?.y;
      const before = await top();
      await page.click("a[title='a.txt']");
      await watched.waitForText("#panel h2", "a.txt");
      assertEquals(await top(), before);
      for (const action of ["down", "down", "up"] as const) await page.keyboard[action]("ArrowDown");
      await watched.waitForText("#panel h2", "c.txt");
      await page.keyboard.press("Home");
      await watched.waitForText("#panel h2", "a.txt");
    });

    await step("after a held arrow key, the viewer deletes the shown photo, and Ctrl-Z restores it", async () => {
      await fill("photos/", [..."abcdefgh"].map((letter) => `${letter}.png`));
      // Safari refuses the 101st change of the address.
      await page.evaluate(`{
        const { replaceState } = history;
        let count = 0;
        history.replaceState = (...parts) => {
          if (++count > 100) throw new DOMException("Too many", "SecurityError");
          replaceState.apply(history, parts);
        };
      }`);
      await page.click(".tiles a[title='c.png']");
      await page.evaluate(`for (const key of [...Array(100).fill(["Right", "Left"]).flat(), "Left"]) {
        document.dispatchEvent(new KeyboardEvent("keydown", { key: "Arrow" + key, repeat: true }));
      }`);
      assertEquals(await page.getAttribute(".frame img:last-child", "alt"), "b.png");
      await page.waitForURL(/photo=photos\/b\.png/);
      await clickTwice("#viewer-delete", () => watched.waitForText("#viewer-position", "2 of 7"));
      await said("b.png deleted");
      await page.keyboard.press("Control+z");
      await said("1 file restored");
      assertEquals(writes, ["DELETE /photos/b.png", "POST /_ring/undo"]);
      await watched.waitForText("#viewer-position", "3 of 8");
      await clickTwice("#viewer-before", () => watched.waitForText("#viewer-position", "2 of 8"));
      await watched.waitForText("#viewer-position", "1 of 8");
    });
  },
});

Deno.test({
  name: "on a slow line, an action shows that it is under way, and is not begun again",
  ...needsBrowser(),
  async fn({ step }) {
    await using owner = await startSlowOwner();
    const { page, watched, album, fill, namesIn, hold, said, writes } = owner;

    await step("a deletion, with a Ctrl-Z that comes before its end", async () => {
      await fill("slow/", ["a.txt", "b.txt"]);
      const line = await hold(/slow\/a\.txt/);
      await page.click("[aria-label='Delete a.txt']");
      assertEquals(await page.textContent("#toast-text"), "Deleting a.txt…");
      assertEquals(await page.getAttribute("tr.busy", "data-name"), "slow/a.txt");
      await page.click("[aria-label='Delete a.txt']");
      await page.getByLabel("Select b.txt").check();
      await page.keyboard.press("Control+z");
      line.release();
      await said("1 file restored");
      assertEquals(writes, ["DELETE /slow/a.txt", "POST /_ring/undo"]);
      assertEquals(await namesIn("slow/"), ["a.txt", "b.txt"]);
      assertEquals(await page.getByLabel("Select b.txt").isChecked(), true);
    });

    await step("a file that somebody else has deleted meanwhile gets no Undo", async () => {
      await fill("other/", ["a.txt", "b.txt"]);
      const line = await hold(/other\/a\.txt/);
      await page.click("[aria-label='Delete a.txt']");
      await album.ask("DELETE other/a.txt");
      line.release();
      await said("Already deleted: a.txt");
      assertEquals(await page.isVisible("#toast-action"), false);
    });

    await step("an Undo that gets no answer can be pressed again", async () => {
      await page.click("[aria-label='Delete b.txt']");
      await said("b.txt deleted");
      await page.route(/_ring\/undo/, (route) => route.abort(), { times: 1 });
      await page.click("#toast-action");
      await said("Not undone");
      await page.click("#toast-action");
      await said("1 file restored");
    });

    await step("a rename leaves the user in the folder that was opened meanwhile", async () => {
      await fill("old/", ["a.txt"]);
      const line = await hold(/old\/a\.txt/);
      await owner.go("old/a.txt");
      await page.click("#panel [aria-label='Rename or move']");
      await owner.answer("b.txt");
      await said("Renaming a.txt…");
      await owner.go("slow/");
      line.release();
      await said("Renamed to old/b.txt");
      assertEquals(new URL(page.url()).hash, "#/files/slow/");
    });

    await step("a link is made once", async () => {
      await fill("shared/", ["a.txt"]);
      const line = await hold(/_ring\/share\?/);
      await page.click("#share");
      await page.press("#sharing-name", "Enter");
      await page.waitForSelector(".sharing .primary[aria-disabled]");
      await page.press("#sharing-name", "Enter");
      line.release();
      await page.waitForSelector("dialog.share img.code");
      assertEquals(writes, ["POST /_ring/share"]);
      await page.keyboard.press("Escape");
    });

    await step("an undo in the history is sent once", async () => {
      await fill("history/", ["a.txt", "b.txt"]);
      await page.click("[aria-label='Delete a.txt']");
      const button = "#lately button[aria-label$='deleted history/a.txt']";
      const line = await hold(/_ring\/undo/);
      await page.click(button);
      assertEquals(await page.textContent("#toast-text"), "Undoing…");
      await page.click(button);
      line.release();
      await said("1 file restored");
      assertEquals(writes.slice(1), ["POST /_ring/undo", "POST /_ring/undo"], "a dry run, and the undo");
    });

    await step("two questions get an answer each", async () => {
      await fill("asked/", ["a.txt", "b.txt"]);
      const line = await hold(/_ring\/judge/);
      for (const name of ["a.txt", "b.txt"]) {
        await page.getByLabel(`Select ${name}`).check();
        await page.click("#selection-move");
        await owner.answer("www");
        await page.click("#selection-clear");
      }
      line.release();
      await watched.waitForText("#question-title", "www/ is public");
      await page.click("#question-confirm");
      await said("1 file moved");
      await page.click("#question-cancel");
      await watched.waitForCount("tr.busy", 0);
      assertEquals((await namesIn("www/")).length, 1);
    });
  },
});
