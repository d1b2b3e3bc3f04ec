/** The page on a phone: on its home screen, in its share menu, and with a very large folder of photos. */
import { assert, assertEquals } from "@std/assert";
import type { Page } from "playwright-core";
import { eventually } from "../../support/eventually.ts";
import { Machine } from "../ring_process.ts";
import { pageOrigin, webOrigin } from "../web_front.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { takenAt, takePhoto } from "./camera.ts";
import { fetchAsOwner, loginLink, saveSecret, secretFlags, siteFlags } from "./owner.ts";
import { withScene } from "./scene.ts";
import { WatchedPage } from "./watched_page.ts";

const withinMs = 60_000;

const phone = { viewport: { width: 390, height: 844 }, isMobile: true, hasTouch: true };

/**
 * Sends files as a phone does when the user chooses the page in a share menu: as the form that the manifest describes.
 */
async function shareWithPage(page: Page, files: Parameters<Page["setInputFiles"]>[1]): Promise<void> {
  const url = new URL("manifest.json", page.url());
  const { action, method, enctype, params } = (await (await fetch(url)).json()).share_target;
  await page.goto("about:blank");
  await page.setContent(
    `<form action="${new URL(action, url)}" method="${method}" enctype="${enctype}">` +
      `<input type="file" multiple name="${params.files[0].name}"><button>Share</button></form>`,
  );
  await page.setInputFiles("input", files);
  await page.click("button");
}

/** Does what the browser does when the page is added to the home screen. */
async function install(page: Page): Promise<void> {
  await page.evaluate("dispatchEvent(new Event('appinstalled'))");
  const state = "navigator.serviceWorker.getRegistration('inbox').then((it) => it?.active?.state)";
  await eventually(async () => await page.evaluate(state) === "activated", { withinMs });
}

Deno.test({
  name: "where the site is /, the share menu asks about a new folder, and before it adds to a public one",
  ...needsBrowser(),
  fn: async () => {
    await using machine = await Machine.create();
    const { stdout: secret } = await machine.run(["secret"]);
    await Deno.writeTextFile(machine.path("ring.secret"), secret, { mode: 0o600 });
    const flags = ["--secret-file", machine.path("ring.secret")];
    const server = await machine.startServer([...flags, "--site", "/"]);
    const headers = { "Authorization": `Bearer ${secret.trim()}` };
    const put = await fetch(`${webOrigin(server)}/www/a.txt`, { method: "PUT", body: "a", headers });
    await put.body?.cancel();
    const { stdout: link } = await machine.run(["login", ...server.clientFlags, ...flags]);
    await using watched = await WatchedPage.open(await openBrowser(), link.trim(), phone);
    const { page } = watched;
    await watched.waitForText("#state h1", "1 server");
    await install(page);
    const photos = [{ name: "1.jpg", mimeType: "image/jpeg", buffer: await takePhoto(page, 1, 32) }];
    const statusOf = async (name: string) => (await fetch(`${webOrigin(server)}/${name}`, { method: "HEAD" })).status;

    await shareWithPage(page, photos);
    await page.click("#question-confirm");
    await page.getByRole("button", { name: "Keep private" }).click();
    await watched.waitForText("#toast-text", "1 file added.");
    assertEquals(await statusOf("photos/1.jpg"), 401);

    await shareWithPage(page, photos);
    await page.fill("#question-input", "www");
    await page.click("#question-confirm");
    await watched.waitForText("#question-title", "www/ is public");
    assertEquals(await statusOf("www/1.jpg"), 404);
    await page.click("#question-confirm");
    await watched.waitForText("#toast-text", "1 file added.");
    assertEquals(await statusOf("www/1.jpg"), 200);

    // The address for visitors is at the site, also if the page starts with the file.
    await page.goto(new URL("#/files/www/1.jpg", page.url()).href);
    await page.reload();
    await page.waitForSelector(`code:text-is("${webOrigin(server)}/www/1.jpg")`);
  },
});

Deno.test({
  name: "photos from the share menu of a phone reach both machines, with their dates",
  ...needsBrowser(),
  fn: async () => {
    await using machine = await Machine.create();
    await saveSecret(machine);
    const kitchen = await machine.startServer([...secretFlags, ...siteFlags, "--name", "kitchen"]);
    const attic = await machine.startServer([...secretFlags, "--name", "attic", "--prev-port", `${kitchen.port}`]);
    const url = await loginLink(pageOrigin(kitchen));
    await using watched = await WatchedPage.open(await openBrowser(), url, phone);
    const { page } = watched;
    await watched.waitForText("#state h1", "Both servers");
    const iconWidths = `fetch("manifest.json").then((answer) => answer.json()).then(({ icons }) =>
      Promise.all(icons.map(async ({ src }) => (await createImageBitmap(await (await fetch(src)).blob())).width)))`;
    assertEquals(await page.evaluate(iconWidths), [192, 512]);
    await install(page);
    const buffer = await takePhoto(page, 1, 320);
    const photos = ["1.jpg", "Oma & ich.jpg"].map((name) => ({ name, mimeType: "image/jpeg", buffer }));

    // Any site can send this form, so nothing is added without the user.
    await shareWithPage(page, photos.slice(0, 1));
    await watched.waitForText("#question-title", "Add 1 photo?");
    await page.click("#question-cancel");
    await eventually(async () => !await page.evaluate("caches.has('ring-inbox')"), { withinMs });

    await shareWithPage(page, photos);
    await watched.waitForText("#question-title", "Add 2 photos?");
    await watched.assertAccessible();
    await page.fill("#question-input", "trip");
    await page.keyboard.press("Enter");
    await watched.waitForText("#toast-text", "2 files added.");
    const answer = await fetchAsOwner(`${pageOrigin(attic)}/trip/Oma%20%26%20ich.jpg`);
    assertEquals(await answer.bytes(), new Uint8Array(buffer));
    const { files } = await (await fetchAsOwner(`${pageOrigin(attic)}/_ring/files.json`)).json();
    const dates = files.map(({ modified }: { modified: string }) => modified);
    assertEquals(dates, [takenAt.toISOString(), takenAt.toISOString()]);

    await page.click("#tabs a:text('History')");
    await watched.waitForText("#history-list", "added 2 photos to trip/");
    watched.assertNoComplaint();
    attic.kill("SIGKILL");
    await watched.waitForText("#state h1", `attic (${attic.address}) does not answer`);
  },
});

Deno.test({
  name: "of 10,000 photos, the page has only those near the screen, and reads only these",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1, files: 10_000 }, async (ring, watched) => {
      const { page } = watched;
      // An album is ordered by days. With one date for all, the names decide, also shortly after midnight.
      const photo = { contentType: "image/jpeg", modified: Date.UTC(2024, 6, 14, 12) };
      for (const file of ring.files.values()) Object.assign(file, photo);
      const read = new Set<string>();
      page.on("request", (request) => request.url().includes(".jpg") && read.add(request.url()));
      await page.setViewportSize(phone.viewport);
      await page.click("#files-body a[title='photos']");
      await watched.waitForText("#files-summary", "10,000 files");
      await page.focus(".tiles tbody a");
      const last = page.waitForRequest(/9999\.jpg/);
      await page.keyboard.press("End");
      await last;
      const tiles = await page.locator(".tiles tbody tr").count();
      assert(tiles < 100 && read.size < 300, `${tiles} tiles, ${read.size} photos read`);
    }),
});
