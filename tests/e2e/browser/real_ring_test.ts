/** The page with real servers: it shows changes of the ring, and its buttons work. */
import { assertEquals } from "@std/assert";
import { needsBrowser } from "./browser.ts";
import { drop } from "./drop.ts";
import { putAsOwner } from "./owner.ts";
import { bothScenes, waitForFile, withPlainScene, withRealScene } from "./real_scene.ts";
import type { WatchedPage } from "./watched_page.ts";

function waitForState(watched: WatchedPage, text: string): Promise<void> {
  return watched.waitForText("#state h1", text);
}

function waitForHistory(watched: WatchedPage, text: string): Promise<void> {
  return watched.waitForText("#lately", text);
}

for (const [layout, withScene] of bothScenes) {
  Deno.test({
    name:
      `${layout}, a file dropped on the page is stored on every server, deleted from all of them, and restored by Undo`,
    ...needsBrowser(),
    fn: () =>
      withScene(async ({ machine, origins, sites, watched }) => {
        const { page } = watched;
        await Deno.writeTextFile(machine.path("a file.txt"), "dropped");
        await drop(page, [machine.path("a file.txt")]);
        for (const origin of origins) await waitForFile(`${origin}/a%20file.txt`, "dropped");
        await page.waitForSelector("#uploads-list .stored >> text=on 3 of 3 servers");
        await waitForHistory(watched, "added a file.txt");

        await page.hover("tr[data-name='a file.txt']");
        await page.click("button[aria-label='Delete a file.txt']");
        for (const origin of origins) await waitForFile(`${origin}/a%20file.txt`, undefined);
        await page.waitForSelector("tr[data-name='a file.txt']", { state: "detached" });
        await watched.waitForText("#toast-text", "a file.txt deleted from all servers");
        await page.click("#toast-action");
        for (const origin of origins) await waitForFile(`${origin}/a%20file.txt`, "dropped");
        await watched.waitForText("#toast-text", "1 file restored");
        await page.waitForSelector("tr[data-name='a file.txt']");
        await waitForHistory(watched, "deleted a file.txt (undone)");
        watched.assertNoComplaint();
        watched.assertOnlyAsked([...origins, ...sites]);
      }),
  });
}

Deno.test({
  name: "a site dropped on the page is uploaded under the same names as with `ring client --put folder/`",
  ...needsBrowser(),
  fn: () =>
    withPlainScene(async ({ machine, origins, watched }) => {
      await Deno.mkdir(machine.path("site", "css"), { recursive: true });
      await Deno.writeTextFile(machine.path("site", "index.html"), "<h1>page</h1>");
      await Deno.writeTextFile(machine.path("site", "css", "site.css"), "body{}");
      await drop(watched.page, [machine.path("site")]);
      await waitForFile(`${origins[2]}/index.html`, "<h1>page</h1>");
      await waitForFile(`${origins[2]}/css/site.css`, "body{}");
      await watched.waitForText("#files-summary", "2 files");
      watched.assertNoComplaint();
    }),
});

Deno.test({
  name: "a folder chosen in the file dialog keeps its name if it is no site",
  ...needsBrowser(),
  fn: () =>
    withPlainScene(async ({ machine, origins, watched }) => {
      await Deno.mkdir(machine.path("site", "css"), { recursive: true });
      await Deno.writeTextFile(machine.path("site", "css", "site.css"), "body{}");
      await watched.page.setInputFiles("#choose-folder-input", machine.path("site"));
      await waitForFile(`${origins[2]}/site/css/site.css`, "body{}");
      await watched.waitForText("#files-summary", "1 file");
      watched.assertNoComplaint();
    }),
});

for (const [layout, withScene] of bothScenes) {
  Deno.test({
    name: `${layout}, the page shows that the ring goes on without a killed server, and that the server returns`,
    ...needsBrowser(),
    fn: () =>
      withScene(async ({ machine, servers, origins, sites, accessFlags, watched }) => {
        const { page } = watched;
        const [, second] = servers;
        const { port } = second!;
        await page.waitForSelector(".traveller.check", { state: "attached" });
        watched.forgive(sites[1]!);
        await second!.stop("SIGKILL");
        await waitForState(watched, `:${port} does not answer`);
        await waitForHistory(watched, `Server ${port} stopped answering`);
        await page.waitForSelector(`.server.dead >> text=${port}`);

        const data = machine.path("ring-data", `${port}`);
        assertEquals((await Deno.stat(data)).isDirectory, true);
        await machine.startServer(["--port", `${port}`, ...accessFlags]);
        await waitForState(watched, "All 3 servers");
        await page.waitForSelector("#picture .server.dead", { state: "detached" });
        await waitForHistory(watched, `Server ${port} came back`);
        watched.assertNoComplaint();
        watched.assertOnlyAsked([...origins, ...sites]);
      }),
  });
}

for (const [layout, withScene] of bothScenes) {
  Deno.test({
    name:
      `${layout}, if the server that served the page is killed, the page reports it, and shows the events of the others`,
    ...needsBrowser(),
    fn: () =>
      withScene(async ({ servers, origins, watched }) => {
        const { page } = watched;
        watched.forgive(origins[0]!);
        await servers[0]!.stop("SIGKILL");
        await waitForState(watched, "Server 4043 does not answer, and this page came from it");
        const links = await page.locator("#state .buttons a").evaluateAll((all) =>
          all.map((link) => link.getAttribute("href"))
        );
        assertEquals([...links].sort(), origins.slice(1).map((origin) => `${origin}/_ring/`).sort());
        await putAsOwner(`${origins[1]}/later.txt`, "later");
        await watched.waitForText("#picture .centre", "1");
        watched.assertNoComplaint();
      }),
  });
}

Deno.test({
  name: "the page is accessible and fits a narrow screen, in the light and the dark theme",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ origins, watched }) => {
      const { page } = watched;
      await putAsOwner(`${origins[1]}/docs/a.html`, "a");
      await page.getByLabel("Select docs").check();
      for (const colorScheme of ["light", "dark"] as const) {
        await page.emulateMedia({ colorScheme });
        for (const [width, height] of [[1280, 800], [390, 844]] as const) {
          await page.setViewportSize({ width, height });
          await watched.assertAccessible();
          const widest = await page.evaluate("document.documentElement.scrollWidth");
          assertEquals(widest, width);
        }
        await page.evaluate("location.hash = '#/files/docs/a.html'");
        await page.waitForSelector("#panel h2 >> text=a.html");
        await watched.assertAccessible();
        await page.keyboard.press("Escape");
        await page.waitForSelector("#panel", { state: "hidden" });
      }
      watched.assertNoComplaint();
    }),
});
