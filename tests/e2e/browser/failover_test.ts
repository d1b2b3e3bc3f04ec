/** An upload moves to another server when the server of the page stops, and its ticket goes nowhere else. */
import { assertEquals } from "@std/assert";
import type { Page, Request } from "playwright-core";
import { eventually } from "../../support/eventually.ts";
import { pageOrigin } from "../web_front.ts";
import { chosenFile, startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { secretFlags } from "./owner.ts";
import { openAsOwner } from "./owner_page.ts";
import { bothScenes, waitForFile } from "./real_scene.ts";

/** Too large for one request. */
const text = "x".repeat(300_000);

/** Collects the requests of a page's uploads. */
function watchUploads(page: Page): Request[] {
  const requests: Request[] = [];
  page.on("request", (request) => request.url().includes("/_ring/tus/") && requests.push(request));
  return requests;
}

function originsOf(requests: readonly Request[]): string[] {
  return [...new Set(requests.map((request) => new URL(request.url()).origin))];
}

for (const [layout, withScene] of bothScenes) {
  Deno.test({
    name: `${layout}, an upload goes on at another server if the server of the page is killed`,
    ...needsBrowser(),
    fn: () =>
      withScene(async ({ servers: [first], origins, watched }) => {
        const { page } = watched;
        const requests = watchUploads(page);
        await page.route(`${origins[0]}/_ring/tus/**`, async (route) => {
          if (route.request().method() === "PATCH") await first?.stop("SIGKILL");
          await route.continue();
        });
        await page.setInputFiles("#choose-files-input", [chosenFile("a.txt", text)]);
        await watched.waitForText("#toast-text", "1 file added.");
        await waitForFile(`${origins[2]}/a.txt`, text);
        assertEquals(originsOf(requests), origins.slice(0, 2));
        for (const request of requests.filter((request) => request.url().startsWith(`${origins[1]}`))) {
          const { cookie, authorization } = await request.allHeaders();
          assertEquals([cookie, authorization], [undefined, undefined]);
        }
      }),
  });
}

Deno.test({
  name: "an upload never moves to a hidden server, a guest's stays, and a script of the site cannot upload",
  ...needsBrowser(),
  async fn({ step }) {
    await using album = await startAlbum();
    const join = (...flags: string[]) => album.machine.startServer(["--prev-port", "4043", ...secretFlags, ...flags]);
    await join("--hidden");
    const other = await join();
    await other.waitForLine(/^page /);
    await eventually(async () => (await album.ask("GET _ring/status.json")).includes(`"page":"${pageOrigin(other)}`));
    const browser = await openBrowser();
    await using owner = await openAsOwner(browser, album);

    /** Lets every attempt fail, until the upload has been at all its servers. Returns their origins. */
    const findRoute = async (page: Page) => {
      const requests = watchUploads(page);
      await page.route("**/_ring/tus/**", (route) => route.abort());
      await page.setInputFiles("#choose-files-input", [chosenFile("a.txt", text)]);
      await eventually(() => requests.length > 3, { what: "four attempts", withinMs: 60_000 });
      return originsOf(requests);
    };
    await step("the owner", async () => {
      await owner.watched.waitForText("#server-count", "3 servers");
      assertEquals(await findRoute(owner.page), [album.line.origin, pageOrigin(other)]);
    });
    await step("a guest", async () => {
      await using guest = await album.open(browser, await album.linkOf("share?folder=trip/&kind=album"));
      assertEquals(await findRoute(guest.page), [album.line.origin]);
      guest.assertOnlyAsked([album.line.origin]);
    });
    await step("a script of the site, in the owner's browser", async () => {
      await album.ask("PUT www/index.html", "<h1>Site</h1>");
      const site = await owner.page.context().newPage();
      await site.goto(album.site);
      const answers = await site.evaluate(async (origins) => {
        const headers = { "Tus-Resumable": "1.0.0", "Upload-Length": "0", "Upload-Metadata": "filename eA==" };
        const statusOf = (url: string, init: RequestInit) => fetch(url, init).then(({ status }) => status, () => 0);
        return await Promise.all(origins.flatMap((origin) => [
          statusOf(`${origin}/_ring/tus/`, { method: "POST", headers }),
          statusOf(`${origin}/_ring/tus/`, { method: "POST", headers, credentials: "include" }),
          statusOf(`${origin}/_ring/status.json`, { credentials: "include" }),
        ]));
      }, [album.site, album.line.origin, pageOrigin(other)]);
      assertEquals(answers.filter((status) => ![0, 401, 403].includes(status)), []);
      assertEquals(await album.filesIn("x"), []);
    });
  },
});
