/** The page with many files, in a hidden tab, and at an address that belongs to no server of the ring. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { FakeRing } from "./fake_ring.ts";
import { withScene } from "./scene.ts";
import { WatchedPage } from "./watched_page.ts";

/** After this time in a hidden tab the page closes its connections, in milliseconds. */
const hiddenMs = 30_000;

Deno.test({
  name: "a new file is counted immediately at each server that has stored it",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 2 }, async (ring, watched) => {
      await watched.waitForText("#picture .centre", "0");
      // The servers do not send their numbers after this write.
      ring.put(ring.servers[0]!, "a.html");
      await watched.waitForText("#picture .centre", "1");
    }),
});

Deno.test({
  name: "a folder with too many files for the page shows the first ones, and the search finds the others",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1, files: 20_050 }, async (_ring, watched) => {
      const { page } = watched;
      await page.click("#files-body a[title='photos']");
      const summary = "The first 20,000 files; search for the others";
      await watched.waitForText("#files-summary", summary);
      await page.fill("#files-search", "20049");
      await watched.waitForText("#files-body tr:first-child .name", "20049.jpg");
      await watched.waitForText("#files-summary", "1 file");
      await page.fill("#files-search", "x");
      await watched.waitForText("#files-empty", "No file has “x” in its name");
      await page.fill("#files-search", "");
      await watched.waitForText("#files-summary", summary);
    }),
});

Deno.test({
  name: "at an address that is no server's, the page is connected to one server, and links to a page connected to all",
  ...needsBrowser(),
  fn: async () => {
    await using ring = await FakeRing.create(3);
    const [first] = ring.servers;
    assert(first);
    const foreign = first.origin.replace("127.0.0.1", "localhost");
    const browser = await openBrowser();
    await using watched = await WatchedPage.open(browser, `${foreign}/_ring/`);
    await watched.waitForText("#elsewhere", `${first.origin}/_ring/`);
    await watched.waitForText("#state h1", "All 3 servers are ready");
    ring.put(first, "a.html");
    await watched.waitForText("#files-body .name", "a.html");
    watched.assertOnlyAsked([foreign]);
    watched.assertNoComplaint();
    await watched.page.click("#elsewhere-link");
    await watched.page.waitForURL(`${first.origin}/_ring/`);
    await watched.waitForText("#state h1", "All 3 servers are up to date");
    assertEquals(await watched.page.isVisible("#elsewhere"), false);
  },
});

Deno.test({
  name: "a page in a hidden tab disconnects, and is up to date when the tab is visible again",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 3 }, async (ring, watched) => {
      const { page } = watched;
      const see = (hidden: boolean) =>
        page.evaluate(`Object.defineProperty(document, "hidden", { value: ${hidden}, configurable: true });
          document.dispatchEvent(new Event("visibilitychange"));`);
      await page.clock.install();
      await see(true);
      await page.clock.fastForward(hiddenMs);
      for (const server of ring.servers) await server.waitForListeners(0);
      for (let count = 0; count < 300; count++) ring.put(ring.servers[0]!, `file-${count}`);
      assertEquals(await page.locator(".traveller").count(), 0);
      await page.clock.resume();
      await see(false);
      await watched.waitForText("#files-summary", "300 files");
      await watched.waitForText("#state .why", "300 files");
      assertEquals(await page.locator(".traveller").count(), 0);
    }),
});

Deno.test({
  name: "the page shows the progress of an upload",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1 }, async (ring, { page }) => {
      const { promise: gate, resolve: open } = Promise.withResolvers<void>();
      const size = 40 * 1024 * 1024;
      Object.assign(ring, { gate, bytesBeforeGate: size / 2, hasSpace: true });
      const path = await Deno.makeTempFile({ suffix: ".bin" });
      try {
        await Deno.truncate(path, size);
        await page.setInputFiles("#choose-files-input", [path]);
        const bar = page.getByLabel("Progress of all uploads");
        // The progress also counts bytes in socket buffers, which the server has not read yet.
        const value = () => bar.evaluate((element) => Number(element.getAttribute("value")));
        await eventually(async () => await value() >= 0.5, { what: "the progress" });
        assert(await value() < 1);
        assertMatch(await page.textContent("#uploads-list small") ?? "", /^(?:[5-9][0-9] %|storing)$/);
        assertEquals(await page.textContent("#uploads-summary"), "1 file to go");
        open();
        await page.waitForSelector("#uploads-list .stored >> text=on 1 of 1 server");
      } finally {
        await Deno.remove(path);
      }
    }),
});

Deno.test({
  name: "on a phone, the names in a long folder have most of the width",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1, files: 200 }, async (_ring, { page }) => {
      await page.setViewportSize({ width: 390, height: 844 });
      await page.evaluate("location.hash = '#/files/photos/'");
      await page.waitForSelector("#files-body .gap");
      const width = "document.querySelector('#files-body td.name').getBoundingClientRect().width";
      assert(Number(await page.evaluate(width)) > 200);
    }),
});
