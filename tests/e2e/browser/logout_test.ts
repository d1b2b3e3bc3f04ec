/** The end of a login clears every open page. */
import { assert, assertEquals } from "@std/assert";
import type { Page } from "playwright-core";
import { eventually } from "../../support/eventually.ts";
import { chosenFile, startAlbum, startWithoutSite } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { secret } from "./owner.ts";
import { openAsOwner } from "./owner_page.ts";

type Album = Awaited<ReturnType<typeof startAlbum>>;

/** Each name and text of the private files has this word. */
const word = /hush/i;

/** Hides a tab, and tells it that another one is visible, so that it closes its streams of events. */
const fallAsleep = `Object.defineProperty(document, "hidden", { value: true });
  new BroadcastChannel("ring-tabs").postMessage("visible");`;

async function putPrivateFiles(album: Album): Promise<void> {
  await album.ask("POST _ring/access?folder=Hush/&acl=private");
  for (const text of ["hush, a draft", "hush, dear diary"]) await album.ask("PUT Hush/hush.txt", text);
  await album.ask("PUT Hush/hush.svg", '<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"/>');
}

/** Opens a route in another tab, and waits for an element. */
async function openTab(page: Page, route: string, selector: string): Promise<Page> {
  const tab = await page.context().newPage();
  await tab.goto(new URL(`/_ring/#/${route}`, page.url()).href);
  await tab.waitForSelector(selector);
  return tab;
}

/** The address and the whole document, with its title and its hidden parts. */
async function contentOf(tab: Page): Promise<string> {
  return `${await tab.evaluate("location.href + document.documentElement.outerHTML")}`;
}

async function assertCleared(tab: Page): Promise<void> {
  await tab.waitForSelector("form:has(#secret):has-text('You were logged out')");
  assertEquals(word.test(await contentOf(tab)), false);
}

async function endLogins(album: Album): Promise<void> {
  for (const { id } of JSON.parse(await album.ask("GET _ring/logins.json")).logins) {
    await album.ask(`POST _ring/end-login?id=${id}`);
  }
}

for (const site of ["www/", "/"]) {
  Deno.test({
    name: `a logout clears the other tabs, also a hidden one, where the site is ${site}`,
    ...needsBrowser(),
    fn: async () => {
      await using album = await (site === "/" ? startWithoutSite() : startAlbum());
      await putPrivateFiles(album);
      await using owner = await openAsOwner(await openBrowser(), album);
      const { page } = owner;
      // The hidden tab must not depend on its timer.
      await page.context().addInitScript(
        "{ const set = setInterval; window.setInterval = (act, ms) => ms >= 10_000 ? 0 : set(act, ms); }",
      );
      const hidden = await openTab(page, "history", "#history-list li");
      await hidden.evaluate(fallAsleep);
      const text = await openTab(page, "files/Hush/hush.txt", ".preview:has-text('dear diary')");
      await owner.go("Hush/");
      await page.click("#who summary");
      await Promise.all([page.waitForEvent("load"), page.click("#log-out")]);
      await page.waitForSelector(site === "/" ? "#log-in" : "#secret");
      assertEquals(word.test(await contentOf(page)), false);
      for (const tab of [text, hidden]) await assertCleared(tab);
    },
  });
}

Deno.test({
  name: "the revocation of a key clears the page of its user, also if that is hidden",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startAlbum();
    await putPrivateFiles(album);
    for (const isHidden of [false, true]) {
      const { password } = JSON.parse((await album.run(["key", "add", "ada", "--write", "Hush/", "--json"])).stdout);
      await using context = await (await openBrowser()).newContext();
      await context.clock.install();
      const page = await context.newPage();
      await page.goto(`${album.line.origin}/_ring/login#/files/Hush/hush.txt`);
      await page.fill("#secret", password);
      await page.keyboard.press("Enter");
      await page.waitForSelector(".preview:has-text('dear diary')");
      if (isHidden) await page.evaluate(fallAsleep);
      assertEquals((await album.run(["key", "remove", "ada"])).code, 0);
      if (isHidden) await context.clock.fastForward(10_000);
      await assertCleared(page);
    }
  },
});

Deno.test({
  name: "only the waiting uploads stay on a cleared page, and they go on after the next login",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startAlbum();
    await putPrivateFiles(album);
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;
    const held = Promise.withResolvers<void>();
    await page.route("**/new.txt*", (route) => held.promise.then(() => route.continue()));
    await page.setInputFiles("#choose-files-input", [chosenFile("new.txt", "new")]);
    await watched.waitForText("#uploads-list", "new.txt");
    await owner.go("Hush/hush.txt");
    await page.waitForSelector(".preview:has-text('dear diary')");
    await page.getByLabel("Share this file").click();
    await page.waitForSelector("dialog.share");
    await page.evaluate("document.querySelector('[aria-label=\"Rename or move\"]').click()");
    await page.waitForSelector("#question[open]");
    await endLogins(album);
    await watched.waitForText("main h1", "You were logged out");
    held.resolve();
    await watched.waitForText("#uploads-note", "log in again");
    assertEquals(word.exec(await contentOf(page)), null);
    await watched.assertAccessible();
    await page.click("#log-in");
    await page.fill("#login-secret", secret);
    await page.keyboard.press("Enter");
    await page.waitForSelector(".preview:has-text('dear diary')");
    assertEquals(await album.ask("GET new.txt"), "new");
  },
});

Deno.test({
  name: "a page is cleared when its browser logs in as another user",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startAlbum();
    await putPrivateFiles(album);
    const { password } = JSON.parse((await album.run(["key", "add", "ada", "--write", "Ada/", "--json"])).stdout);
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page } = owner;
    await owner.go("Hush/");
    // The new login revokes the old cookie. Delays the status request until the browser has the new cookie.
    const hasCookie = Promise.withResolvers<void>();
    await page.route("**/status.json*", (route) => hasCookie.promise.then(() => route.continue()));
    const body = `new URLSearchParams({ secret: "${password}" })`;
    await page.evaluate(`fetch("login", { method: "POST", body: ${body} }).then(() => {})`);
    hasCookie.resolve();
    await page.waitForSelector("body.guest tr[data-name='Ada/']");
    assertEquals(word.exec(await contentOf(page)), null);
  },
});

Deno.test({
  name: "a logout that fails says so, and can be repeated",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startAlbum();
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;
    await page.route("**/logout*", (route) => route.abort(), { times: 1 });
    await page.click("#who summary");
    await page.click("#log-out");
    await watched.waitForText("#question[open]", "You are still logged in");
    await watched.waitForText("#question-text", "the server did not answer");
    // The server clears the cookie even if it cannot revoke the login.
    await page.route("**/logout*", async (route) => {
      await page.context().clearCookies();
      await route.fulfill({ status: 507, json: { detail: "The disk is full" } });
    });
    await page.click("#question-confirm");
    await watched.waitForText("main.login", "The logout has failed: The disk is full.");
    await eventually(() => page.isVisible("#log-in"), { what: "the button to log in" });
    assert(!await page.isVisible("#files"));
  },
});
