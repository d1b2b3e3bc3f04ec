/** Uploads of many files: their total progress, and the errors. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { Buffer } from "node:buffer";
import { UploadTotal } from "../../../lib/page/uploads/upload_total.ts";
import { needsBrowser } from "./browser.ts";
import { withRefusal, withScene } from "./scene.ts";

Deno.test({
  name: "the upload of a folder shows the total progress",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1 }, async (ring, watched) => {
      const { page } = watched;
      const { promise: gate, resolve: open } = Promise.withResolvers<void>();
      Object.assign(ring, { gate, hasSpace: true });
      const folder = await Deno.makeTempDir();
      try {
        for (const name of ["a", "b", "c", "d", "e"]) {
          await Deno.writeTextFile(`${folder}/${name}.txt`, name.repeat(1000));
        }
        await page.setInputFiles("#choose-folder-input", folder);
        await watched.waitForText("#uploads-summary", "0 of 5 files, ");
        assertMatch(await page.textContent("#uploads-summary") ?? "", / of 5 kB/);
        const bar = page.getByLabel("Progress of all uploads");
        assert(await bar.isVisible());
        await watched.assertAccessible();
        open();
        await watched.waitForText("#uploads-summary", "5 files added.");
        await bar.waitFor({ state: "hidden" });
      } finally {
        await Deno.remove(folder, { recursive: true });
      }
    }),
});

Deno.test({
  name: "if one of several files is refused, the page shows its name, and uploads the others",
  ...needsBrowser(),
  fn: () =>
    withRefusal(async (watched) => {
      const files = ["a.txt", "refused.txt", "b.txt", "c.txt", "d.txt"].map((name) => {
        return { name, mimeType: "text/plain", buffer: Buffer.from(name) };
      });
      await watched.page.setInputFiles("#choose-files-input", files);
      await watched.waitForText("#uploads-summary", "4 files added, 1 failed.");
      const failed = watched.page.locator("#uploads-list .failed");
      assertEquals(await failed.getAttribute("title"), "refused.txt");
      await watched.waitForText("#announcer", "4 files added, 1 failed.");
    }),
});

Deno.test({
  name: "the page offers Undo after an upload, but not after one into a bucket",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1, files: 3 }, async (ring, watched) => {
      const { page } = watched;
      Object.assign(ring, { hasSpace: true });
      const json = { undoBytes: 1_000_000, mounts: ["photos/"] };
      await page.route("**/status.json", (route) => route.fulfill({ json }));
      await page.reload();
      for (const [folder, canUndo] of [["", true], ["photos/", false]] as const) {
        await page.evaluate((folder) => location.hash = `#/files/${folder}`, folder);
        const file = { name: `${canUndo}.txt`, mimeType: "text/plain", buffer: Buffer.from("a") };
        await page.setInputFiles("#choose-files-input", [file]);
        await watched.waitForText("#toast-text", "1 file added.");
        assertEquals(await page.locator("#toast-action").isVisible(), canUndo);
        await page.click("#toast-close");
      }
    }),
});

Deno.test("UploadTotal describes all uploads: files, bytes, the time left and failures", () => {
  const total = new UploadTotal();
  total.add([1_000_000, 1_000_000, 1_000_000, 1_000_000], 0);
  total.handleProgress(1_000_000);
  total.handleEnd("stored");
  assertEquals(total.describe(1000), "1 of 4 files, 1 MB of 4 MB");
  assertEquals(total.describe(30_000), "1 of 4 files, 1 MB of 4 MB, 2 min left");
  total.handleProgress(1_000_000);
  total.handleEnd("failed");
  assertEquals(total.describe(30_000), "2 of 4 files, 2 MB of 4 MB, 30 s left, 1 failed");
  for (let file = 0; file < 2; file++) {
    total.handleProgress(1_000_000);
    total.handleEnd("stored");
  }
  assertEquals([total.fraction, total.left], [1, 0]);
  assertEquals(total.describe(60_000), "3 files added, 1 failed.");
});
