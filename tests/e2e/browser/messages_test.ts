/** Every message and its buttons can be seen and reached, and each user sees only controls that are of use. */
import { assert, assertEquals } from "@std/assert";
import type { Page } from "playwright-core";
import { jpeg } from "../../features/photos/samples.ts";
import { eventually } from "../../support/eventually.ts";
import { chosenFile, startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { openAsOwner } from "./owner_page.ts";
import { WatchedPage } from "./watched_page.ts";

const screens = [{ width: 360, height: 640 }, { width: 820, height: 600 }, { width: 1440, height: 900 }] as const;
const [narrow, , wide] = screens;

const longName = `${"Quarterly_report_".repeat(6)}final.txt`;

/** Asserts that these elements are on the screen and on top, after the page has scrolled as far as they need. */
async function assertOnTop(page: Page, selector: string): Promise<void> {
  const findCovered = `[...document.querySelectorAll(${JSON.stringify(selector)})]
    .filter((part) => part.checkVisibility()).map((part) => {
      part.scrollIntoView({ block: "center" });
      const { left, right, top, bottom } = part.getBoundingClientRect();
      const [x, y] = [(left + right) / 2, (top + bottom) / 2];
      const points = [[left + 2, y], [right - 2, y], [x, top + 2], [x, bottom - 2]];
      const isOnTop = points.every((point) => part.contains(document.elementFromPoint(...point)));
      return isOnTop && part.scrollWidth <= part.clientWidth + 1 ? "" : part.outerHTML;
    })`;
  let found: string[] = [];
  // Panels and messages slide in.
  await eventually(async () => {
    found = await page.evaluate<string[]>(findCovered);
    return found.length > 0 && found.every((covered) => covered === "");
  }, { withinMs: 5000 }).catch((cause) => {
    throw new Error(`Covered or missing at ${page.viewportSize()?.width} px: ${selector}\n${found}`, { cause });
  });
}

/** Presses Tab until an element has the focus. */
async function tabTo(page: Page, selector: string, pressesMax: number): Promise<void> {
  for (let presses = 0; await page.locator(`${selector}:focus`).count() === 0; presses++) {
    assert(presses < pressesMax, `${pressesMax} presses of Tab do not reach ${selector}`);
    await page.keyboard.press("Tab");
  }
}

Deno.test({
  name: "messages are in reach",
  ...needsBrowser(),
  async fn({ step }) {
    await using album = await startAlbum();
    for (let index = 10; index < 40; index++) await album.ask(`PUT Docs/${index}.txt`, "text");
    for (let index = 0; index < 12; index++) await album.ask(`PUT Docs/old${index}.txt`, "old");
    for (let index = 0; index < 12; index++) await album.ask(`DELETE Docs/old${index}.txt`);
    for (const name of ["a", "b", "c", "d"]) await album.ask(`PUT Photos/${name}.jpg`, jpeg());
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;
    // A message stays for ten seconds, which a busy machine may need.
    await page.addInitScript(
      "{ const set = setTimeout; window.setTimeout = (act, ms) => ms === 10_000 ? 0 : set(act, ms); }",
    );
    const deleteLong = async () => {
      await album.ask(`PUT Docs/${longName}`, "long");
      await page.setViewportSize(wide);
      await page.reload();
      await owner.go(`Docs/${longName}`);
      await page.click("#panel [aria-label=Delete]");
      await watched.waitForText("#toast-text", "deleted");
    };
    const isRestored = () => watched.waitForText("#toast-text", "restored");
    const clickAll = (...selectors: string[]) => async () => {
      for (const selector of selectors) await page.click(selector);
    };

    /** The way to each thing that may cover a message, and its own controls, which the message must not cover. */
    const covers: Record<string, [() => Promise<unknown>, string]> = {
      "a selection": [() => page.getByLabel("Select 10.txt").check(), "#selection button, #tabs a"],
      "a selection of photos": [async () => {
        await owner.go("Photos/");
        await clickAll("#album-choose", ".tiles a[title='a.jpg']")();
      }, "#selection button"],
      "the panel of a file": [() => owner.go("Docs/10.txt"), "#panel :is(a, button)"],
      "the viewer": [async () => {
        await owner.go("Photos/");
        await page.click(".tiles a[title='a.jpg']");
      }, "#viewer header button"],
      "the deleted files": [clickAll("#bin-open"), "dialog.bin > .buttons button"],
      "a question above a dialog": [clickAll("#bin-open", "dialog.bin button:text('Empty')"), "#question form button"],
      "the dialog for links": [clickAll("#share"), "dialog.share :is(header, form) :is(button, select)"],
      "the list of who has access": [clickAll("#who summary", "#who-access"), "dialog.access > div button"],
    };
    for (const [name, [open, controls]] of Object.entries(covers)) {
      await step(`with ${name}`, async () => {
        await deleteLong();
        await open();
        for (const screen of screens) {
          await page.setViewportSize(screen);
          await assertOnTop(page, controls);
          await assertOnTop(page, "#toast :is(p, button)");
        }
        await page.setViewportSize(narrow);
        await watched.assertAccessible();
        await tabTo(page, "#toast-action", 30);
        await page.keyboard.press("Enter");
        await isRestored();
        while (await page.locator("dialog[open]").count() > 0) await page.keyboard.press("Escape");
        await assertOnTop(page, "#toast :is(p, button)");
      });
    }

    await step("a refused rename in the panel of a phone says why", async () => {
      await page.setViewportSize(narrow);
      await owner.go("Docs/10.txt");
      await page.getByLabel("Rename or move").click();
      await owner.answer("/_ring/10.txt");
      await watched.waitForText("#toast-text", "Not renamed");
      await assertOnTop(page, "#toast-text");
    });

    await step("a long name stays within Recent changes", async () => {
      await deleteLong();
      await watched.waitForText("#lately li", longName);
      const textEnd = `(() => {
        const range = new Range();
        range.selectNodeContents(document.querySelector("#lately"));
        return range.getBoundingClientRect().right <= document.querySelector("#rail").getBoundingClientRect().right;
      })()`;
      assert(await page.evaluate(textEnd));
    });

    await step("Tab leads from a row to the buttons of the selection, and Shift+Tab back", async () => {
      await page.click("#toast-close");
      await page.focus("a[title='12.txt']");
      await page.keyboard.press("Space");
      await tabTo(page, "#selection-download", 3);
      await page.keyboard.press("Shift+Tab");
      await watched.waitForCount("a[title='12.txt']:focus", 1);
      await page.keyboard.press("Space");
      await tabTo(page, "a[title='13.txt']", 4);
    });

    await step("a refused upload has its name and its reason on a phone", async () => {
      await page.setViewportSize(narrow);
      const detail = "This server has no space for the file, and neither has any other one that is live";
      await page.route(/\/refused\.txt|_ring\/put/, (route) => route.fulfill({ status: 403, json: { detail } }));
      await page.setInputFiles("#choose-files-input", chosenFile("refused.txt", "no"));
      await watched.waitForText("#uploads .failed", "no space");
      await assertOnTop(page, "#uploads .failed :is(.words > :first-child, small)");
    });
  },
});

Deno.test({
  name: "guests and the users of keys see controls that fit",
  ...needsBrowser(),
  async fn({ step }) {
    await using album = await startAlbum();
    const browser = await openBrowser();
    for (const name of ["a", "b", "c", "d"]) await album.ask(`PUT Photos/Alps/${name}.jpg`, jpeg());

    await step("a guest is asked before a deletion in the viewer", async () => {
      await using guest = await album.open(browser, await album.linkOf("share?folder=Photos/Alps/&kind=write"));
      const { page } = guest;
      await page.tap("a[title='a.jpg']");
      await page.tap("#viewer-delete");
      await guest.waitForText("#question[open]", "Delete a.jpg for everybody?");
      await page.tap("#question-cancel");
      await guest.waitForCount("#toast:visible", 0);
      assertEquals((await album.filesIn("Photos/")).length, 4);
      await page.tap("#viewer-delete");
      await page.tap("#question-confirm");
      await guest.waitForText("#toast-text", "deleted");
      await assertOnTop(page, "#toast :is(p, button)");
      assertEquals((await album.filesIn("Photos/")).length, 3);
    });

    await step("the logo leads a guest to the album", async () => {
      await album.ask("PUT Photos/Alps/more/c.jpg", jpeg());
      await using guest = await album.open(browser, await album.linkOf("share?folder=Photos/Alps/&kind=album"));
      await guest.page.tap("a[title=more]");
      await guest.waitForText("#album h1", "more");
      await guest.page.tap(".brand");
      await guest.waitForText("#album h1", "Alps");
      await assertOnTop(guest.page, "#choose-files");
    });

    await step("an empty album offers Download all only after its first file", async () => {
      await using guest = await album.open(browser, await album.linkOf("share?folder=Lake/&kind=album"));
      await guest.page.waitForSelector("#files-empty");
      assertEquals(await guest.page.isVisible("#download-all"), false);
      await album.ask("PUT Lake/a.jpg", jpeg());
      await guest.page.waitForSelector("#download-all");
    });

    await step("the page of a key has none of the owner's parts, before its script and its status", async () => {
      const { password } = JSON.parse((await album.run(["key", "add", "ada", "--read", "Photos/", "--json"])).stdout);
      await using user = await WatchedPage.open(browser, `${album.line.origin}/_ring/login`);
      const { page } = user;
      const [script, status] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      await page.route("**/page.js", (route) => script.promise.then(() => route.continue()));
      await page.route("**/status.json*", (route) => status.promise.then(() => route.continue()));
      await page.fill("#secret", password);
      await page.keyboard.press("Enter");
      const ownerParts = page.locator(":is(#tabs, #rest, #choose-files, #new-folder, #share):visible");
      await page.waitForSelector("#files-search");
      assertEquals(await ownerParts.count(), 0);
      script.resolve();
      await page.waitForSelector("tr[data-name='Photos/']");
      assertEquals(await ownerParts.count(), 0);
      status.resolve();
      await page.waitForSelector("#who");
    });
  },
});
