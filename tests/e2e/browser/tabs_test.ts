/** Tabs that stay open: many of them in one browser, and one that outlives an upgrade. */
import { assertEquals } from "@std/assert";
import type { Page } from "playwright-core";
import { eventually } from "../../support/eventually.ts";
import { needsBrowser } from "./browser.ts";
import { withScene } from "./scene.ts";

/** A script that hides or shows a tab. Under Playwright, all tabs are visible. */
function setHidden(isHidden: boolean): string {
  return `Object.defineProperty(document, "hidden", { value: ${isHidden}, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));`;
}

/** Opens the address of a page in another tab. Its long timers never fire, so no tab sleeps because time has passed. */
async function openBeside(page: Page, ...scripts: readonly string[]): Promise<Page> {
  const tab = await page.context().newPage();
  const withoutLongTimers =
    "{ const set = setTimeout; window.setTimeout = (act, ms) => ms >= 10_000 ? 0 : set(act, ms); }";
  for (const script of [withoutLongTimers, ...scripts]) await tab.addInitScript(script);
  await tab.goto(page.url());
  await tab.waitForSelector("#too-old", { state: "detached" });
  return tab;
}

const waitForFiles = (tab: Page) => tab.waitForSelector("#files-body a[title='photos']");

Deno.test({
  name: "ten tabs that start hidden leave the connections to the visible one, and each works when it is shown",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 2, files: 3 }, async (ring, watched) => {
      const tabs: Page[] = [];
      while (tabs.length < 10) tabs.push(await openBeside(watched.page, setHidden(true)));
      await watched.page.click("#files-body a[title='photos']");
      await watched.waitForText("#files-summary", "3 files");
      for (const server of ring.servers) await server.waitForListeners(1);

      let shown = watched.page;
      for (const tab of tabs) {
        await shown.evaluate(setHidden(true));
        await (shown = tab).evaluate(setHidden(false));
        await waitForFiles(tab);
        await tab.getByText("Both servers are up to date").waitFor();
      }
      for (const server of ring.servers) await server.waitForListeners(1);
    }),
});

Deno.test({
  name: "of the hidden tabs with notifications, one listens, and another takes over when that is closed",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1, files: 3 }, async ({ servers: [server] }, { page }) => {
      const notifies = `localStorage["ring-notifications"] = "on";
        window.Notification = class { static permission = "granted"; };`;
      const tabs: Page[] = [];
      while (tabs.length < 3) {
        tabs.push(await openBeside(page, setHidden(true), notifies));
        const count = "navigator.locks.query().then(({ held, pending }) => held.length + pending.length)";
        await eventually(async () => await page.evaluate(count) === tabs.length, { what: "the request for the lock" });
      }
      for (const tab of tabs) {
        await waitForFiles(tab);
        await server?.waitForListeners(2);
        await tab.close();
      }
      await server?.waitForListeners(1);
    }),
});

Deno.test({
  name: "a tab offers a reload after an upgrade, also if it was hidden since its start, but not after a restart",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1, files: 3 }, async ({ servers: [server] }, watched) => {
      const { page } = watched;
      let version = "1.3.0";
      await page.context().route("**/status.json", (route) => route.fulfill({ json: { version } }));
      const restart = async () => {
        await server?.close();
        await watched.waitForText("#state h1", "No server answers");
        const asked = page.waitForResponse("**/status.json");
        await server?.listen();
        await asked;
        await watched.waitForText("#state h1", "1 server");
      };
      watched.forgive(`${server?.origin}`);
      await page.reload();
      await watched.waitForText("#state h1", "1 server");
      const hidden = await openBeside(page, setHidden(true));
      await restart();
      assertEquals(await page.isVisible("#upgraded"), false);

      version = "1.4.0";
      await restart();
      await page.waitForSelector("#upgraded");
      await watched.assertAccessible();
      await Promise.all([page.waitForEvent("load"), page.click("#upgraded button")]);
      await watched.waitForText("#state h1", "1 server");
      assertEquals(await page.isVisible("#upgraded"), false);
      await hidden.evaluate(setHidden(false));
      await hidden.waitForSelector("#upgraded");
    }),
});
