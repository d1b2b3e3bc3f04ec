/** The results of a search in the web UI: which there are, their order, and who can read them. */
import { assertEquals } from "@std/assert";
import { encodeReference } from "../../../lib/protocol/records/name.ts";
import { eventually } from "../../support/eventually.ts";
import { startAlbum, startWithoutSite } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { openAsOwner } from "./owner_page.ts";
import { WatchedPage } from "./watched_page.ts";

/** Each result as its name, and the word for its readers. */
async function resultsOf({ page }: WatchedPage): Promise<string[]> {
  return await page.evaluate(`[...document.querySelectorAll("#files-body tr[data-name]")].map((row) =>
    row.dataset.name + " " + (/^(?:private|public|password)/.exec(row.querySelector(".path")?.textContent) ?? ""))`);
}

/** Types a query, and waits for exactly these results. */
async function assertFinds(watched: WatchedPage, query: string, results: readonly string[]): Promise<void> {
  await watched.page.fill("#files-search", query);
  const isFound = async () => (await resultsOf(watched)).join() === results.join();
  // The assertion shows the difference.
  await eventually(isFound, { withinMs: 20_000 }).catch(async () => assertEquals(await resultsOf(watched), results));
}

Deno.test({
  name: "a search puts the exact name first, respects # and the dot, finds empty folders, and names the readers",
  ...needsBrowser(),
  async fn() {
    await using album = await startAlbum();
    const names = ["a/old plan.txt", "plan/b.txt", "www/Plan.txt", "z/plan.txt", "Documents/3", "bug #3", "a.doc"];
    for (const name of names) await album.ask(`PUT ${encodeReference(name)}`, name);
    for (const folder of ["z/plans/", "www/plan/"]) await album.ask(`MKCOL ${folder}`);
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;
    await watched.waitForText("#access", "private");
    const [exact, otherCase, longer, inFolder] = [
      ...["z/plan.txt private", "www/Plan.txt public", "a/old plan.txt private", "plan/b.txt private"],
    ] as const;
    await assertFinds(watched, "plan.txt", [exact, otherCase, longer, inFolder]);
    assertEquals(await page.isVisible("#access"), false);
    await assertFinds(watched, "#3", ["bug #3 private"]);
    await assertFinds(watched, ".doc", ["a.doc private"]);
    await assertFinds(watched, "plan", ["www/plan/ public", otherCase, exact, "z/plans/ private", longer, inFolder]);
    await watched.waitForText("#files-summary", "4 files and 2 folders found");
    await watched.assertAccessible();

    await album.ask("PUT z/plans/new", "new");
    await assertFinds(watched, "plan", ["www/plan/ public", otherCase, exact, longer, inFolder, "z/plans/new private"]);
    await page.click("tr[data-name='www/plan/'] .name a");
    await watched.waitForText("#files-empty", "This folder is empty");
    await watched.waitForText("#access:visible", "public");
    watched.assertNoComplaint();
  },
});

Deno.test({
  name: "a search names the password of a result, and shows visitors and guests no folder that is closed to them",
  ...needsBrowser(),
  async fn() {
    await using album = await startWithoutSite();
    await album.ask("POST _ring/access?folder=own/&acl=private");
    await album.ask("PUT club/_headers", "/*\n  Basic-Auth: ada:secret\n");
    for (const folder of ["own/", "own/trip/", "club/", "blog/"]) {
      await album.ask(`PUT ${folder}x.txt`, folder);
      await album.ask(`MKCOL ${folder}void/`);
    }
    const browser = await openBrowser();
    await using owner = await openAsOwner(browser, album);
    const words = ["blog/_ public", "club/_ password", "own/trip/_ private", "own/_ private"];
    await assertFinds(owner.watched, "void", words.map((word) => word.replace("_", "void/")));
    await assertFinds(owner.watched, "x.txt", words.map((word) => word.replace("_", "x.txt")));
    await using visitor = await WatchedPage.open(browser, `${album.line.origin}/_ring/`);
    await visitor.page.waitForSelector("tr[data-name='blog/']");
    await assertFinds(visitor, "void", ["blog/void/ public"]);
    await using guest = await album.open(browser, await album.linkOf("share?folder=own/trip/&kind=read"));
    await assertFinds(guest, "void", ["own/trip/void/ "]);
    const everywhere = new URL(guest.page.url());
    everywhere.pathname += "files.json";
    everywhere.search += "&words=void&folders";
    const { files } = await (await guest.page.request.get(everywhere.href)).json();
    assertEquals(files.map(({ name }: { name: string }) => name), ["own/trip/void/"]);
  },
});
