/** The page prints the health of the ring. */
import { assert, assertEquals } from "@std/assert";
import { needsBrowser } from "./browser.ts";
import { withScene } from "./scene.ts";

Deno.test({
  name: "the page finds lost files without an event, names them, and lists the other problems",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 3, files: 3 }, async (ring, watched) => {
      const { page } = watched;
      ring.servers[1]!.lost = ["photos/00001.jpg", `<b>${"long".repeat(40)}.txt`];
      await watched.waitForText("#state.warn h1", ":4044 has lost 2 files");
      assertEquals(await page.locator("#state .why .named").allTextContents(), ring.servers[1]!.lost);
      await watched.waitForCount("#picture .server[aria-label='4044 lacks files']", 1);
      await page.click("#state summary:has-text('What to do')");
      await page.getByText("ring restore / --lost --from BACKUP").waitFor();

      ring.servers[2]!.status = "dead";
      ring.tellLists();
      await page.click("#state summary:has-text('1 more problem')");
      await page.getByRole("heading", { name: ":4045 does not answer" }).waitFor();
      assertEquals(await page.locator("#state details[open]").count(), 2);
      await page.click("#tabs a:text('Servers')");
      for (const { text, has } of ring.health.servers) {
        await watched.waitForText("#servers-list", has === "unknown" ? "4045down" : text);
      }
      assertEquals((await page.innerText("#servers-list .dead")).match(/down|unknown|answer/g), ["down"]);
      for (const [width, height] of [[1440, 900], [390, 844]] as const) {
        await page.setViewportSize({ width, height });
        await watched.assertAccessible();
        assertEquals(await page.evaluate("document.documentElement.scrollWidth"), width);
      }

      ring.servers[1]!.lost = [];
      Object.assign(ring.servers[2]!, { status: "alive", incarnation: 2 });
      ring.tellLists();
      await watched.waitForText("#state.calm h1", "All 3 servers are up to date");
      assertEquals(await page.locator("#state summary:visible").count(), 0);
    }),
});

Deno.test({
  name: "the page stops saying that the servers are up to date when it gets no health",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 2, files: 3 }, async (ring, watched) => {
      await watched.page.route("**/health.json", (route) => route.fulfill({ body: "not JSON" }));
      ring.tellLists();
      await watched.waitForText("#state h1", "2 of 2 servers answer");
      await watched.page.unroute("**/health.json");
      await watched.waitForText("#state h1", "Both servers are up to date");
    }),
});

Deno.test({
  name: "a reader without a login does not ask for the health, and sees which servers answer",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 3, files: 3 }, async (ring, watched) => {
      const { page } = watched;
      await page.route("**/status.json", (route) => route.fulfill({ json: { needsLogin: true } }));
      await page.reload();
      const before = ring.healthRequests;
      await watched.waitForText("#state .why", "log in to change files");
      await watched.waitForText("#state h1", "3 of 3 servers answer");
      ring.servers[2]!.status = "dead";
      ring.tellLists();
      await watched.waitForText("#state.warn h1", "2 of 3 servers answer");
      assert(before > 0 && ring.healthRequests === before);
    }),
});
