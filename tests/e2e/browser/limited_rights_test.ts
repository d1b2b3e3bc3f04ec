/** The page tells the users of keys and links what their rights allow, in words that they know. */
import { assertEquals } from "@std/assert";
import { chosenFile, startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { drop } from "./drop.ts";
import { WatchedPage } from "./watched_page.ts";

Deno.test({
  name: "the page explains the limits of a key or a link",
  ...needsBrowser(),
  async fn({ step }) {
    await using album = await startAlbum();
    const browser = await openBrowser();
    for (const folder of ["Docs", "Work", "Inbox", "Album"]) await album.ask(`PUT ${folder}/a.txt`, "a");
    const trip = album.machine.path("Trip");
    await Deno.mkdir(`${trip}/empty`, { recursive: true });
    await Deno.writeTextFile(`${trip}/b.txt`, "b");
    const { stdout } = await album.run(["key", "add", "ben", "--write", "Work/", "--read", "Docs/"]);
    const [password = ""] = stdout.match(/key\.ben\.\S+/) ?? [];
    const namesIn = async (folder: string) => (await album.filesIn(folder)).map(({ name }) => name);

    async function openWithKey(folder: string): Promise<WatchedPage> {
      const watched = await WatchedPage.open(browser, `${album.line.origin}/_ring/login`);
      await watched.page.getByRole("textbox").fill(password);
      await watched.page.keyboard.press("Enter");
      await watched.page.waitForSelector("body.guest");
      await watched.page.evaluate(`location.hash = "#/files/${folder}"`);
      await watched.waitForText("tbody", "a.txt");
      return watched;
    }

    async function openLink(folder: string, flags: readonly string[]): Promise<WatchedPage> {
      const made = await album.run([
        "key",
        "add",
        folder.slice(0, -1),
        "--link",
        ...flags.flatMap((flag) => [flag, folder]),
      ]);
      const [path] = made.stdout.match(/\/_ring\/\S+/) ?? [];
      return await album.open(browser, `${album.line.origin}${path}`);
    }

    await step("a key has no Undo, so a deletion names the way back", async () => {
      await using ben = await openWithKey("Work/");
      await ben.page.getByLabel("Select a.txt").check();
      await ben.page.click("#selection-delete");
      await ben.waitForText("#toast-text", "To restore, open Deleted files");
      await ben.page.getByRole("button", { name: "Deleted files" }).click();
      await ben.page.getByRole("button", { name: "Restore Work/a.txt" }).click();
      await ben.waitForText("#toast-text", "restored");
      assertEquals(await namesIn("Work/"), ["Work/a.txt"]);
    });

    await step("a folder that a key may not read is not called empty", async () => {
      await using ben = await openWithKey("Docs/");
      await ben.page.evaluate('location.hash = "#/files/Inbox/"');
      await ben.waitForText("#files-empty", "Your key does not open this folder");
    });

    await step("a drop into a read-only folder is refused before any upload", async () => {
      for (const open of [() => openWithKey("Docs/"), () => openLink("Docs/", ["--read"])]) {
        await using reader = await open();
        await drop(reader.page, [trip]);
        await reader.waitForText("#toast-text", "Not added: you can only view and download files here.");
        assertEquals(await reader.page.getByRole("button", { name: "Try again" }).count(), 0);
      }
    });

    await step("an upload-only link says that it drops the folders, and only if there are some", async () => {
      await using guest = await openLink("Inbox/", ["--add-to"]);
      await guest.page.setInputFiles("#choose-files-input", chosenFile("c.txt", "c"));
      await guest.waitForText("#toast-text", "1 file added.");
      assertEquals(await guest.page.innerText("#toast-text"), "1 file added.");
      await drop(guest.page, [trip]);
      await guest.waitForText("#toast-text", "1 file added. This link takes files without their folders.");
      assertEquals(await namesIn("Inbox/"), ["Inbox/a.txt", "Inbox/b.txt", "Inbox/c.txt"]);
    });

    await step("a link that views and uploads says that it cannot add empty folders", async () => {
      await using guest = await openLink("Album/", ["--read", "--add-to"]);
      await drop(guest.page, [trip]);
      await guest.waitForText("#toast-text", "1 file added. This link cannot add empty folders.");
      assertEquals(await namesIn("Album/"), ["Album/Trip/b.txt", "Album/a.txt"]);
    });

    await step("a link that may write offers no address that needs a login", async () => {
      await using guest = await openLink("Work/", ["--write"]);
      await guest.page.getByRole("link", { name: /^a\.txt/ }).click();
      await guest.page.getByRole("button", { name: "Rename or move" }).waitFor();
      assertEquals(await guest.page.getByRole("button", { name: "Copy" }).count(), 0);
    });
  },
});
