/** The page of a ring's owner, with the steps that tests of readers repeat. */
import type { Browser, Page } from "playwright-core";
import { lastPart } from "../../../lib/page/files/names.ts";
import { folderAbove } from "../../../lib/protocol/records/name.ts";
import { eventually } from "../../support/eventually.ts";
import type { startAlbum } from "./album.ts";
import { WatchedPage } from "./watched_page.ts";

export async function openAsOwner(browser: Browser, album: Awaited<ReturnType<typeof startAlbum>>) {
  const watched = await WatchedPage.open(browser, await album.linkOf("pass"));
  const { page } = watched;
  await page.waitForSelector("body.owner");

  /** Opens a folder or a file, and waits until the list is read. */
  async function go(name: string): Promise<void> {
    await page.evaluate(`location.hash = "#/files/${name}"`);
    const folder = name.endsWith("/") ? name : folderAbove(name);
    await watched.waitForText("#crumbs [aria-current]", lastPart(folder).slice(0, -1) || "All files");
    await page.waitForSelector("#files:not([aria-busy=true])");
  }

  /** Types a text into the open question, and presses one of its buttons. */
  async function answer(text: string, button = "confirm"): Promise<void> {
    await page.fill("#question-input", text);
    await page.click(`#question-${button}`);
  }

  /** Moves or copies a file or a folder with the dialog. */
  async function transfer(name: string, { target, isCopy }: { target: string; isCopy?: boolean }): Promise<void> {
    await go(folderAbove(name));
    await page.getByLabel(`Select ${lastPart(name)}`, { exact: true }).check();
    await page.click("#selection-move");
    await answer(target, isCopy ? "other" : "confirm");
  }

  return { watched, page, go, answer, transfer, [Symbol.asyncDispose]: () => watched[Symbol.asyncDispose]() };
}

/** Opens the sittings in the history until a change is visible. Returns its row. */
export async function showChange(page: Page, text: string) {
  const row = page.locator("#history-list li:not(:has(li))", { hasText: text }).last();
  await eventually(async () => {
    await page.evaluate(
      "document.querySelectorAll('#history-list [aria-expanded=false]').forEach((one) => one.click())",
    );
    return await row.isVisible();
  }, { what: `"${text}" in the history`, withinMs: 60_000 });
  return row;
}
