/** The files of one photo stay together on the page. */
import { assertEquals } from "@std/assert";
import { film, jpeg } from "../../features/photos/samples.ts";
import { startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { openAsOwner } from "./owner_page.ts";

Deno.test({
  name: "a photo keeps its film and its edits",
  ...needsBrowser(),
  async fn({ step }) {
    await using album = await startAlbum();
    const browser = await openBrowser();
    await using owner = await openAsOwner(browser, album);
    const { page, watched } = owner;
    const live = ["A.MOV", "a.AAE", "a.JPG.xmp", "a.jpg"];
    const put = async (folder: string, names = live) => {
      for (const name of names) {
        await album.ask(`PUT ${folder}${name}`, /jpe?g$/.test(name) ? jpeg() : /MOV$/.test(name) ? film() : "SECRET");
      }
    };
    const namesIn = async (folder: string) =>
      (await album.filesIn(folder)).map(({ name }) => name.slice(folder.length));
    const said = (text: string) => watched.waitForText("#toast-text", text);
    const cancelTaken = async () => {
      await watched.waitForText("#question-title", "Another A.MOV is there already");
      await page.click("#question-cancel");
    };
    const rename = async (name: string, typed: string) => {
      await owner.go(name);
      await page.click("#panel [aria-label='Rename or move']");
      await owner.answer(typed);
    };

    await step("in a rename, and in its undo", async () => {
      await put("rows/");
      await rename("rows/a.jpg", "other/b.jpg");
      await watched.waitForText("#question-title", "into a new folder?");
      await page.click("#question-confirm");
      await said("A.MOV, a.AAE and a.JPG.xmp went along.");
      assertEquals(await namesIn("other/"), ["b.AAE", "b.MOV", "b.jpg", "b.jpg.xmp"]);
      await page.click("#toast-action");
      await watched.waitForText("#panel h2", "a.jpg");
      assertEquals([await namesIn("rows/"), await namesIn("other/")], [live, []]);
    });

    await step("if one of the names is taken, or the length of the film is unknown", async () => {
      await put("taken/", ["A.MOV"]);
      await rename("rows/a.jpg", "taken/a.jpg");
      await cancelTaken();
      await said("Not renamed: there is already a file named taken/A.MOV");
      await page.route(/taken\.json/, (route) => route.abort(), { times: 1 });
      await page.click("#panel [aria-label=Delete]");
      await said("Not deleted");
      await owner.transfer("rows/a.jpg", { target: "taken" });
      await cancelTaken();
      await said("4 files not moved");
      assertEquals(await namesIn("rows/"), live);
      assertEquals(await page.isVisible("#toast-action"), false);
    });

    await step("but a copy takes only the chosen row", async () => {
      await owner.transfer("rows/a.jpg", { target: "copies", isCopy: true });
      await said("copied to copies/");
      assertEquals(await namesIn("copies/"), ["a.jpg"]);
    });

    await step("a poster leaves the video of a site alone, in tiles and in rows", async () => {
      await put("www/posters/", ["a.png", "a.MOV", "b.png", "b.MOV"]);
      await owner.go("www/posters/");
      await watched.waitForText("a[title='a.MOV'] .badge", "0:03");
      await page.press(".tiles a[title='a.png']", "Delete");
      await said("a.MOV stayed.");
      await page.press("table:not(.tiles) a[title='b.png']", "Delete");
      await said("b.MOV stayed.");
      assertEquals(await namesIn("www/posters/"), ["a.MOV", "b.MOV"]);
    });

    await step("when it is deleted in the results of a search, and restored", async () => {
      await owner.go("");
      await page.fill("#files-search", "a.jpg");
      await page.press("tr[data-name='rows/a.jpg'] td.name a", "Delete");
      await said("4 files deleted");
      assertEquals(await namesIn("rows/"), []);
      await owner.go("rows/");
      await page.click("#bin-open");
      await page.click("[aria-label='Restore rows/a.jpg']");
      await said("4 files restored");
    });

    await step("a tile takes its raw file, and leaves the film that another photo needs", async () => {
      await put("tiles/", [...live, "a.jpeg", "a.nef"]);
      await owner.go("tiles/");
      await watched.waitForText("a[title='a.jpeg'] .badge", "Live");
      await owner.transfer("tiles/a.jpeg", { target: "other" });
      await said("a.nef went along. A.MOV, a.AAE, a.JPG.xmp and a.jpg stayed.");
      assertEquals(await namesIn("tiles/"), live);
    });

    await step("the question before a public folder names them", async () => {
      await owner.transfer("tiles/a.jpg", { target: "www" });
      await watched.waitForText("#question-text", "A.MOV, a.AAE and a.JPG.xmp, which may say where");
      await page.click("#question-confirm");
      await said("4 files moved to www/");
    });

    await step("the picker chooses a folder by keys and by clicks, and a bare name stays in its folder", async () => {
      await put("rows/inner/", ["note.txt"]);
      await owner.go("rows/");
      await page.check("[aria-label='Select a.jpg']");
      await page.click("#selection-move");
      await watched.waitForText("#folder-picker", "Up to All filesinner");
      await watched.assertAccessible();
      for (const key of ["ArrowDown", "ArrowDown", "Enter", "Tab", "Tab", "Tab", "Enter"]) {
        await page.keyboard.press(key);
      }
      await said("4 files moved to rows/inner/");
      await owner.go("rows/inner/");
      await page.click("#rename-folder");
      await owner.answer("Rome");
      await said("Renamed to rows/Rome/");
      await owner.go("rows/Rome/note.txt");
      await page.click("#panel [aria-label='Rename or move']");
      for (const folder of ["rows/", ""]) await page.click(`#folder-picker [data-folder='${folder}']`);
      await page.click("#question-confirm");
      await said("Moved to note.txt");
    });

    await step("a new name without an ending gets a question", async () => {
      await rename("rows/Rome/a.jpg", "St. Peter");
      await watched.waitForText("#question-title", "Keep .jpg?");
      await page.click("#question-confirm");
      await said("Renamed to rows/Rome/St. Peter.jpg");
      assertEquals(await namesIn("rows/Rome/"), ["AAE", "MOV", "jpg", "jpg.xmp"].map((end) => `St. Peter.${end}`));
    });

    await step("Download all has the files that an album does not show, unless the link hides positions", async () => {
      await put("shared/", [...live, "a.srt", "a.json", ".hidden.jpg"]);
      for (
        const [query, text] of [["&keep-places", "Downloading 6 files"], ["&hide-places", "Left out: 4 files"]] as const
      ) {
        await using guest = await album.open(browser, await album.linkOf(`share?folder=shared/&kind=read${query}`));
        await guest.waitForCount(".tiles td.name a", 1);
        const download = guest.page.waitForEvent("download");
        await guest.page.click("#download-all");
        await guest.waitForText("#toast-text", text);
        const zip = await Deno.readTextFile(await (await download).path());
        const keeps = query === "&keep-places";
        assertEquals(["a.srt", "SECRET", ".hidden"].map((part) => zip.includes(part)), [keeps, keeps, false]);
      }
    });
  },
});
