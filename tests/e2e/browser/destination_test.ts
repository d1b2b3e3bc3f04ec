/** The readers of what the page writes, mostly in a ring whose site is `/`. */
import { assertEquals } from "@std/assert";
import { dirname } from "node:path";
import { chosenFile, startWithoutSite, startWithSecret } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { drop } from "./drop.ts";
import { openAsOwner } from "./owner_page.ts";
import { WatchedPage } from "./watched_page.ts";

Deno.test({
  name: "the page asks about a new top folder, and the switch asks before it opens one",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startWithoutSite();
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;
    await page.click("#new-folder");
    await owner.answer("Trips/2026");
    await watched.waitForText("#question-title", "Publish Trips/?");
    await watched.assertAccessible();
    await page.getByRole("button", { name: "Keep private" }).click();
    await watched.waitForText("#toast-text", "Trips/ is private.");
    await watched.waitForText("#crumbs", "2026");
    await page.setInputFiles("#choose-files-input", [chosenFile("a.txt", "a")]);
    await watched.waitForText("#toast-text", "1 file added.");
    assertEquals(await album.isPublic("Trips/2026/a.txt"), false);

    // The first upload makes the folder that the address names.
    await owner.go("Typed/");
    await page.setInputFiles("#choose-files-input", [chosenFile("a.txt", "a")]);
    await watched.waitForText("#question-title", "Publish Typed/?");
    await page.click("#question-confirm");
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
  name: "the page asks before files at the top become public, and not in a public folder that the user has opened",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startWithoutSite();
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;
    const add = (name: string) => page.setInputFiles("#choose-files-input", [chosenFile(name, name)]);
    await add("tax.txt");
    await watched.waitForText("#question[open]", "“All files” is public");
    await page.click("#question-cancel");
    await add("robots.txt");
    await page.getByRole("button", { name: "Upload and publish" }).click();
    await watched.waitForText("#toast-text", "1 file added.");
    assertEquals((await album.filesIn("")).map(({ name }) => name), ["robots.txt"]);

    for (const name of ["Photos/a.txt", "blog/a.txt", "site/index.html", "site/css/a.css"]) {
      await Deno.mkdir(dirname(album.machine.path(name)), { recursive: true });
      await Deno.writeTextFile(album.machine.path(name), name);
    }
    const drops = [
      ["Photos", "Keep private", "1 file added. Photos/ is private."],
      ["blog", "Publish", "1 file added. blog/ is public."],
      ["site", "Upload and publish", "2 files added."],
    ] as const;
    for (const [folder, name, said] of drops) {
      await drop(page, [album.machine.path(folder)]);
      await page.getByRole("button", { name, exact: true }).click();
      await watched.waitForText("#toast-text", said);
    }
    const paths = ["Photos/a.txt", "blog/a.txt", "css/a.css"];
    assertEquals(await Promise.all(paths.map(album.isPublic)), [false, true, true]);

    // The page must not depend on remembering an answer.
    await page.reload();
    for (const folder of ["blog/", "blog/new/"]) {
      await owner.go(folder);
      await add("b.txt");
      await watched.waitForText("#toast-text", `1 file added. ${folder} is public.`);
    }
  },
});

Deno.test({
  name: "without an answer of the server, a file at the top waits for its question",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startWithoutSite();
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;
    await page.route("**/folder.json*", (route) => route.abort());
    await page.setInputFiles("#choose-files-input", [chosenFile("tax.txt", "a")]);
    await watched.waitForText("#toast-text", "No connection");
    await page.unrouteAll();
    await watched.waitForText("#question[open]", "“All files” is public");
    assertEquals(await album.filesIn(""), []);
  },
});

Deno.test({
  name: "a copy of a private file stays private, and the panel of a file says who reads it",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startWithoutSite();
    await album.ask("POST _ring/access?folder=Pictures/&acl=private");
    await album.ask("PUT club/_headers", "/*\n  Basic-Auth: ada:secret\n");
    for (const name of ["Pictures/a.txt", "blog/b.txt", "club/c.txt"]) await album.ask(`PUT ${name}`, name);
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;
    await owner.transfer("Pictures/a.txt", { target: "blog", isCopy: true });
    await watched.waitForText("#toast-text", "blog/ is public. Private files stay private there.");
    assertEquals(await album.isPublic("blog/a.txt"), false);
    const answers = [["Best/", "Keep private", false], ["Shown/", "Publish", true]] as const;
    for (const [target, name, isPublic] of answers) {
      await owner.transfer("blog/b.txt", { target, isCopy: true });
      await page.getByRole("button", { name, exact: true }).click();
      await watched.waitForText("#toast-text", `copied to ${target}`);
      assertEquals(await album.isPublic(`${target}b.txt`), isPublic);
    }
    const readers = [
      ["blog/a.txt", "Only people with a login or a link"],
      ["blog/b.txt", "Everybody"],
      ["club/c.txt", "Visitors with the password"],
    ] as const;
    for (const [name, said] of readers) {
      await owner.go(name);
      await watched.waitForText("#panel .facts", `Readers${said}`);
    }
  },
});

Deno.test({
  name: "the user of a key is asked before the first file of a public folder, and then told",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startWithoutSite();
    await album.ask("POST _ring/access?folder=Family/&acl=private");
    const added = await album.run(["key", "add", "ada", "--write", "team/", "--write", "Family/ada/", "--json"]);
    await using watched = await WatchedPage.open(await openBrowser(), `${album.line.origin}/_ring/login`);
    const { page } = watched;
    await page.fill("#secret", JSON.parse(added.stdout).password);
    await page.keyboard.press("Enter");
    await page.waitForSelector("body.guest");
    const add = async (folder: string, name: string) => {
      await page.evaluate(`location.hash = "#/files/${folder}/"`);
      await watched.waitForText("#crumbs [aria-current]", folder.replace(/.*\//, ""));
      await page.setInputFiles("#choose-files-input", [chosenFile(name, name)]);
    };
    await add("Family/ada", "a.txt");
    await watched.waitForText("#files-body", "a.txt");
    await watched.waitForText("#access", "private");
    await add("team", "b.txt");
    await watched.waitForText("#question[open]", "team/ is public");
    assertEquals(await album.filesIn("team/"), []);
    await page.click("#question-confirm");
    await watched.waitForText("#toast-text", "1 file added. team/ is public.");
    await page.reload();
    await add("team", "c.txt");
    await watched.waitForText("#toast-text", "1 file added. team/ is public.");
  },
});

for (const flags of [[], ["--private"]]) {
  Deno.test({
    name: `the first file and the first folder are private without a question, with ${flags[0] ?? "no flag"}`,
    ...needsBrowser(),
    fn: async () => {
      await using album = await startWithSecret(flags);
      await using owner = await openAsOwner(await openBrowser(), album);
      const { page, watched } = owner;
      await page.setInputFiles("#choose-files-input", [chosenFile("tax.txt", "a")]);
      await watched.waitForText("#toast-text", "1 file added.");
      await page.click("#new-folder");
      await owner.answer("Trips");
      await watched.waitForText("#crumbs", "Trips");
      await watched.waitForText("#access", "private");
      assertEquals(await album.isPublic("tax.txt"), false);
    },
  });
}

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
  name: "the page says why the passwords of a site cannot be deleted or moved",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startWithoutSite();
    await album.ask("PUT club/_headers", "/*\n  Basic-Auth: ada:secret\n");
    await album.ask("PUT club/a.txt", "a");
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;
    await owner.transfer("club/_headers", { target: "club/old" });
    await watched.waitForText("#toast-text", 'not moved: "club/a.txt" would lose its password');
    await page.getByLabel("Select _headers").check();
    await page.click("#selection-delete");
    await watched.waitForText("#toast-text", 'Not deleted: _headers. "club/a.txt" would lose its password');
    assertEquals(await album.isPublic("club/a.txt"), false);
  },
});
