/** Every photo arrives: uploads from a phone, at a real server. `train_walk.ts` does the same with many large files. */
import { assert, assertEquals } from "@std/assert";
import { hash, randomBytes } from "node:crypto";
import { chosenFile, startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";

Deno.test({
  name: "a guest's uploads wait for the line, replace nothing, and name each failure",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startAlbum(["--max-file", "4000000"]);
    const { line, ask } = album;
    await ask("PUT trip/image.txt", "the owner's");
    const link = await album.linkOf("share?folder=trip/&kind=album");
    await using watched = await album.open(await openBrowser(), link);
    const { page } = watched;
    const choose = (files: ReturnType<typeof chosenFile>[]) => page.setInputFiles("#choose-files-input", files);
    assert(await page.isVisible("#choose-files"));

    const film = randomBytes(3_000_000);
    const images = ["one", "two", "six"].map((text) => chosenFile("image.txt", text));
    const files = [chosenFile("film.bin", film), ...images, chosenFile("long.bin", new Uint8Array(4_000_001))];
    // On a faster line, a busy server has not read the bytes yet when the retry cuts off their request.
    Object.assign(line, { sentBytes: 0, breaksAt: 2_000_000, bytesPerSecond: 500_000 });
    await choose(files);
    await watched.waitForText("#uploads-note", "No connection");
    Object.assign(line, { isBroken: false, bytesPerSecond: Infinity });
    await watched.waitForText("#toast-text", "4 files added, 1 failed. 3 got a number");
    await watched.waitForText("#uploads-list .failed", "larger than 4 MB");
    assert(line.sentBytes < 4_000_000, `${line.sentBytes} bytes`);
    assertEquals((await album.filesIn("trip/film"))[0]?.sha256, hash("sha256", film, "hex"));
    assertEquals(await ask("GET trip/image.txt"), "the owner's");
    await watched.assertAccessible();

    line.sentBytes = 0;
    await choose(files.slice(0, -1));
    await watched.waitForText("#toast-text", "0 files added, 4 already there.");
    assert(line.sentBytes < 1_000_000, `${line.sentBytes} bytes`);
    await page.click("#uploads-again");
    await watched.waitForText("#toast-text", "0 files added, 1 failed.");

    // A second link in the same browser, whose page gets no events.
    const other = await page.context().newPage();
    await other.route("**/events*", (route) => route.fulfill({ status: 503 }));
    await ask("PUT docs/a.txt", "first");
    await other.goto(await album.linkOf("share?folder=docs/&kind=write&name=Ben"));
    await other.waitForSelector("body.guest tr[data-name]");
    for (const [text, button] of [["second", "confirm"], ["third", "other"]] as const) {
      await other.setInputFiles("#choose-files-input", [chosenFile("a.txt", text)]);
      await other.click(`#question-${button}`);
      await other.click("#toast:has-text('1 file added') #toast-close");
    }
    assertEquals([await ask("GET docs/a.txt"), await ask("GET docs/a%20(2).txt")], ["third", "second"]);
    await page.reload();
    await watched.waitForText("#files-body", "film.bin");
  },
});

Deno.test({
  name: "a large film begins before its hash is known, goes on after a break, and is not sent twice",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startAlbum();
    const { line, machine } = album;
    const film = randomBytes(34_000_000);
    await Deno.writeFile(machine.path("film.bin"), film);
    await using watched = await album.open(await openBrowser(), await album.linkOf("share?folder=trip/&kind=album"));
    const choose = () => watched.page.setInputFiles("#choose-files-input", machine.path("film.bin"));
    const first = watched.page.waitForRequest(/\/tus\//);
    Object.assign(line, { sentBytes: 0, breaksAt: 20_000_000 });
    await choose();
    assertEquals((await first).headers()["repr-digest"], undefined);
    await watched.waitForText("#uploads-note", "No connection");
    line.isBroken = false;
    await watched.waitForText("#toast-text", "1 file added.");
    assertEquals((await album.filesIn("trip/"))[0]?.sha256, hash("sha256", film, "hex"));
    await choose();
    await watched.waitForText("#toast-text", "1 already there");
    assert(line.sentBytes < 45_000_000, `${line.sentBytes} bytes`);
  },
});

Deno.test({
  name: "two chosen files whose names differ by the encoding of an accent are both added, without a question",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startAlbum();
    await album.ask("PUT trip/a.txt", "a");
    await using watched = await album.open(await openBrowser(), await album.linkOf("share?folder=trip/&kind=write"));
    const files = [chosenFile("\u00fc.txt", "one"), chosenFile("u\u0308.txt", "two")];
    await watched.page.setInputFiles("#choose-files-input", files);
    await watched.waitForText("#toast-text", "2 files added");
    assertEquals((await album.filesIn("trip/")).length, 3);
  },
});
