/** Downloads in the web UI of a small server, while the larger ones with some of the files are off. */
import { assertEquals } from "@std/assert";
import { dueBodyBytesMax } from "../../../lib/storage/disk/due_space.ts";
import { eventually } from "../../support/eventually.ts";
import { startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { secretFlags } from "./owner.ts";
import { openAsOwner } from "./owner_page.ts";

Deno.test({
  name: "a missing file is marked, whether private or public, and each Download says what it lacks",
  ...needsBrowser(),
  async fn({ step }) {
    await using album = await startAlbum(["--max-bytes", "400kB"]);
    const { machine } = album;
    await album.ask("PUT docs/small.txt", "a small text");
    await album.ask("PUT www/index.html", "a page");
    const large = await machine.startServer(["--prev-port", "4043", ...secretFlags]);
    const third = await machine.startServer(["--prev-port", "4043", ...secretFlags]);
    const missing = ["docs/large.bin", "www/film.bin"];
    for (const [index, name] of missing.entries()) {
      // A full server would still keep a smaller file of the site.
      Deno.writeFileSync(machine.path("large"), new Uint8Array(dueBodyBytesMax).fill(index));
      await machine.run(["put", "large", "--as", name, ...large.clientFlags, ...secretFlags]);
    }
    await eventually(async () => (await album.ask("GET _ring/status.json")).includes('"lacking":2'));
    for (const server of [large, third]) await server.stop("SIGKILL");
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;

    await step("one file, from its row and from its panel", async () => {
      for (const name of missing) {
        const row = `tr[data-name='${name}']`;
        for (const button of [`${row} a[download]`, "#panel a[download]"]) {
          await owner.go(name);
          await page.reload();
          await watched.waitForText(`${row} .path`, "missing");
          await page.hover(row);
          await page.click(button);
          await watched.waitForText("#toast-text", "Not downloaded: ");
          await watched.waitForText("#toast-text", "can be reached");
        }
      }
    });

    await step("an archive has the other files, and the page names the missing ones", async () => {
      await owner.go("");
      await watched.waitForText("#state", "Save a copy now");
      const download = page.waitForEvent("download", (file) => file.suggestedFilename().endsWith(".zip"));
      await page.click("#state button:text('Download all')");
      await watched.waitForText("#toast-text", "Downloading 2 files");
      await watched.waitForText("#toast-text", "a server that is off has them: docs/large.bin and www/film.bin.");
      const zip = await Deno.readTextFile(await (await download).path());
      assertEquals(["a small text", "a page", ".bin"].map((part) => zip.includes(part)), [true, true, false]);
    });
  },
});
