/** The readers of what the page writes, in a ring without a site folder. */
import { assertEquals } from "@std/assert";
import { dirname } from "node:path";
import { chosenFile, startWithoutSite } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { drop } from "./drop.ts";
import { openAsOwner } from "./owner_page.ts";

Deno.test({
  name: "a top folder that the page makes is private, and the switch asks before it opens one",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startWithoutSite();
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;
    await page.click("#new-folder");
    await owner.answer("Trips/2026");
    await watched.waitForText("#toast-text", "Trips/ is private.");
    await watched.waitForText("#crumbs", "2026");
    await page.setInputFiles("#choose-files-input", [chosenFile("a.txt", "a")]);
    await watched.waitForText("#toast-text", "1 file added.");
    assertEquals(await album.isPublic("Trips/2026/a.txt"), false);

    // The first upload makes the folder that the address names.
    await owner.go("Typed/");
    await page.setInputFiles("#choose-files-input", [chosenFile("a.txt", "a")]);
    await watched.waitForText("#toast-text", "1 file added. Typed/ is private.");
    assertEquals(await album.isPublic("Typed/a.txt"), false);

    await album.ask("POST _ring/access?folder=Empty/&acl=private");
    await owner.go("Empty/");
    await page.click("#share");
    const closing = page.getByRole("switch", { name: "Keep this folder private" });
    await watched.waitForText("dialog[open]", "It is private");
    await closing.click();
    await watched.waitForText("#question-title", "Make Empty/ public?");
    await page.click("#question-cancel");
    await page.waitForSelector("dialog[open] [role=switch]:checked");
    assertEquals(JSON.parse(await album.ask("GET _ring/folder.json?name=Empty/")).isPrivate, true);
    await closing.click();
    await page.click("#question-confirm");
    await watched.waitForText("#access", "public");
    await page.keyboard.press("Escape");
    // A folder that the owner has opened stays public, although it has no files yet.
    await page.setInputFiles("#choose-files-input", [chosenFile("a.txt", "a")]);
    await watched.waitForText("#toast-text", "1 file added. Empty/ is public.");
    assertEquals(await album.isPublic("Empty/a.txt"), true);
  },
});

Deno.test({
  name: "a dropped folder is private, unless it is a site or a host name shows it",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startWithoutSite();
    await using owner = await openAsOwner(await openBrowser(), album);
    // A real host name would need a certificate authority.
    await owner.page.route("**/status.json*", async (route) => {
      const status = JSON.parse(await album.ask("GET _ring/status.json"));
      await route.fulfill({ json: { ...status, sites: [{ url: "https://b.example/", folder: "second/" }] } });
    });
    await owner.page.reload();
    await owner.watched.waitForText("#where", "b.example");
    const names = ["Photos/a.txt", "blog/index.html", "second/a.txt", "site/index.html", "site/css/a.css"];
    for (const name of names) {
      await Deno.mkdir(dirname(album.machine.path(name)), { recursive: true });
      await Deno.writeTextFile(album.machine.path(name), name);
    }
    await drop(owner.page, ["Photos", "blog", "second"].map((name) => album.machine.path(name)));
    await owner.watched.waitForText("#toast-text", "3 files added. Photos/ is private. blog/ and second/ are public.");
    await drop(owner.page, [album.machine.path("site")]);
    await owner.watched.waitForText("#toast-text", "2 files added.");
    const paths = ["Photos/a.txt", "blog/", "second/a.txt", "css/a.css"];
    assertEquals(await Promise.all(paths.map(album.isPublic)), [false, true, true, true]);
  },
});

Deno.test({
  name: "a folder that a move or a copy makes is private, if it is a top folder or gets private files",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startWithoutSite();
    await album.ask("POST _ring/access?folder=Pictures/&acl=private");
    const names = ["Pictures/a.txt", "Pictures/index.html", "blog/b.txt", "blog/old/c.txt", "blog/shop/index.html"];
    for (const name of names) await album.ask(`PUT ${name}`, name);
    await using owner = await openAsOwner(await openBrowser(), album);
    const copies = [
      ["Pictures/a.txt", "Best", "Best/ is private.", "Best/", false],
      ["Pictures/index.html", "Pages", "Pages/ is private.", "Pages/", false],
      ["Pictures/a.txt", "blog/new/a", "blog/new/ is private.", "blog/new/", false],
      ["Pictures/a.txt", "blog", "blog/ is public. Private files stay private there.", "blog/", true],
      ["blog/b.txt", "Drafts", "Drafts/ is private.", "Drafts/", false],
      ["blog/b.txt", "blog/more", "blog/more/ is public.", "blog/more/", true],
      ["blog/old/", "", "old/ is private.", "old/", false],
      ["blog/shop/", "", "shop/ is public.", "shop/", true],
    ] as const;
    for (const [name, target, said, folder, isPublic] of copies) {
      await owner.transfer(name, { target, isCopy: true });
      await owner.watched.waitForText("#toast-text", said);
      await album.ask(`PUT ${folder}next.txt`, "next");
      assertEquals(await album.isPublic(`${folder}next.txt`), isPublic, folder);
    }
    await owner.go("blog/b.txt");
    await owner.page.getByLabel("Rename or move").first().click();
    await owner.answer("Later/b.txt");
    await owner.watched.waitForText("#toast-text", "Moved to Later/b.txt. Later/ is private.");
    assertEquals(await album.isPublic("Later/b.txt"), false);
  },
});

Deno.test({
  name: "a link that cannot make a new top folder private is asked first",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startWithoutSite();
    await using guest = await album.open(await openBrowser(), await album.linkOf("share?folder=&kind=write"));
    await guest.page.evaluate("location.hash = '#/files/New/'");
    await guest.waitForText("#crumbs", "New");
    await guest.page.setInputFiles("#choose-files-input", [chosenFile("a.txt", "a")]);
    await guest.waitForText("#question-title", "New/ is public");
    assertEquals(await album.filesIn("New/"), []);
    await guest.page.click("#question-confirm");
    await guest.waitForText("#toast-text", "1 file added. New/ is public.");
  },
});

Deno.test({
  name: "the page asks before it deletes or moves the passwords of a site",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startWithoutSite();
    await album.ask("PUT club/_headers", "/*\n  Basic-Auth: ada:secret\n");
    await album.ask("PUT club/a.txt", "a");
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;
    await owner.transfer("club/_headers", { target: "club/old" });
    await watched.waitForText("#question-title", "Move the passwords in club/_headers?");
    await page.click("#question-cancel");
    await page.click("#selection-delete");
    await watched.waitForText("#question-title", "Delete the passwords in club/_headers?");
    assertEquals(await album.isPublic("club/a.txt"), false);
    await page.click("#question-confirm");
    await watched.waitForText("#toast-text", "_headers deleted");
  },
});
