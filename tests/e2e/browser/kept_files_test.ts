/** An upload in the web UI names the files that it leaves out, and costs no deleted file without a question. */
import { assertEquals } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { makeFiles } from "../clients/program.ts";
import { chosenFile, startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { openAsOwner } from "./owner_page.ts";

Deno.test({
  name: "the web UI offers the files that it has left out, and the space of deleted ones",
  ...needsBrowser(),
  async fn({ step }) {
    await using album = await startAlbum(["--max-bytes", "1MB"]);
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;
    const namesIn = async (folder: string) => (await album.filesIn(folder)).map(({ name }) => name);
    const folder = album.machine.path("notes");
    await makeFiles(folder, { "a.txt": "a", "pass.kdbx": "p" });

    await step("a private folder gets all files, and a site only if the owner adds them", async () => {
      await page.setInputFiles("#choose-folder-input", folder);
      await watched.waitForText("#toast-text", "2 files added");
      await album.ask("PUT www/index.html", "home");
      await owner.go("www/");
      await page.setInputFiles("#choose-folder-input", folder);
      await watched.waitForText("#uploads-left-out", "pass.kdbx");
      await watched.waitForText("#toast-text", "1 file added");
      await watched.assertAccessible();
      assertEquals([await namesIn("notes/"), await namesIn("www/notes/")], [
        ["notes/a.txt", "notes/pass.kdbx"],
        ["www/notes/a.txt"],
      ]);
      await page.getByRole("button", { name: "Add anyway" }).click();
      await eventually(async () => (await namesIn("www/notes/")).length === 2);
    });

    await step("a refused upload goes on after its button has purged a deleted album", async () => {
      await album.ask("PUT Album/1.jpg", "1".repeat(600_000));
      await album.ask("DELETE Album/");
      await owner.go("notes/");
      await page.setInputFiles("#choose-files-input", [chosenFile("video", "2".repeat(600_000))]);
      await watched.waitForText("#uploads-list .failed", "Album/");
      await page.waitForSelector("#uploads-free:not([hidden])");
      await page.click("#uploads-free");
      await watched.waitForText("#question-title", "Album/");
      await page.click("#question-confirm");
      await eventually(async () => (await namesIn("notes/")).includes("notes/video"));
    });
  },
});
