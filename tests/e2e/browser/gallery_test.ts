/** An album as its guests and its owner see it: days, tiles with two files, the viewer, and what is shared. */
import { assert, assertEquals } from "@std/assert";
import { film, jpeg, png } from "../../features/photos/samples.ts";
import { eventually } from "../../support/eventually.ts";
import { chosenFile, startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { openAsOwner } from "./owner_page.ts";

/** A ring with three photos of two days in `trip/`: a Live Photo, one with a raw file, and a plain one. And a video. */
async function startTrip() {
  const album = await startAlbum();
  const files = {
    "a.jpg": jpeg({ date: "2024:07:15 09:00:00" }),
    "a.nef": "raw",
    "b.jpg": jpeg(),
    "b.mov": film(),
    "c.jpg": jpeg({ date: "2024:07:14 08:00:00" }),
    "d.mp4": film(),
  };
  for (const [name, body] of Object.entries(files)) await album.ask(`PUT trip/${name}`, body);
  return album;
}

const tileNames = "[...document.querySelectorAll('.tiles td.name a')].map(({ title }) => title)";

Deno.test({
  name: "a guest sees days, one tile for two files, and their dates; selects by a tap, and takes back an upload",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startTrip();
    await using watched = await album.open(await openBrowser(), await album.linkOf("share?folder=trip/&kind=album"));
    const { page } = watched;
    // The first tile that can be tapped opens the viewer.
    await page.tap(".tiles a[title='b.jpg']");
    await watched.waitForText("#viewer-position", "15:30 · 2 of 4");
    await watched.waitForText("#viewer-name", "Sun 14 Jul 2024");
    await page.tap("#viewer-details");
    await watched.waitForText("#viewer-facts", "b.movMOV film");
    assertEquals([await page.isVisible("#viewer-live"), await page.isVisible("#viewer-delete")], [true, false]);
    await watched.assertAccessible();
    const download = page.waitForEvent("download");
    await page.tap("#viewer-download");
    await watched.waitForText("#viewer #toast", "Downloading 2 files");
    assert((await download).suggestedFilename().endsWith(".zip"));
    await page.tap("#toast-close");
    await page.tap("#viewer-send");
    const address = await page.textContent(".sending code") ?? "";
    await watched.assertAccessible();
    await page.tap(".sending .buttons button");
    await using friend = await album.open(await openBrowser(), address);
    await friend.waitForText("#viewer-position", "15:30 · 1 of 1");
    await page.tap("#viewer-close");

    assertEquals(await page.evaluate(tileNames), ["c.jpg", "b.jpg", "d.mp4", "a.jpg"]);
    assertEquals(await page.locator(".tiles h2").allTextContents(), ["Sun 14 Jul 2024", "Mon 15 Jul 2024"]);
    assertEquals(await page.locator(".badge").allTextContents(), ["Live", "0:03", "Raw"]);
    await page.tap("#album-choose");
    await page.tap("a[title='a.jpg']");
    await page.tap("a[title='c.jpg']");
    await watched.waitForText("#selection-summary", "3 files");
    await watched.assertAccessible();
    await page.tap("#selection-clear");

    const own = ["2024:07:16 09:00:00", "2024:07:17 09:00:00"].map((date) => chosenFile("c.jpg", jpeg({ date })));
    await page.setInputFiles("#choose-files-input", own);
    await watched.waitForCount("#uploads-list .own", 2);
    await watched.assertAccessible();
    await page.tap("a[title='c (2).jpg']");
    await page.tap("#viewer-delete");
    await watched.waitForText("#toast-text", "c.jpg was removed.");
    await page.tap("#viewer-close");
    await page.getByLabel("Remove trip/c.jpg").tap();
    await watched.waitForCount("#uploads-list .own", 0);
    assertEquals((await album.filesIn("trip/c")).map(({ name }) => name), ["trip/c.jpg"]);
  },
});

Deno.test({
  name: "a guest's viewer has no button Delete, also before the state of the ring has come",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startTrip();
    await using watched = await album.open(await openBrowser(), await album.linkOf("share?folder=trip/&kind=read"));
    const { page } = watched;
    await page.tap(".tiles a[title='b.jpg']");
    await watched.waitForText("#viewer-position", "2 of 4");
    await page.route(/_ring\/(status\.json|events)/, () => {});
    await page.reload();
    await watched.waitForText("#viewer-position", "2 of 4");
    assertEquals(await page.isVisible("#viewer-delete"), false);
  },
});

Deno.test({
  name:
    "the owner sees the links of an album, deletes in the viewer, renames the folder, and reads that in the history",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startTrip();
    await album.ask(`PUT ${encodeURIComponent("rtl\u202egpj.exe")}`, "");
    for (const name of ["Oma", "Tom"]) await album.linkOf(`share?folder=trip/&kind=read&private&name=${name}`);
    await using owner = await openAsOwner(await openBrowser(), album);
    const { watched, page } = owner;
    await watched.waitForText("tr[data-name='trip/'] .shared", "2 links");
    await watched.waitForText("#files-body", "rtl\ufffdgpj.exe");
    await owner.go("trip/");
    await page.setViewportSize({ width: 390, height: 844 });
    await page.click("#share");
    await page.getByLabel("Revoke the share with Tom").click();
    await page.click("#question-confirm");
    await watched.waitForText("#folder-links", "1 link");
    await page.evaluate("navigator.share = async ({ url }) => void (globalThis.sent = url)");
    await page.getByLabel("Show the link for Oma").click();
    await page.click("dialog.share .line .primary");
    assertEquals(await page.evaluate("sent"), await page.textContent("dialog.share .line code"));
    const fits = "(({ scrollHeight, clientHeight }) => scrollHeight <= clientHeight)(document.querySelector('.share'))";
    assert(await page.evaluate(fits));
    await watched.assertAccessible();
    await page.keyboard.press("Escape");

    await page.click("a[title='a.jpg']");
    await page.click("#viewer-delete");
    await watched.waitForText("#viewer #toast", "2 files deleted");
    await page.click("#toast-action");
    await watched.waitForText("#toast", "2 files restored");
    await page.click("#viewer-close");

    await page.click("#tools-open");
    await watched.assertAccessible();
    await page.click("#rename-folder");
    await owner.answer("Our trip");
    await watched.waitForText("#crumbs [aria-current]", "Our trip");
    assertEquals((await album.filesIn("Our trip/")).length, 6);
    await watched.waitForText("#folder-links", "1 link");
    await page.click("#tabs a[href='#/history']");
    for (
      const text of ["moved 6 files from trip/ to Our trip/", "was made for Oma", "The share with Tom was revoked"]
    ) {
      await watched.waitForText("#history-list", text);
    }
    await album.ask("POST _ring/access?folder=docs/&acl=private");
    await page.reload();
    await watched.waitForText("#history-list", "docs/ was made private");
  },
});

Deno.test({
  name: "a long album has only the visible tiles, and keeps its height while it scrolls",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startAlbum();
    for (let index = 0; index < 150; index++) {
      const day = `${1 + Math.floor(Math.sqrt(3 * index))}`.padStart(2, "0");
      await album.ask(`PUT trip/${index}.jpg`, jpeg({ date: `2024:07:${day} 09:00:00` }));
    }
    await using watched = await album.open(await openBrowser(), await album.linkOf("share?folder=trip/&kind=read"));
    const { page } = watched;
    await page.waitForSelector(".tiles h2:text('Tue 2 Jul 2024')");
    const height = () => page.evaluate<number>("document.querySelector('#files-body').offsetHeight");
    const before = await height();
    await page.press("a[title='0.jpg']", "End");
    await eventually(() => page.evaluate("document.activeElement.title === '149.jpg'"));
    assert(await page.locator(".tiles a").count() < 50);
    assert(Math.abs(await height() - before) < 8, `${before} and ${await height()} pixels`);
  },
});

Deno.test({
  name: "a film returns to the viewer if the browser learns the size of its picture after its metadata",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startTrip();
    await using watched = await album.open(await openBrowser(), await album.linkOf("share?folder=trip/&kind=album"));
    const { page } = watched;
    // The sample has no pictures. It is never loaded, and the test sends the events in the order of WebKit.
    await page.evaluate(`{
      const create = document.createElement.bind(document);
      document.createElement = (tag) => {
        const made = create(tag);
        if (tag === "video") made.setAttribute = () => {};
        return made;
      };
    }`);
    await page.tap(".tiles a[title='d.mp4']");
    await watched.waitForCount("#viewer-stage video", 1);
    await page.evaluate(`{
      globalThis.film = document.querySelector("#viewer-stage video");
      film.dispatchEvent(new Event("loadedmetadata"));
    }`);
    await watched.waitForText("#viewer-stage", "cannot play");
    await page.evaluate('Object.defineProperty(film, "videoWidth", { value: 160 }).dispatchEvent(new Event("resize"))');
    assertEquals(await page.locator("#viewer-stage video").count(), 1);
    assertEquals(await page.textContent("#viewer-stage"), "");
  },
});

Deno.test({
  name: "in the dark theme, a black logo stands out from its transparent parts: in a tile, the viewer and the panel",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startAlbum();
    const logo = png([200, 200], (x, y) => [0, 0, 0, Math.hypot(x - 100, y - 100) < 60 ? 0 : 255]);
    for (const number of [1, 2, 3, 4]) await album.ask(`PUT www/${number}.png`, logo);
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page } = owner;
    await page.emulateMedia({ colorScheme: "dark" });
    /** Asserts that the middle of a picture is grey on the screen, so that white would be visible there, too. */
    const assertGrey = async (selector: string) => {
      await eventually(() =>
        page.locator(selector).evaluate((image) => "naturalWidth" in image && !!image.naturalWidth)
      );
      const shot = (await page.locator(selector).screenshot({ animations: "disabled" })).toString("base64");
      const brightness = await page.evaluate<number>(`(async () => {
        const image = Object.assign(new Image(), { src: "data:image/png;base64,${shot}" });
        await image.decode();
        const pen = document.createElement("canvas").getContext("2d");
        pen.drawImage(image, -Math.round(image.width / 2), -Math.round(image.height / 2));
        return pen.getImageData(0, 0, 1, 1).data[1];
      })()`);
      assert(brightness > 100 && brightness < 180, `${selector}: ${brightness}`);
    };
    await owner.go("www/");
    await assertGrey("a[title='1.png'] img");
    await page.click("a[title='1.png']");
    await assertGrey(".frame img:only-child");
    await page.click("#viewer-close");
    await page.click("#files-tiles");
    await page.click("a[title='2.png']");
    await assertGrey(".preview img");
  },
});
