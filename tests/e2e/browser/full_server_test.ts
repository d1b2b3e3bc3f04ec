/** The web UI of a full server, before and after the server with the other files has stopped. */
import { assertEquals, assertNotMatch, assertStringIncludes } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { Machine } from "../ring_process.ts";
import { pageOrigin, webOrigin } from "../web_front.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { fetchAsOwner, loginLink, saveSecret, secretFlags, siteFlags } from "./owner.ts";
import { withScene } from "./scene.ts";
import { WatchedPage } from "./watched_page.ts";

for (const hasSecret of [true, false]) {
  Deno.test({
    name: `the web UI shows what a full server lacks, ${hasSecret ? "with" : "without"} a secret`,
    ...needsBrowser(),
    async fn({ step }) {
      await using machine = await Machine.create();
      await saveSecret(machine);
      const flags = hasSecret ? secretFlags : [];
      const small = await machine.startServer([
        "--name",
        "pi",
        "--max-bytes",
        "400kB",
        ...flags,
        ...hasSecret ? siteFlags : [],
      ]);
      const origin = hasSecret ? pageOrigin(small) : webOrigin(small);
      await using watched = await WatchedPage.open(
        await openBrowser(),
        hasSecret ? await loginLink(origin) : `${origin}/_ring/`,
      );
      const { page } = watched;
      const row = (name: string) => `#servers-list li:has(b:text-is('${name}'))`;

      await step("the advice to add a server fits a ring on a loopback address", async () => {
        await page.click("#tabs a:text('Servers')");
        await watched.waitForText("#add", "Only this machine can reach the ring");
        assertNotMatch(await page.innerText("body"), /an(y|other) machine/);
      });

      const large = await machine.startServer(["--name", "nas", "--prev-port", "4043", ...flags]);
      await watched.waitForText("#state h1", "Both servers are");
      // With a secret, one command puts the folder. Without one, each file has a command of its own.
      Deno.mkdirSync(machine.path("films"));
      const names = [1, 2, 3].map((number) => `films/${number}.bin`);
      for (const [index, name] of names.entries()) {
        Deno.writeFileSync(machine.path(name), new Uint8Array(500_000).fill(index));
      }
      for (const source of hasSecret ? ["films/"] : names) {
        const { code, stderr } = await machine.run(["put", source, "--to", "films/", ...large.clientFlags, ...flags]);
        assertEquals(code, 0, stderr);
      }

      await step("only the server with every file is green", async () => {
        await watched.waitForText(row("pi"), "full, 0 of 3 files");
        await page.waitForSelector(`${row("nas")} .server.alive`);
        assertEquals(await page.locator(".server.own.alive").count(), 0);
      });

      await large.stop("SIGKILL");
      await watched.waitForText("#state h1", "3 files are missing");

      await step("the server stays full, and is not green", async () => {
        await watched.waitForText(row("pi"), "full, 3 files are missing");
        await watched.waitForText("#state", "is full");
        assertEquals(await page.locator(".server.own.alive").count(), 0);
        assertStringIncludes([...small.lines, small.stderr].join("\n"), "is full");
        assertNotMatch([...small.lines, small.stderr].join("\n"), /takes new files again/);
      });

      await step("the page has the sentences of ring status, with the folder", async () => {
        const { stdout } = await machine.run(["status", ...small.clientFlags, ...flags]);
        const shown = await page.locator("#state h1, #state h2, #state .named").allTextContents();
        assertStringIncludes(shown.join(), "3 files in films/");
        for (const text of shown) assertStringIncludes(stdout, text);
      });

      await step("the advice for the dead server names no service, and Forget warns", async () => {
        await page.setViewportSize({ width: 360, height: 740 });
        await page.click(`${row("nas")} a`);
        await watched.waitForText("#panel", "with the same command as before");
        assertNotMatch(await page.textContent("body") ?? "", /systemctl/);
        await page.click("#panel button:text('Forget it')");
        await watched.waitForText("#question-text", "Only that server has 3 files in films/");
        assertEquals(await page.innerText("#question-confirm"), "Forget it anyway");
        await page.click("#question-cancel");
        await page.setViewportSize({ width: 1280, height: 800 });
      });

      await step("History does not say that the server has caught up", async () => {
        await page.click("#tabs a:text('History')");
        await eventually(async () => /pi is ready/.test(await page.innerText("#history-list")));
        const [since = ""] = (await page.innerText("#history-list")).split("ran out of disk space");
        assertNotMatch(since, /caught up/);
      });

      await step("a missing file is marked, gets 503, and its download says why it fails", async () => {
        await page.evaluate("location.hash = '#/files/films/'");
        await watched.waitForText("tr[data-name='films/1.bin'] .path", "missing");
        const answer = await fetchAsOwner(`${origin}/films/1.bin`);
        assertEquals(answer.status, 503, await answer.text());
        await page.click("a[title='1.bin']");
        await page.click("#panel a[download]");
        await watched.waitForText("#toast-text", "Not downloaded: No server that has");
      });
    },
  });
}

Deno.test({
  name: "the page's own server loses its green mark with a file, and the others keep theirs",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 3, files: 3 }, async (ring, watched) => {
      await watched.page.click("#tabs a:text('Servers')");
      await watched.page.waitForSelector("#state .server.own.alive", { state: "attached" });
      ring.servers[0]!.lost = ["photos/00001.jpg"];
      await watched.waitForText("#servers-picture .server.own.lacking", "lacks files");
      assertEquals(await watched.page.locator(".server.own.alive").count(), 0);
      assertEquals(await watched.page.locator("#servers-list .server.alive").count(), 2);
    }),
});
