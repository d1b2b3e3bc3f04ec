/** The page lists who has access, and forgets a computer. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { WatchedPage } from "./watched_page.ts";

Deno.test({
  name: "the page forgets a computer after a question, and says whether that is enough, though its login ends too",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startAlbum();
    const { machine } = album;
    const type = (...words: string[]) =>
      machine.run([...words, "--timeout", "60s"], { env: { XDG_CONFIG_HOME: machine.path("laptop") } });
    const { invitation } = JSON.parse(await album.ask("POST _ring/invite"));
    assertEquals((await type("join", invitation, "--name", "Ada's laptop")).code, 0);
    await using watched = await WatchedPage.open(await openBrowser(), (await type("login")).stdout.trim());
    const { page } = watched;
    await page.waitForSelector("body.owner");
    await page.evaluate('location.hash = "#/servers"');
    await page.click("#access-open");
    await watched.waitForText("dialog.access [aria-label=Computers] li", "(this computer)");
    await watched.assertAccessible();
    await page.getByLabel("Forget Ada's laptop").click();
    await page.getByText("You are using this computer now").waitFor();
    await page.click("#question-confirm");
    await watched.waitForText("main.login h1", "You were logged out");
    await watched.waitForText("main.login [role=status]", "is still valid");
    await watched.waitForCount("dialog.access, #servers-list", 0);
    assertStringIncludes((await type("list")).stderr, "does not accept this computer");
  },
});
