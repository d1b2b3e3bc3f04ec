/** The page in a browser, behind a proxy that serves the ring under a path. */
import { assertEquals } from "@std/assert";
import { Nginx } from "../nginx.ts";
import { Machine } from "../ring_process.ts";
import { needsProgram } from "../web_front.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { drop } from "./drop.ts";
import { WatchedPage } from "./watched_page.ts";

Deno.test({
  name: "the login and the page work behind a proxy that serves the ring under a path",
  ...needsBrowser(),
  ...(needsProgram("nginx").ignore ? { ignore: true } : {}),
  fn: async () => {
    await using machine = await Machine.create();
    const { stdout: secret } = await machine.run(["secret"]);
    await Deno.writeTextFile(machine.path("ring.secret"), secret, { mode: 0o600 });
    await Deno.writeTextFile(machine.path("a:b #1.html"), "<title>opened</title>");
    const flags = ["--private", "--secret-file", machine.path("ring.secret")];
    const server = await machine.startServer(flags);
    await machine.run(["login", "shared", ...server.clientFlags, ...flags.slice(1)]);
    await using nginx = await Nginx.start(machine, [server]);
    const root = `${nginx.url}direct/`;
    const browser = await openBrowser();
    const refused = await browser.newPage();
    await refused.goto(`${root}docs/a.html`);
    await refused.getByRole("link", { name: "Log in" }).click();
    await refused.waitForURL(`${root}_ring/login`);
    await using watched = await WatchedPage.open(browser, `${root}_ring/`);
    const { page } = watched;
    await page.waitForURL(`${root}_ring/login`);
    await page.getByLabel("The ring's secret").fill(secret.trim());
    await page.getByRole("button", { name: "Log in" }).click();
    await page.waitForURL(`${root}_ring/`);
    // A root folder without `index.html` shows the page, too.
    for (const path of ["_ring/", ""]) {
      await page.goto(root + path);
      await watched.waitForText("#state h1", "1 server");
      await drop(page, [machine.path("a:b #1.html")]);
      await watched.waitForText("#files-body .name", "a:b #1.html");
      const opening = page.context().waitForEvent("page");
      await page.click("#files-body .name a");
      await page.click("#panel a:text('Open')");
      const opened = await opening;
      await opened.waitForFunction("document.title === 'opened'");
      assertEquals(opened.url(), `${root}a%3Ab%20%231.html`);
      await page.click("#panel button[aria-label='Delete']");
      await watched.waitForText("#files-empty", "All files were deleted");
    }
    await page.goto(`${root}_ring/login`);
    await page.getByRole("button", { name: "Log out" }).click();
    await page.waitForURL(`${root}_ring/login`);
    watched.assertNoComplaint();
    watched.assertOnlyAsked([new URL(root).origin]);
  },
});
