/** The page of a ring's owner, with the steps that tests of readers repeat. */
import type { Browser } from "playwright-core";
import { lastPart, parentOf } from "../../../lib/page/files/names.ts";
import type { startAlbum } from "./album.ts";
import { WatchedPage } from "./watched_page.ts";

export async function openAsOwner(browser: Browser, album: Awaited<ReturnType<typeof startAlbum>>) {
  const watched = await WatchedPage.open(browser, await album.linkOf("pass"));
  const { page } = watched;
  await page.waitForSelector("body.owner");

  /** Opens a folder or a file, and waits until the list is read. */
  async function go(name: string): Promise<void> {
    await page.evaluate(`location.hash = "#/files/${name}"`);
    const folder = name.endsWith("/") ? name : parentOf(name);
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
    await go(parentOf(name));
    await page.getByLabel(`Select ${lastPart(name)}`).check();
    await page.click("#selection-move");
    await answer(target, isCopy ? "other" : "confirm");
  }

  return { watched, page, go, answer, transfer, [Symbol.asyncDispose]: () => watched[Symbol.asyncDispose]() };
}
