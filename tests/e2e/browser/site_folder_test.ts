/** The page of a ring with a site folder. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { chosenFile, startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { drop } from "./drop.ts";
import { openAsOwner } from "./owner_page.ts";

Deno.test({
  name: "an empty ring shows where its site goes, and an upload there says that it is public",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startAlbum();
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;
    await watched.waitForText("#site-hint", "Your site is in www/.");
    await watched.waitForText("tr[data-name='www/'] .path", "public");
    await watched.assertAccessible();
    await Deno.mkdir(album.machine.path("site"));
    await Deno.writeTextFile(album.machine.path("site/index.html"), "start");
    await drop(page, [album.machine.path("site")]);
    await watched.waitForText("#toast-text", "1 file added. Visitors see a site only in www/.");
    await watched.waitForText("tr[data-name='site/'] .path", "1 file");
    assertEquals(await page.locator("#access, tr[data-name='site/'] .path").allTextContents(), ["private", "1 file"]);

    await owner.go("www/");
    await watched.waitForText("#files-empty h2", "Your site goes here");
    await drop(page, [album.machine.path("site")]);
    await watched.waitForText("#toast-text", "1 file added. www/ is public.");
    await owner.go("www/index.html");
    await page.waitForSelector(`#panel code:text-is("${album.site}/")`);
    const [opened] = await Promise.all([page.waitForEvent("popup"), page.click("#panel a:text('Open')")]);
    assertEquals(await opened.textContent("body"), "start");
    assertEquals(opened.url(), `${album.site}/index.html`);
  },
});

Deno.test({
  name: "a move, a copy, a drag, a new name and an upload ask before they publish",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startAlbum();
    for (const name of ["a.txt", "b.txt", "c.txt", "Pictures/d.txt"]) await album.ask(`PUT ${name}`, name);
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;
    const confirm = async (path: string, said: string) => {
      await watched.waitForText("#question[open] #question-title", "is public");
      assertEquals(await album.isPublic(path), false);
      await page.click("#question-confirm");
      await watched.waitForText("#toast-text", `${said}. The files are public there.`);
      assertEquals(await album.isPublic(path), true);
    };
    await page.evaluate("addEventListener('drop', (event) => isDropped = event.defaultPrevented)");
    await eventually(async () => {
      await page.dragAndDrop("#files-body a[title='a.txt']", "#files-body a[title='www']");
      return await page.evaluate("globalThis.isDropped === true");
    }, { what: "the drop" });
    await confirm("a.txt", "1 file moved to www/");

    await owner.transfer("Pictures/", { target: "www", isCopy: true });
    await watched.waitForText("#question-title", "www/ is public");
    await page.click("#question-cancel");
    await owner.transfer("Pictures/d.txt", { target: "www/new", isCopy: true });
    await confirm("new/d.txt", "1 file copied to www/new/");
    assertEquals(await album.isPublic("Pictures/d.txt"), false);

    await owner.go("b.txt");
    await page.click("#panel [aria-label='Rename or move']");
    await owner.answer("www/b.txt");
    await confirm("b.txt", "Moved to www/b.txt");

    // Nothing is asked if nothing gets more readers.
    await owner.transfer("c.txt", { target: "Best" });
    await watched.waitForText("#toast-text", "1 file moved to Best/");
    await owner.transfer("www/a.txt", { target: "www/old" });
    await watched.waitForText("#toast-text", "1 file moved to www/old/");

    // Nor before a refusal, or if a folder takes its password along.
    await album.ask("PUT www/members/_headers", "/*\n  Basic-Auth: ada:secret\n");
    await album.ask("PUT www/members/e.txt", "e");
    await owner.transfer("www/members/e.txt", { target: "www/old" });
    await watched.waitForText("#toast-text", "would lose its password");
    await owner.transfer("www/members/", { target: "www/new" });
    await watched.waitForText("#toast-text", "1 folder moved to www/new/");

    await Deno.mkdir(album.machine.path("www"));
    await Deno.writeTextFile(album.machine.path("www/f.txt"), "f");
    await owner.go("");
    await watched.waitForText("tr[data-name='www/'] .path", "public");
    await page.setInputFiles("#choose-folder-input", album.machine.path("www"));
    await watched.waitForText("#question[open] #question-title", "www/ is public");
    assertEquals(await album.isPublic("f.txt"), false);
    await page.click("#question-confirm");
    await watched.waitForText("#toast-text", "1 file added. www/ is public.");
  },
});

Deno.test({
  name: "the dialog Share offers only what the ring accepts, and publishes a top folder after a question",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startAlbum();
    for (const name of ["www/in/a.txt", "media/in/a.txt", "media/.env"]) await album.ask(`PUT ${name}`, name);
    const browser = await openBrowser();
    await using owner = await openAsOwner(browser, album);
    const { page, watched } = owner;
    const share = async (name: string, said: string) => {
      await owner.go(name);
      await page.click(name.endsWith(".txt") ? "#panel [aria-label='Share this file']" : "#share");
      await watched.waitForText("dialog[open]", said);
    };
    const sentences = [
      ["", "Visitors read only www/"],
      ["www/", "This is your site"],
      ["www/in/", "It is in the public folder www/"],
      ["www/in/a.txt", "It is in the public folder www/"],
      ["media/in/", "It is private"],
      ["media/in/a.txt", "It is private"],
    ] as const;
    for (const [name, said] of sentences) {
      await share(name, said);
      assertEquals(await page.getByRole("switch").count(), 0, name);

      // The link to all files is in each later list.
      if (name !== "") await page.click("#sharing-new");
      assertEquals(await page.getByText("Make it private when").isVisible(), false, name);
      await page.click(".sharing .primary");
      const link = await page.textContent("dialog[open] .line code") ?? "";
      await page.click("dialog[open] > header button");
      await using guest = await album.open(browser, link);
      await guest.waitForText("#files-body", name === "" ? "media" : name === "www/" ? "in" : "a.txt");
    }

    await share("media/", "It is private");
    const publish = async () => {
      await page.getByRole("switch").click();
      await watched.waitForText("#question-title", "Make media/ public?");
      await page.click("#question-confirm");
    };
    await publish();
    await watched.waitForText("dialog[open] [role=alert]", '"media/.env"');
    assertEquals(await album.isPublic("media/in/a.txt"), false);
    await album.ask("DELETE media/.env");
    await publish();
    await watched.waitForText("#access", "public");
    assertEquals(await album.isPublic("media/in/a.txt"), true);
    await page.keyboard.press("Escape");
    await owner.go("media/in/a.txt");
    await page.waitForSelector(`#panel code:text-is("${album.site}/media/in/a.txt")`);
    await share("media/", "It is public");
    await page.getByRole("switch").click();
    await watched.waitForText("#access", "private");
    assertEquals(await album.isPublic("media/in/a.txt"), false);
  },
});

Deno.test({
  name: "a preview of the site opens at the site's address",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startAlbum();
    await Deno.mkdir(album.machine.path("site"));
    await Deno.writeTextFile(album.machine.path("site/index.html"), "<p>next</p>");
    await album.run(["sync", "site/", "--to", "www/", "--preview"]);
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page } = owner;
    await page.click("#deploys-tab");
    const [opened] = await Promise.all([page.waitForEvent("popup"), page.click("#previews a:text('Open')")]);
    await opened.waitForURL(`${album.site}/`);
    assertStringIncludes(await opened.textContent("body") ?? "", "next");
  },
});

Deno.test({
  name: "the page shows the site as visitors get it",
  ...needsBrowser(),
  async fn({ step }) {
    await using album = await startAlbum();
    await album.ask("PUT www/_headers", "/*\n  Basic-Auth: ada:secret\n/press/*\n  ! Basic-Auth\n");
    for (const name of ["www/index.html", "www/press/a.txt"]) await album.ask(`PUT ${name}`, name);
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;

    await step("a folder with a password is not called public", async () => {
      await watched.waitForText("tr[data-name='www/'] .path", "3 files");
      assertEquals(await page.textContent("tr[data-name='www/'] .path"), "3 files · password");
      await owner.go("www/");
      await watched.waitForText("tr[data-name='www/press/'] .path", "1 file");
      assertEquals(await page.locator("#access, .path").allTextContents(), ["password", "1 file · public"]);
      await page.setInputFiles("#choose-files-input", chosenFile("b.txt", "b"));
      await watched.waitForText("#toast-text", "1 file added. www/ is behind a password.");
      await page.click("#share");
      await watched.waitForText("dialog[open]", "It has a password");
      await page.keyboard.press("Escape");
    });

    await step("Share says whether a file has a password, whatever its folder has", async () => {
      await album.ask("PUT www/_headers", "/*\n  Basic-Auth: ada:secret\n/b.txt\n  ! Basic-Auth\n");
      for (const [name, text] of [["index.html", "It has a password"], ["b.txt", "everybody can read it"]] as const) {
        await owner.go(`www/${name}`);
        await watched.waitForText("#panel", name);
        await page.locator("#panel").getByRole("button", { name: "Share" }).click();
        assertStringIncludes(await page.innerText("dialog.share"), text);
        await page.keyboard.press("Escape");
      }
      await owner.go("www/");
    });

    await step("the open folder becomes public when its password ends", async () => {
      await album.ask("PUT www/_headers", "/*\n  ! Basic-Auth\n");
      await watched.waitForText("#access", "public");
    });

    await step("a password for its start page alone leaves a folder public", async () => {
      await album.ask("PUT www/press/_headers", "/\n  Basic-Auth: ada:secret\n");
      assertEquals(await album.isPublic("press/a.txt"), true);
      assertEquals(JSON.parse(await album.ask("GET _ring/folder.json?name=www/press/")).hasPassword, undefined);
    });

    await step("the site's folder and Deploys link to the site", async () => {
      await owner.go("www/");
      assertEquals(await page.locator(`#files a[href='${album.site}/']:visible`).count(), 1);
      await page.evaluate("location.hash = '#/deploys'");
      await page.waitForSelector(`#deploys a[href='${album.site}/']`);
      await watched.assertAccessible();
    });
  },
});
