/** Files that are selected on the page, and deleted or downloaded together. */
import { assert, assertEquals } from "@std/assert";
import { needsBrowser } from "./browser.ts";
import { fakeFile } from "./fake_ring.ts";
import { fetchAsOwner } from "./owner.ts";
import { waitForFile, withRealScene } from "./real_scene.ts";
import { withRefusal, withScene } from "./scene.ts";

/** Puts files whose content is their name. */
async function putFiles(origin: string | undefined, names: readonly string[]): Promise<void> {
  for (const name of names) {
    const answer = await fetchAsOwner(`${origin}/${encodeURI(name)}`, { method: "PUT", body: name });
    await answer.body?.cancel();
    assertEquals(answer.status, 201);
  }
}

Deno.test({
  name: "a file and a folder can be deleted together from every server, and one Undo restores both",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ origins, watched }) => {
      const { page } = watched;
      await putFiles(origins[1], ["a.txt", "b.txt", "docs/c.txt"]);
      // The site folder has a row, too.
      await watched.waitForCount("#files-body tr", 4);
      assertEquals(await page.isVisible("#selection"), false);
      await page.getByLabel("Select a.txt").check();
      await page.getByLabel("Select docs/").check();
      await watched.waitForText("#selection-summary", "2 files, 15 B");
      await page.click("#selection-delete");
      for (const origin of origins) {
        await waitForFile(`${origin}/a.txt`, undefined);
        await waitForFile(`${origin}/docs/c.txt`, undefined);
        await waitForFile(`${origin}/b.txt`, "b.txt");
      }
      await watched.waitForCount("#files-body tr", 2);
      await page.waitForSelector("#selection", { state: "hidden" });
      await page.click("#toast-action");
      for (const name of ["a.txt", "docs/c.txt"]) await waitForFile(`${origins[2]}/${name}`, name);
      await watched.waitForCount("#files-body tr", 4);
      watched.assertNoComplaint();
    }),
});

Deno.test({
  name: "selected files and folders are downloaded as one zip archive",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ machine, origins, sites, watched }) => {
      const { page } = watched;
      await putFiles(origins[2], ["docs/ü/é.txt", "docs/index.html", "other.txt"]);
      await page.click("#files-body a[title='docs']");
      await watched.waitForCount("#files-body tr", 2);
      await page.getByLabel("Select all").check();
      const downloading = page.waitForEvent("download");
      await page.click("#selection-download");
      const download = await downloading;
      assertEquals(download.suggestedFilename(), "docs.zip");
      await download.saveAs(machine.path("docs.zip"));
      const text = new TextDecoder().decode(await Deno.readFile(machine.path("docs.zip")));
      // Each name occurs three times: in the header of the file, as its content, and in the archive's directory.
      for (const name of ["docs/ü/é.txt", "docs/index.html"]) {
        assertEquals(text.split(name).length - 1, 3);
      }
      assert(!text.includes("other.txt"));

      await page.getByLabel("Select ü/").uncheck();
      const downloadingOne = page.waitForEvent("download");
      await page.click("#selection-download");
      assertEquals((await downloadingOne).suggestedFilename(), "index.html");
      watched.assertNoComplaint();
      watched.assertOnlyAsked([...origins, ...sites]);
    }),
});

Deno.test({
  name: "a range of files, or all files, can be selected, with the keyboard too",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1, files: 120 }, async (_ring, watched) => {
      const { page } = watched;
      await page.click("#files-body a[title='photos']");
      const waitForSummary = (text: string) => watched.waitForText("#selection-summary", text);
      await page.getByLabel("Select 00003.jpg").click();
      await page.getByLabel("Select 00007.jpg").click({ modifiers: ["Shift"] });
      await waitForSummary("5 files, ");
      await page.click("#files-body a[title='00005.jpg']");
      await page.locator("#files-body a[title='00005.jpg']").focus();
      await page.keyboard.press("Space");
      await waitForSummary("4 files, ");
      await watched.waitForCount("#files-select:indeterminate", 1);
      await page.keyboard.press("ArrowDown");
      await page.keyboard.press("Space");
      await waitForSummary("3 files, ");
      // The open panel shows the file that has the focus now.
      await watched.waitForText("#panel h2", "00006.jpg");
      await page.keyboard.press("Escape");
      await page.getByLabel("Select all").check();
      await waitForSummary("120 files, ");
      await watched.assertAccessible();
      await page.getByRole("button", { name: "Select nothing" }).click();
      await page.waitForSelector("#selection", { state: "hidden" });
      assertEquals(await page.evaluate("document.activeElement.id"), "files-select");
    }),
});

Deno.test({
  name: "a click works even if the list of files is updated while the mouse button is down",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1, files: 3 }, async (ring, watched) => {
      const { page } = watched;
      ring.files = [...ring.files, fakeFile("a.txt", 1, Date.now() - 86_400_000)];
      await page.reload();
      await page.getByLabel("Select a.txt").hover();
      await page.mouse.down();
      // This makes the page count the files in the folder again.
      ring.put(ring.servers[0]!, "photos/new.jpg");
      await watched.waitForText("tr[data-name='photos/']", "4 files");
      await page.mouse.up();
      await watched.waitForText("#selection-summary", "1 file, ");
    }),
});

Deno.test({
  name: "if one of several files cannot be deleted, the page shows its name and the reason",
  ...needsBrowser(),
  fn: () =>
    withRefusal(async (watched) => {
      await watched.page.getByLabel("Select all").check();
      await watched.page.click("#selection-delete");
      const text = "Not deleted: refused.txt. There is no room on this disk";
      await watched.waitForText("#toast-text", text);
    }),
});

Deno.test({
  name: "the page asks before it deletes a file if the ring keeps no older versions",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ origins, watched }) => {
      const { page } = watched;
      await putFiles(origins[0], ["a.txt"]);
      await page.click("#files-body a[title='a.txt']");
      await page.click("#panel button[aria-label='Delete']");
      await watched.waitForText("#question-title", "Delete a.txt from every server?");
      await watched.assertAccessible();
      await page.click("#question-cancel");
      await waitForFile(`${origins[1]}/a.txt`, "a.txt");
      await page.click("#panel button[aria-label='Delete']");
      await page.click("#question-confirm");
      await waitForFile(`${origins[1]}/a.txt`, undefined);
      await watched.waitForText("#toast-text", "a.txt deleted from all servers");
      assertEquals(await page.isVisible("#toast-action"), false);
    }, ["--keep-versions", "0"]),
});

Deno.test({
  name: "the page asks before it deletes files in a bucket, because Undo cannot restore them",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1, files: 3 }, async (_ring, { page }) => {
      const json = { undoBytes: 1_000_000, mounts: ["photos/"] };
      await page.route("**/status.json", (route) => route.fulfill({ json }));
      await page.reload();
      await page.getByLabel("Select photos/").check();
      await page.click("#selection-delete");
      await page.waitForSelector("#question :text('files in a bucket: this cannot be undone')");
      await page.click("#question-cancel");
    }),
});
