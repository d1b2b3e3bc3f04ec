/** The questions, messages and History of the web UI say only what the server has answered. */
import { assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { chosenFile, startAlbum, startWithoutSite } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { sendAsOwner } from "./owner.ts";
import { openAsOwner, showChange } from "./owner_page.ts";
import { bothScenes } from "./real_scene.ts";

Deno.test({
  name: "the web UI names deploys, and what their undo would do",
  ...needsBrowser(),
  async fn({ step }) {
    await using album = await startAlbum();
    await using owner = await openAsOwner(await openBrowser(), album);
    const { watched, page } = owner;

    async function sync(names: readonly string[], flags: readonly string[]): Promise<void> {
      const folder = Deno.makeTempDirSync({ dir: album.machine.path() });
      for (const name of ["index.html", ...names]) Deno.writeTextFileSync(`${folder}/${name}`, `# ${name}`);
      const { code, stderr } = await album.run(["sync", `${folder}/`, "--yes", ...flags]);
      assertEquals(code, 0, stderr);
    }

    async function readQuestion(): Promise<string> {
      await page.waitForSelector("#question[open]");
      const text = await page.innerText("#question-text");
      await page.click("#question-cancel");
      return text;
    }

    await sync(["_redirects", "a.css"], ["--to", "www/", "--label", "v1"]);
    await sync([], ["--to", "notes/"]);
    await sync(["b.css", "c.css", "d.css"], ["--to", "www/", "--label", "v2"]);
    const plan = "This deletes 3 files (www/b.css, www/c.css and www/d.css). " +
      "It restores 2 files (www/_redirects and www/a.css).";

    await step("History calls only the sync of a site a deploy", async () => {
      await page.click("#tabs a:text('History')");
      await watched.waitForText("#history-list", 'deployed www/ as "v2": added 3 files and deleted 2 files');
      assertNotMatch(await (await showChange(page, "added notes/index.html")).innerText(), /deploy/);
    });

    await step("the question names the files that are deleted, restored, and edited later", async () => {
      await album.ask("PUT www/b.css", "edited");
      await page.setViewportSize({ width: 360, height: 740 });
      await (await showChange(page, '"v2"')).getByRole("button").click();
      assertEquals(await readQuestion(), `${plan} It also reverts the later edits of www/b.css. You can undo it.`);
      await page.setViewportSize({ width: 1280, height: 800 });
      await page.click("#deploys-tab");
      const makeLive = page.locator("#live button:text('Make live')");
      await makeLive.first().click();
      assertStringIncludes(await readQuestion(), "This restores www/b.css.");
      await makeLive.last().click();
      assertStringIncludes(await readQuestion(), plan);
    });

    await step("a refused undo names buttons, and no command or ID", async () => {
      await page.click("#tabs a:text('History')");
      await (await showChange(page, '"v1"')).getByRole("button").click();
      await watched.waitForText("#toast-text", "First undo that in History, or press Make live in Deploys");
      assertNotMatch(await page.innerText("#toast-text"), /ring |\b\d[\da-z]{9}\b/);
    });

    await step("the tab Deploys stays after more changes than a page of the log has", async () => {
      for (let index = 0; index < 70; index++) {
        const headers = { "User-Agent": `program${index}` };
        await sendAsOwner(`${album.line.origin}/notes/${index}.txt`, { method: "PUT", body: "a", headers });
      }
      assertEquals(JSON.parse(await album.ask("GET _ring/log.json")).commands.length, 64);
      await owner.go("notes/");
      await page.reload();
      await page.waitForSelector("#deploys-tab");
    });
  },
});

Deno.test({
  name: "the web UI is exact about versions, links and refusals",
  ...needsBrowser(),
  async fn({ step }) {
    await using album = await startAlbum();
    const browser = await openBrowser();
    await using owner = await openAsOwner(browser, album);
    const { watched, page } = owner;
    for (let index = 1; index <= 25; index++) await album.ask("PUT docs/a.txt", `save ${index}.`);

    await step("the first of 25 versions can be viewed", async () => {
      await owner.go("docs/a.txt");
      await watched.waitForCount("#panel .versions li", 25);
      await page.click("#panel .versions li:last-child button");
      await watched.waitForText("#panel pre", "save 1.");
    });

    await step("History counts a file once, however often it was saved", async () => {
      await page.click("#tabs a:text('History')");
      await watched.waitForText("#history-list", "added docs/a.txt");
    });

    await step("the refusal of a name says what is wrong with it", async () => {
      await owner.go("docs/a.txt");
      await page.click("#panel [aria-label='Rename or move']");
      await owner.answer("a\\b.txt");
      await watched.waitForText("body", "it has a backslash");
    });

    await step("a file that is too large for a link is not measured against another limit", async () => {
      await using guest = await album.open(browser, await album.linkOf("share?folder=docs/&kind=add&bytes=1000000000"));
      const path = album.machine.path("film.bin");
      Deno.writeTextFileSync(path, "");
      Deno.truncateSync(path, 1_100_000_000);
      await guest.page.setInputFiles("#choose-files-input", path);
      await guest.waitForText("body", "There is no space for more files");
    });

    await step("an expired link can be extended, and is not offered", async () => {
      await album.linkOf("share?folder=docs/&kind=read&name=Oma&days=1");
      // No link lasts less than a day.
      await page.route("**/shares.json?folder=*", async (route) => {
        const { shares, ...rest } = await (await route.fetch()).json();
        const expired = shares.map((share: object) => ({ ...share, until: Date.now() - 60_000 }));
        await route.fulfill({ json: { ...rest, expired } });
      });
      await owner.go("docs/");
      await page.click("#share");
      const row = page.locator(".shares li", { hasText: "Oma" });
      assertMatch(await row.innerText(), /expired (today|yesterday) at \d\d:\d\d/);
      assertEquals(await row.getByRole("button").allTextContents(), ["Extend", "Revoke"]);
      await page.unroute("**/shares.json?folder=*");
      await page.getByLabel("Extend the link for Oma").click();
      await page.getByLabel("Show the link for Oma").click();
      await watched.waitForText("dialog.share [role=status]", "It works for everybody who has it");
    });

    await step("a request without a login gets no advice for programs", async () => {
      const text = await page.evaluate("fetch('log.json', { credentials: 'omit' }).then((reply) => reply.text())");
      assertStringIncludes(`${text}`, "You are not logged in");
    });
  },
});

for (const [layout, withScene] of bothScenes) {
  Deno.test({
    name: `${layout}, History says You about an upload that went on at another server`,
    ...needsBrowser(),
    fn: () =>
      withScene(async ({ origins: [first], watched }) => {
        const { page } = watched;
        await page.route(`${first}/_ring/tus/**`, (route) => route.abort());
        await page.setInputFiles("#choose-files-input", [chosenFile("a.txt", "x".repeat(300_000))]);
        await watched.waitForText("#toast-text", "1 file added.");
        await page.click("#tabs a:text('History')");
        await watched.waitForText("#history-list", "You added a.txt");
      }),
  });
}

Deno.test({
  name: "where the site is /, Share says that strangers may list a public folder",
  ...needsBrowser(),
  async fn() {
    await using album = await startWithoutSite();
    await album.ask("PUT docs/a.txt", "a");
    await using owner = await openAsOwner(await openBrowser(), album);
    await owner.go("docs/");
    await owner.page.click("#share");
    await owner.watched.waitForText("dialog.share", "strangers may be able to list the names");
  },
});
