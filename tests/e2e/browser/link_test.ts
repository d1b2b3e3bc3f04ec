/** The address of a link in a browser: without cookies, beside the owner's login, and while its album is renamed. */
import { assertEquals } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { png } from "../../features/photos/samples.ts";
import { eventually } from "../../support/eventually.ts";
import { Machine } from "../ring_process.ts";
import { pageOrigin } from "../web_front.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { WatchedPage } from "./watched_page.ts";

const until = ({ page }: WatchedPage, what: string) => eventually(() => page.evaluate(what), { what });

const photo = (width: number) => new Uint8Array(png([width, 1], () => [0, 0, 255, 255]));

Deno.test({
  name: "the address of an album is its link, and that of a photo opens only the photo",
  ...needsBrowser(),
  async fn({ step }) {
    await using machine = await Machine.create();
    const secret = Secret.generate();
    await Deno.writeTextFile(machine.path("secret"), secret, { mode: 0o600 });
    const origin = pageOrigin(await machine.startServer(["--secret-file", "secret", "--site", "www/"]));
    const ask = async (method: string, path: string, init: { body?: BodyInit; headers?: object } = {}) => {
      const headers = { ...init.headers, authorization: `Bearer ${secret}` };
      return await (await fetch(`${origin}/${path}`, { ...init, method, headers })).text();
    };
    const addressOf = async (action: string) => `${origin}/${JSON.parse(await ask("POST", `_ring/${action}`)).link}`;
    for (const width of [1, 2]) await ask("PUT", `Trip/${width}.png`, { body: photo(width) });
    const link = await addressOf("share?folder=Trip/&kind=album&name=Oma");
    const browser = await openBrowser();
    await using guest = await WatchedPage.open(browser, link);
    const hasPhotos = (watched: WatchedPage, count: number) =>
      until(
        watched,
        `[...document.querySelectorAll("tbody img")].filter((tile) => tile.naturalWidth).length === ${count}`,
      );
    await hasPhotos(guest, 2);

    await step("the addresses of its pictures do not have the link", async () => {
      assertEquals(guest.page.url(), `${link}#/files/Trip/`);
      const sources = "[...document.querySelectorAll('[src], [download]')].map((one) => one.src ?? one.href).join()";
      assertEquals(`${await guest.page.evaluate(sources)}`.includes("ticket"), false);
    });

    await step(
      "the first paint has its name and nothing of the owner's page, and the tiles need no status",
      async () => {
        await using slow = await WatchedPage.open(browser, "about:blank");
        const script = Promise.withResolvers<void>();
        await slow.page.route("**/page.js", (route) => script.promise.then(() => route.continue()));
        await slow.page.route(/events|status\.json/, () => {});
        await slow.page.goto(link, { waitUntil: "commit" });
        await until(
          slow,
          "document.styleSheets.length > 0 && document.querySelector('#album')?.innerText.startsWith('Trip')",
        );
        assertEquals(await slow.page.evaluate("document.body.innerText.match(/server|history|all files/i)"), null);
        script.resolve();
        await hasPhotos(slow, 2);
        assertEquals(await slow.page.evaluate("document.body.innerText.match(/servers|history|all files/i)"), null);
      },
    );

    await step("a browser that keeps no cookies looks and adds", async () => {
      await using strict = await WatchedPage.open(browser, "about:blank");
      await strict.page.addInitScript(`Object.defineProperty(document, "cookie", { get: () => "", set() {} })`);
      await strict.page.route(link, async (route) => {
        const answer = await fetch(link);
        await route.fulfill({ contentType: "text/html", body: await answer.text() });
      });
      await strict.page.goto(link);
      await hasPhotos(strict, 2);
      await Deno.writeFile(machine.path("3.png"), photo(3));
      await strict.page.setInputFiles("#choose-files-input", machine.path("3.png"));
      await hasPhotos(strict, 3);
      assertEquals(await strict.page.context().cookies(), []);
    });

    await step("one photo opens in the viewer", async () => {
      const path = await guest.page.evaluate(
        `fetch("photo-link?file=Trip/2.png", { method: "POST" }).then((answer) => answer.json()).then(({ link }) => link)`,
      );
      await using friend = await WatchedPage.open(browser, `${origin}/${path}`);
      await until(friend, "document.querySelector('.frame :last-child')?.naturalWidth === 2");
      await friend.page.click("#viewer-close");
      await friend.waitForCount("#files-body tr", 1);
      friend.assertNoComplaint();
    });

    await step("a visitor at the owner's address learns what to do, and nothing about servers", async () => {
      await using visitor = await WatchedPage.open(browser, `${origin}/_ring/#/files/Trip/`);
      await visitor.page.getByText(/Open it again|Ask the owner/).waitFor();
      assertEquals(await visitor.page.evaluate("document.body.innerText.match(/server/i)"), null);
      await visitor.assertAccessible();
    });

    await step("the owner sees it as a guest does, stays logged in, and is told that it has followed", async () => {
      await using owner = await WatchedPage.open(browser, await addressOf("pass"));
      await owner.page.waitForSelector("body.owner");
      await owner.page.goto(link);
      await owner.page.waitForSelector("body.guest");
      await ask("PUT", "2026/other.txt", { body: "other" });
      await owner.page.goto(`${origin}/_ring/`);
      await owner.page.click("tr[data-name='Trip/'] input");
      await owner.page.click("#selection-move");
      await owner.page.locator("dialog[open] input:not([type=checkbox]):not([type=radio])").fill("2026/");
      await owner.page.keyboard.press("Enter");
      await owner.waitForText("#toast", 'The share link to "Trip/" now opens "2026/Trip/"');
    });

    await step("the open page follows", async () => {
      await guest.page.waitForURL(`${link}#/files/2026/Trip/`);
      await hasPhotos(guest, 3);
    });

    await step("the owner gives the link another folder when it has lost its own", async () => {
      await ask("PUT", "Rome/1.png", { body: photo(1) });
      await ask("DELETE", "2026/Trip/");
      await guest.waitForText("h1", "This link has expired or was revoked");
      await using owner = await WatchedPage.open(browser, await addressOf("pass"));
      await owner.waitForText("#lately", "The link for Oma has lost 2026/Trip/");
      await owner.page.goto(`${origin}/_ring/#/files/Rome/`);
      await owner.waitForText("#crumbs", "Rome");
      await owner.page.click("#share");
      await owner.waitForText(".shares", "2026/Trip/ was deleted");
      await owner.page.getByLabel("Use here the link for Oma").click();
      await owner.waitForText("#question-text", "can look at and add to it");
      await owner.page.click("#question-confirm");
      await owner.waitForText("#lately", "The link for Oma was given Rome/");
      await guest.page.reload();
      await hasPhotos(guest, 1);
      await guest.assertAccessible();
    });

    await step("the page asks before a deleted photo returns to the album", async () => {
      await ask("PUT", "Rome/2.png", { body: photo(2) });
      await ask("DELETE", "Rome/2.png");
      await using owner = await WatchedPage.open(browser, await addressOf("pass"));
      await owner.waitForText("tr[data-name='Rome/']", "1 link");
      await owner.page.evaluate("location.hash = '#/files/Rome/'");
      await owner.waitForText("#crumbs", "Rome");
      await owner.page.click("#bin-open");
      await owner.page.getByLabel("Restore Rome/2.png").click();
      await owner.waitForText("#question-text", 'link "Oma" could then read 1 file: "Rome/2.png"');
    });

    await step("the page asks before a private version of a moved file gets more readers", async () => {
      await using owner = await WatchedPage.open(browser, await addressOf("pass"));
      await owner.waitForText("tr[data-name='Rome/']", "1 link");
      for (const [name, readers] of [["Rome/a.txt", 'link "Oma"'], ["www/b.txt", "Everybody can read"]] as const) {
        for (const body of ["address", "clean"]) await ask("PUT", `Papers/${name}`, { body });
        await ask("PUT", name.replace(/\/.*/, "/other.txt"), { body: "" });
        await ask("MOVE", `Papers/${name}`, { headers: { destination: `/${name}` } });
        await owner.page.evaluate(`location.hash = '#/files/${name}'`);
        await owner.waitForText(".versions li:last-child", `as Papers/${name}`);
        await owner.page.click(".versions li:last-child button");
        await owner.page.click("#panel .primary");
        await owner.waitForText("#question-text", readers);
        assertEquals(await ask("GET", name), "clean");
        await owner.page.click("#question-confirm");
        await eventually(async () => await ask("GET", name) === "address");
      }
    });
  },
});

Deno.test({
  name: "a visitor of a public ring learns what to do at a private folder, and nothing about servers",
  ...needsBrowser(),
  async fn() {
    await using machine = await Machine.create();
    await Deno.writeTextFile(machine.path("secret"), Secret.generate(), { mode: 0o600 });
    const origin = pageOrigin(await machine.startServer(["--secret-file", "secret", "--site", "/"]));
    await using visitor = await WatchedPage.open(await openBrowser(), `${origin}/_ring/#/files/Trip/`);
    await visitor.waitForText("#files-empty", "Ask the owner for a link");
    await until(visitor, "!/server/i.test(document.body.innerText)");
    await visitor.assertAccessible();
  },
});
