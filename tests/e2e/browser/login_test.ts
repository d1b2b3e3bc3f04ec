/** Logging in to the page of a ring with a secret, in a browser. */
import { assertEquals } from "@std/assert";
import { Machine } from "../ring_process.ts";
import { pageOrigin, webOrigin } from "../web_front.ts";
import { launchBrowser, needsBrowser, openBrowser } from "./browser.ts";
import { drop } from "./drop.ts";
import { waitForEquality } from "./scene.ts";
import { WatchedPage } from "./watched_page.ts";

Deno.test({
  name: "a file that is dropped on the page before the login is uploaded after it",
  ...needsBrowser(),
  fn: async () => {
    await using machine = await Machine.create();
    const { stdout: secret } = await machine.run(["secret"]);
    await Deno.writeTextFile(machine.path("ring.secret"), secret, { mode: 0o600 });
    await Deno.writeTextFile(machine.path("a.html"), "<h1>a</h1>");
    const server = await machine.startServer(["--secret-file", machine.path("ring.secret"), "--site", "/"]);
    const origin = pageOrigin(server);
    const browser = await openBrowser();
    await using watched = await WatchedPage.open(browser, `${origin}/_ring/`);
    const { page } = watched;
    await watched.waitForText("#state h1", "1 server");
    await watched.waitForText("#files-empty", "Drop your first files here");
    await watched.assertAccessible();
    await drop(page, [machine.path("a.html")]);
    await page.waitForSelector("#login-dialog[open]");
    await watched.assertAccessible();
    await page.getByLabel("The ring's secret").fill("a guess that is wrong");
    await page.click("#login-form .primary");
    await watched.waitForText("#login-error", "That is neither the ring's secret nor the password of a key.");
    await page.getByLabel("The ring's secret").fill(secret.trim());
    await page.click("#login-form .primary");
    await page.getByRole("button", { name: "Upload and publish" }).click();
    await watched.waitForText("#files-body .name", "a.html");
    assertEquals(await (await fetch(`${origin}/a.html`)).text(), "<h1>a</h1>");
    await page.hover("#files-body tr");
    await page.click("#files-body button[aria-label^='Delete']");
    await watched.waitForText("#files-empty", "All files were deleted");
    await page.waitForSelector("#files-undo");
    assertEquals(await page.evaluate("document.cookie"), "", "scripts do not get the session");

    // The session expires. The page asks for the login at its next start.
    await page.context().clearCookies({ name: /^ring_(page|session)/ });
    await page.reload();
    await page.getByLabel("The ring's secret").fill(secret.trim());
    for (const key of ["Tab", "Space", "Enter"]) await page.keyboard.press(key);
    await page.waitForSelector("body.owner");
    const { expires = 0 } = (await page.context().cookies()).find(({ name }) => /^ring_(page|session)/.test(name)) ??
      {};
    assertEquals(Math.round((expires - Date.now() / 1000) / 86_400), 30);

    await page.click("#who summary");
    await watched.assertAccessible();
    await page.click("#log-out");
    await page.waitForSelector("#log-in");
    await watched.waitForText("#state h1", "1 server");
    // The page asks for the login before it opens the file dialog.
    await page.click("#choose-files");
    await page.getByLabel("The ring's secret").fill(secret.trim());
    const choosing = page.waitForEvent("filechooser");
    await page.click("#login-form .primary");
    await (await choosing).setFiles(machine.path("a.html"));
    await page.getByRole("button", { name: "Upload and publish" }).click();
    await watched.waitForText("#files-body .name", "a.html");
    await page.waitForSelector("#log-in", { state: "hidden" });
    // A search takes words, and shows a file that arrives later.
    await page.fill("#files-search", "HTML a");
    await watched.waitForText("#files-summary", "1 file found");
    const headers = { authorization: `Bearer ${secret.trim()}` };
    await (await fetch(`${origin}/Ä/b.html`, { method: "PUT", headers, body: "b" })).text();
    await watched.waitForText("#files-summary", "2 files found");
    watched.assertOnlyAsked([origin]);
  },
});

Deno.test({
  name: "the page of a private ring is connected to all servers, even if it was opened by a host name",
  ...needsBrowser(),
  fn: async () => {
    await using machine = await Machine.create();
    const { stdout: secret } = await machine.run(["secret"]);
    await Deno.writeTextFile(machine.path("ring.secret"), secret, { mode: 0o600 });
    const flags = ["--private", "--secret-file", machine.path("ring.secret")];
    const servers = await machine.startRing(2, flags);
    const [first, second] = servers.map(webOrigin);
    const site = `http://ring.test:${new URL(first ?? "").port}`;
    const named = `http://ring.test:${servers[0]?.port}`;
    const browser = await launchBrowser({ "ring.test": machine.ip });
    try {
      await using watched = await WatchedPage.open(browser, `${site}/_ring/`);
      const { page } = watched;
      await page.waitForURL(`${named}/_ring/login`);
      await page.getByLabel("The ring's secret").fill(secret.trim());
      await page.getByRole("button", { name: "Log in" }).click();
      await page.waitForURL(`${named}/_ring/`);
      await waitForEquality(watched, 2, false);
      await watched.waitForCount("#elsewhere[hidden]", 1);
      watched.assertOnlyAsked([site, named, second ?? ""]);
      watched.assertNoComplaint();

      await page.goto(`${named}/_ring/login`);
      await watched.assertAccessible();
      await page.getByRole("button", { name: "Log out" }).click();
      await page.waitForURL(`${named}/_ring/login`);
      await page.waitForSelector("#secret");
    } finally {
      await browser.close();
    }
  },
});
