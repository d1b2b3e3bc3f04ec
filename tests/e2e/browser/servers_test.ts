/** Inviting servers on the page, making them leave, and forgetting them. */
import { assertEquals } from "@std/assert";
import { Machine } from "../ring_process.ts";
import { pageOrigin } from "../web_front.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { loginLink, saveSecret, secretFlags, siteFlags } from "./owner.ts";
import { withScene } from "./scene.ts";
import { WatchedPage } from "./watched_page.ts";

Deno.test({
  name: "on the page a user can invite a server, make it leave, and forget it",
  ...needsBrowser(),
  fn: async () => {
    await using machine = await Machine.create();
    await saveSecret(machine);
    const first = await machine.startServer([...secretFlags, ...siteFlags]);
    const browser = await openBrowser();
    await using watched = await WatchedPage.open(browser, await loginLink(pageOrigin(first)));
    const { page } = watched;
    await page.click("#state a:text('Invite another server')");
    await page.click("#invitation button");
    await watched.waitForText("#invitation code", "ring server --join ");
    const [, , ...flags] = (await page.textContent("#invitation code") ?? "").split(" ");
    const second = await machine.startServer(flags);
    await watched.waitForText("#state h1", "Both servers");

    await page.click(`#servers-list a:has-text("${second.port}")`);
    await watched.waitForText("#panel .facts", `${machine.ip}:${second.port}`);
    await watched.assertAccessible();
    await page.click("#panel button:text('Let it leave')");
    await page.click("#question-confirm");
    await watched.waitForText("#state h1", `:${second.port} was stopped`);
    await watched.waitForText("#servers-picture .centre", "1 of 2");
    await page.setViewportSize({ width: 390, height: 844 });
    await page.evaluate(
      `document.querySelector("#servers-list small").append(" · full, an unknown number of files is missing")`,
    );
    const cutOff = await page.locator("#servers-list small").first().evaluate((note) =>
      note.scrollWidth - note.clientWidth
    );
    assertEquals(cutOff, 0);
    await page.click("#servers-list li.left a");
    await page.click("#panel button:text('Forget it')");
    await page.click("#question-confirm");
    await watched.waitForCount("#servers-list li", 1);
    await watched.waitForText("#state h1", "1 server, and no second copy");
    assertEquals(await second.exited, 0);
  },
});

Deno.test({
  name: "the list of servers begins with those that need attention, on a phone too",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 12, files: 1 }, async (ring, watched) => {
      const { page } = watched;
      ring.servers[7]!.status = "dead";
      ring.tellLists();
      await page.click("#tabs a:text('Servers')");
      await watched.waitForText("#servers-list li:first-child", "4050down since");
      await watched.waitForText("#servers-picture .centre", "11 of 12");
      assertEquals(await page.locator("#servers-picture .arrow").count(), 11);
      await page.click(".what summary");
      for (const message of ["CHECK", "FORWARD"]) await watched.waitForText("#legend", message);
      for (const [width, height] of [[1440, 900], [390, 844]] as const) {
        await page.setViewportSize({ width, height });
        await watched.assertAccessible();
        assertEquals(await page.evaluate("document.documentElement.scrollWidth"), width);
      }
      await page.click("#servers-list li:first-child a");
      await watched.waitForText("#panel h2", "Server 4050");
      await watched.assertAccessible();
      await page.keyboard.press("Escape");
      await page.waitForSelector("#panel", { state: "hidden" });
    }),
});
