/** Photos and videos: tiles in the list, and one after the other in full size. */
import { assertEquals } from "@std/assert";
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import { jpeg, png } from "../../features/photos/samples.ts";
import { eventually } from "../../support/eventually.ts";
import { Machine } from "../ring_process.ts";
import { webOrigin } from "../web_front.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { fetchAsOwner } from "./owner.ts";
import { showChange } from "./owner_page.ts";
import { waitForFile, withRealScene } from "./real_scene.ts";
import { WatchedPage } from "./watched_page.ts";

/** A picture of one pixel. */
const pixel = Uint8Array.fromBase64(
  "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==",
);

Deno.test({
  name: "a folder of photos has thumbnails, and the keys go through the photos in full size",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ origins, watched }) => {
      const { page } = watched;
      for (const name of ["1.png", "2.png", "3.png", "4.heic", "notes.txt"]) {
        const body = name.endsWith("png") ? pixel : "No browser knows this format";
        const answer = await fetchAsOwner(`${origins[1]}/trip/${name}`, { method: "PUT", body });
        assertEquals(answer.status, 201);
        await answer.body?.cancel();
      }
      await page.click("#files-body a[title='trip']");
      await watched.waitForCount("#files-table.tiles img[src^='data:image/']", 3);

      await page.click("#files-taken");

      // In a list of tiles, the arrow to the right leads to the next one.
      await page.focus("#files-body a[title='1.png']");
      await page.keyboard.press("ArrowRight");
      await page.keyboard.press("Enter");
      await watched.waitForText("#viewer-position", "2 of 4");
      await page.waitForSelector("#viewer-stage img[alt='2.png']");
      // The wheel enlarges a photo. When the file is replaced, the viewer shows the new one.
      await page.mouse.move(600, 400);
      await page.mouse.wheel(0, -300);
      await eventually(() => page.evaluate("document.querySelector('.frame').getBoundingClientRect().width > 1400"));
      const wider = new Uint8Array(png([7, 1], () => [0, 0, 255, 255]));
      await (await fetchAsOwner(`${origins[1]}/trip/2.png`, { method: "PUT", body: wider })).body?.cancel();
      await eventually(() => page.evaluate("document.querySelector('.frame :last-child')?.naturalWidth === 7"));
      await page.keyboard.press("ArrowRight");
      await page.keyboard.press("ArrowRight");
      await watched.waitForText("#viewer-stage p", "This browser cannot show 4.heic");
      await page.keyboard.press("ArrowRight");
      await watched.waitForText("#viewer-position", "4 of 4");
      await page.keyboard.press("ArrowLeft");
      // The list has the focus before the next frame, so a fast next key reaches it.
      await page.evaluate("viewer.addEventListener('cancel', () => focused = document.activeElement.title)");
      await page.keyboard.press("Escape");
      await page.waitForSelector("#viewer", { state: "hidden" });
      assertEquals(await page.evaluate("[focused, document.activeElement.title]"), ["3.png", "3.png"]);

      // Back closes a photo, and stays in the folder.
      await eventually(() => page.evaluate("history.scrollRestoration === 'auto'"));
      await page.keyboard.press("Enter");
      await watched.waitForText("#viewer-position", "3 of 4");
      await page.goBack();
      await page.waitForSelector("#viewer", { state: "hidden" });
      assertEquals(new URL(page.url()).hash, "#/files/trip/");

      // The dates in photos decide their order again.
      for (const [name, date] of [["a.jpg", "2021:01:01 12:00:00"], ["b.jpg", "2020:01:01 12:00:00"]]) {
        const body = new Uint8Array(jpeg({ date }));
        await (await fetchAsOwner(`${origins[1]}/trip/${name}`, { method: "PUT", body })).body?.cancel();
      }
      await page.click("#files-taken");
      await page.waitForSelector("tr[data-name='trip/b.jpg'][data-index='0']");
      await page.waitForSelector("tr[data-name='trip/a.jpg'][data-index='1']");

      // Other files open beside the list, and the photos can be shown as rows, too.
      await page.click("#files-body a[title='notes.txt']");
      await watched.waitForText("#panel h2", "notes.txt");
      await page.click("#files-tiles");
      await watched.waitForCount("#files-table:not(.tiles) tbody tr", 7);
      watched.assertNoComplaint();
    }),
});

Deno.test({
  name: "a link shows one folder to somebody without an account, and another one only takes files",
  ...needsBrowser(),
  fn: async () => {
    await using machine = await Machine.create();
    const { stdout: secret } = await machine.run(["secret"]);
    await Deno.writeTextFile(machine.path("ring.secret"), secret, { mode: 0o600 });
    const server = await machine.startServer(["--secret-file", machine.path("ring.secret"), "--site", "/"]);
    const origin = webOrigin(server);
    const headers = { "Authorization": `Bearer ${secret.trim()}` };
    const answer = await fetch(`${origin}/trip/1.png`, { method: "PUT", body: pixel, headers });
    await answer.body?.cancel();
    const browser = await openBrowser();
    await using owner = await WatchedPage.open(browser, `${origin}/_ring/#/files/trip/`);
    await owner.page.click("#log-in");
    await owner.page.getByLabel("The ring's secret").fill(secret.trim());
    await owner.page.click("#login-form .primary");
    const share = async (name: string, kind: string) => {
      await owner.page.click("#share");
      if (kind === "add") await owner.page.click("#sharing-new");
      await owner.page.fill("#sharing-name", name);
      await owner.page.selectOption("select >> nth=0", kind);
      await owner.assertAccessible();
      await owner.page.click(".sharing .primary");
      const link = await owner.page.textContent("dialog[open] .line code");
      await owner.page.keyboard.press("Escape");
      return link ?? "";
    };
    await owner.waitForText("#access", "public");
    const look = await share("Oma Käthe", "read");
    await owner.waitForText("#access", "private");
    await owner.page.click("#share");
    await owner.waitForText(".shares", "photos without GPS locations");
    const closing = owner.page.getByRole("switch", { name: "Keep this folder private" });
    await closing.uncheck();
    await owner.page.click("#question-confirm");
    await owner.waitForText("#access", "public");
    await owner.page.keyboard.press("Escape");
    const add = await share("Family", "add");
    await owner.waitForText("#access", "private");

    await using reader = await WatchedPage.open(browser, look);
    await reader.waitForText("#files-body", "1.png");
    await reader.assertAccessible();
    assertEquals(await reader.page.isVisible("#choose-files"), false);
    assertEquals(await reader.page.isVisible("#tabs"), false);
    const download = reader.page.waitForEvent("download");
    await reader.page.click("#download-all");
    assertEquals((await download).suggestedFilename(), "1.png");

    await using adder = await WatchedPage.open(browser, add);
    await adder.waitForText("#files-empty", "Add your files here");
    const file = { name: "1.png", mimeType: "image/png", buffer: Buffer.from(pixel) };
    await adder.page.setInputFiles("#choose-files-input", [file]);
    await adder.waitForText("#toast-text", "1 file added.");
    await adder.assertAccessible();
    await owner.waitForText("#files-body", "1 (2).png");

    // A link to one file, made with the keyboard.
    await owner.page.click("#files-body a[title='1 (2).png']");
    await owner.page.getByLabel("Share this file").press("Enter");
    await owner.page.press("#sharing-new", "Enter");
    await owner.page.locator("#sharing-name:focus").waitFor();
    await owner.page.getByLabel("Send the originals").press("Space");
    const made = owner.page.waitForRequest(/share\?.*keep-places/);
    await owner.page.focus("#sharing-name");
    await owner.page.keyboard.type("Tom\n");
    await made;
    const link = await owner.page.textContent("dialog[open] .line code") ?? "";
    await reader.page.setViewportSize({ width: 1024, height: 768 });
    await reader.page.goto(link);
    await reader.waitForText("#panel h2", "1 (2).png");
    await reader.assertAccessible();
    await reader.waitForCount("#files-body tr", 1);
    assertEquals(await reader.page.isVisible("#panel [aria-label='Delete']"), false);
    reader.assertNoComplaint();
    await owner.page.getByLabel("Revoke the share with Tom").press("Enter");
    await owner.page.click("#question-confirm");
    await owner.waitForText("dialog[open] [role=status]", "The share with Tom was revoked.");
    // The open page leaves by itself.
    await reader.waitForText("h1", "This link has expired or was revoked");
    await reader.page.goto(link);
    await reader.waitForText("h1", "This link has expired or was revoked");
    // The first link of this browser still works.
    await reader.page.goto(`${origin}/_ring/#/files/trip/`);
    await reader.waitForText("#files-body", "1.png");

    await owner.page.getByLabel("Extend the link for Oma Käthe").click();
    await owner.waitForText("dialog[open] [role=status]", "now works until");
    await owner.page.getByLabel("Show the link for Oma Käthe").click();
    await owner.waitForText("dialog[open] .line code", look);
    await owner.assertAccessible();
    await owner.page.getByLabel("Revoke the share with Oma Käthe").click();
    await owner.page.click("#question-confirm");
    await reader.waitForText("h1", "This link has expired or was revoked");
    await reader.page.goto(`${origin}/_ring/#/files/trip/`);
    await reader.waitForText("h1", "This link has expired or was revoked");
  },
});

Deno.test({
  name: "photos are moved into a new folder, and taken back; an old change is undone after a question",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ origins, watched }) => {
      const { page } = watched;
      for (const name of ["1.txt", "2.txt", "3.txt"]) {
        const headers = { "Ring-Command": `${commandId(Date.now())} put%20${name}` };
        const answer = await fetchAsOwner(`${origins[1]}/${name}`, { method: "PUT", body: name, headers });
        await answer.body?.cancel();
      }
      await page.click("#new-folder");
      await page.fill("#question-input", "best");
      await page.click("#question-confirm");
      await watched.waitForText("#files-empty h2", "This folder is empty");
      await page.click("#crumbs a");
      // A search ends the selection.
      await page.getByLabel("Select 3.txt").check();
      await page.fill("#files-search", "1.txt");
      await watched.waitForText("#files-summary", "1 file found");
      await page.fill("#files-search", "");
      await watched.waitForCount("#files-body tr", 5);
      await page.getByLabel("Select 1.txt").check();
      await page.getByLabel("Select 2.txt").check();
      await page.click("#selection-move");
      await page.fill("#question-input", "best");
      await page.keyboard.press("Enter");
      await watched.waitForText("#toast-text", "2 files moved to best/");
      // The message stays while it has the focus.
      await page.focus("#toast-action");
      await waitForFile(`${origins[2]}/best/2.txt`, "2.txt");
      await waitForFile(`${origins[2]}/1.txt`, undefined);
      await watched.waitForCount("#files-body tr", 3);
      await page.click("#toast-action");
      await waitForFile(`${origins[2]}/1.txt`, "1.txt");

      // A file can also be dragged onto a folder. The rows move until the restored files are listed.
      await watched.waitForCount("#files-body tr", 5);
      await page.evaluate("addEventListener('drop', (event) => isDropped = event.defaultPrevented)");
      // This mouse moves only once, so the drop is lost if the page replaces a row at that moment.
      await eventually(async () => {
        await page.dragAndDrop("#files-body a[title='3.txt']", "#files-body a[title='best']");
        return await page.evaluate("globalThis.isDropped === true");
      }, { what: "the drop" });
      await waitForFile(`${origins[2]}/best/3.txt`, "3.txt");

      await page.click("#tabs a:text('History')");
      await showChange(page, "added 2.txt");
      await page.click("#history-list button[aria-label$='added 2.txt']");
      await watched.waitForText("#question-title", "Undo this, and delete 1 file?");
      await page.click("#question-confirm");
      await waitForFile(`${origins[2]}/2.txt`, undefined);
      watched.assertNoComplaint();
    }),
});
