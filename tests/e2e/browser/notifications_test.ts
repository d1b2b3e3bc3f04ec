/** Browser notifications about the ring. */
import { assertEquals, assertMatch } from "@std/assert";
import { needsBrowser } from "./browser.ts";
import { withScene } from "./scene.ts";

/** Records the notifications, because a headless browser shows none. */
const keepNotifications = `
  window.shown = [];
  window.Notification = class {
    static permission = "default";
    static requestPermission = () => Promise.resolve(this.permission = window.answer ?? "granted");
    constructor(title, { body }) { window.shown.push(title + ": " + body); }
  };`;

Deno.test({
  name: "if notifications are on, the browser reports a dead server, even from a hidden tab",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 3 }, async (ring, watched) => {
      const { page } = watched;
      const shown = () => page.evaluate("shown") as Promise<string[]>;
      await page.addInitScript(keepNotifications);
      await page.clock.install();
      await page.reload();
      await watched.waitForText("#state h1", "All 3 servers");
      await page.click("#tabs a:text('Servers')");
      await page.waitForSelector("#notify");
      assertEquals(await page.isChecked("#notify"), false);
      await page.focus("#notify");
      await page.keyboard.press("Space");
      await page.waitForFunction("shown.length === 1");
      await watched.assertAccessible();
      await page.evaluate(`Object.defineProperty(document, "hidden", { value: true, configurable: true });
        document.dispatchEvent(new Event("visibilitychange"));`);
      await page.clock.runFor(60_000);
      ring.servers[2]!.status = "dead";
      ring.tellLists();
      await watched.waitForText("#state h1", ":4045 does not answer");
      assertEquals((await shown()).length, 1);
      await page.clock.runFor(40_000);
      const [, gone = "", ...others] = await shown();
      assertMatch(gone, /4045 does not answer: Since /);
      assertEquals(others, []);
      await page.reload();
      assertEquals(await page.isChecked("#notify"), false);
    }),
});

Deno.test({
  name: "the switch for notifications is hidden if the browser has none, and stays off if the browser blocks them",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1 }, async (_ring, watched) => {
      const { page } = watched;
      await page.addInitScript(`${keepNotifications} window.answer = "denied";`);
      await page.reload();
      await page.click("#tabs a:text('Servers')");
      // Not `check()`: Playwright would expect that the box stays checked.
      await page.click("#notify");
      await watched.waitForText("#toast-text", "Your browser blocks the notifications");
      assertEquals([await page.isChecked("#notify"), await page.evaluate("shown")], [false, []]);
      await page.addInitScript("delete window.Notification");
      await page.reload();
      await page.waitForSelector("#servers-list li");
      assertEquals(await page.isVisible("#notify-row"), false);
    }),
});
