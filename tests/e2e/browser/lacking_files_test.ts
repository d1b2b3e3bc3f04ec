/** The web UI of a small server that knows the names of the files of its larger peer, which is off. */
import { assertEquals } from "@std/assert";
import { jpeg } from "../../features/photos/samples.ts";
import { eventually } from "../../support/eventually.ts";
import { startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { takePhoto } from "./camera.ts";
import { openAsOwner } from "./owner_page.ts";

Deno.test({
  name: "the web UI marks the files that only a server which is off has, and does not keep asking for them",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startAlbum(["--max-bytes", "400kB"]);
    const { machine } = album;
    const flags = ["--secret-file", "ring.secret"];
    await using owner = await openAsOwner(await openBrowser(), album);
    const { watched, page } = owner;
    await album.ask("PUT trip/a.jpg", await takePhoto(page, 1, 300));
    await album.ask("PUT docs/small.txt", "small");
    const large = await machine.startServer(["--prev-port", "4043", ...flags]);
    const bytes = new Uint8Array(500_000);
    bytes.set(jpeg());
    for (const name of ["trip/b.jpg", "docs/large.txt"]) {
      Deno.writeFileSync(machine.path("large"), bytes);
      await machine.run(["put", "large", "--as", name, ...large.clientFlags, ...flags]);
    }
    await eventually(async () => (await album.ask("GET _ring/status.json")).includes('"lacking":2'));
    await owner.go("docs/");
    await page.getByLabel("Download large.txt").waitFor({ state: "attached" });

    await large.stop("SIGKILL");
    await watched.waitForText("tr[data-name='docs/large.txt'] .path", "missing");
    await watched.waitForText(".state h1", "2 files are missing");
    await watched.waitForText(".state .why", "1 file in docs/");
    await page.waitForSelector("#partial-hint", { state: "hidden" });
    await page.click("a[title='large.txt']");
    await watched.waitForText(".preview", "This file is missing");
    await watched.assertAccessible();

    await using guest = await album.open(await openBrowser(), await album.linkOf("share?folder=trip/&kind=read"));
    const asked: string[] = [];
    guest.page.on("request", (request) => void asked.push(request.url()));
    await guest.page.reload();
    await guest.page.waitForSelector(".tiles a[title='a.jpg'] img[src]");
    await guest.waitForText("tr[data-name='trip/b.jpg'] .path", "missing");
    await guest.page.tap(".tiles a[title='b.jpg']");
    await guest.waitForText("#viewer [role=status]", "This file is missing");
    assertEquals(asked.filter((url) => url.includes("b.jpg")), []);
  },
});
