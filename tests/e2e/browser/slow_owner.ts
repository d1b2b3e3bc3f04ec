/** The owner's page on a line that a test can hold up, with the steps of an impatient user. */
import type { Page } from "playwright-core";
import { png } from "../../features/photos/samples.ts";
import { eventually } from "../../support/eventually.ts";
import { startAlbum } from "./album.ts";
import { openBrowser } from "./browser.ts";
import { openAsOwner } from "./owner_page.ts";

/** Starts a ring with a site folder and a secret, and opens its page. */
export async function startSlowOwner() {
  await using resources = new AsyncDisposableStack();
  const album = resources.use(await startAlbum());
  const owner = resources.use(await openAsOwner(await openBrowser(), album));
  const { page, watched } = owner;
  const writes = recordWrites(page);

  /** Stores these files, each with a content of its own, and opens their folder. */
  async function fill(folder: string, names: readonly string[]): Promise<void> {
    for (const [index, name] of names.entries()) {
      await album.ask(
        `PUT ${encodeURI(folder + name)}`,
        name.endsWith(".png") ? png([8, 8], () => [index, 0, 0, 255]) : name,
      );
    }
    await owner.go(folder);
    await page.waitForSelector(`tr[data-name^='${folder}']`);
    writes.length = 0;
  }

  async function namesIn(folder: string): Promise<string[]> {
    return (await album.filesIn(folder)).map(({ name }) => name.slice(folder.length));
  }

  /** Holds back the requests to these URLs that change something. `release` lets them and all later ones pass. */
  async function hold(url: RegExp) {
    const { promise, resolve: release } = Promise.withResolvers<void>();
    let isReached = false;
    await page.route(url, async (route) => {
      if (route.request().method() !== "GET") {
        isReached = true;
        await promise;
      }
      await route.fallback();
    });
    return { release, reached: () => eventually(() => isReached, { what: `a request to ${url}`, withinMs: 60_000 }) };
  }

  /** Sends a double click whose second half comes after `between`, as if the page had been very quick. */
  async function clickTwice(selector: string, between: () => Promise<unknown>): Promise<void> {
    await page.click(selector);
    await between();
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
  }

  const said = (text: string) => watched.waitForText("#toast-text", text);
  const kept = resources.move();
  const steps = { fill, namesIn, hold, clickTwice, said };
  return { ...owner, ...steps, album, writes, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

/** Returns a list that gets each request of a page but GETs, such as `DELETE /a.txt`. */
export function recordWrites(page: Page): string[] {
  const writes: string[] = [];
  page.on("request", (request) => {
    if (request.method() !== "GET") writes.push(`${request.method()} ${new URL(request.url()).pathname}`);
  });
  return writes;
}
