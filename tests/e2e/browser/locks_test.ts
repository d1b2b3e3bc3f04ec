/** The page shows what other programs have locked. */
import { assertEquals, assertMatch } from "@std/assert";
import { needsBrowser } from "./browser.ts";
import { fetchAsOwner } from "./owner.ts";
import { withRealScene } from "./real_scene.ts";

const lockInfo = `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope>` +
  `<locktype><write/></locktype><owner>ada &amp; co</owner></lockinfo>`;

Deno.test({
  name: "a file that is locked at any server has a padlock on the page until it is unlocked",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ origins: [first = "", second = ""], watched }) => {
      const ask = async (method: string, url: string, init: RequestInit = {}) => {
        const response = await fetchAsOwner(url, { method, ...init });
        await response.body?.cancel();
        return response.headers;
      };
      await ask("PUT", `${first}/docs/a.txt`, { body: "text" });
      const headers = await ask("LOCK", `${second}/docs`, { body: lockInfo });
      await watched.waitForCount("tr[data-name='docs/'] .lock", 1);
      const title = await watched.page.getAttribute(".lock", "aria-label");
      assertMatch(title ?? "", /^Locked by ada & co until \d+:\d\d/);
      const token = headers.get("lock-token") ?? "";
      await ask("UNLOCK", `${first}/docs`, { headers: { "Lock-Token": token } });
      await watched.waitForCount(".lock", 0);
      assertEquals(await watched.page.locator("tr[data-name]:not([data-name='www/'])").count(), 1);
    }),
});
