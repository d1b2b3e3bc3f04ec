/** A folder arrives, and comes back, as it was: with its name and its empty folders. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { Buffer } from "node:buffer";
import { dirname } from "node:path";
import { MirroredFolder } from "../mirror/mirrored_folder.ts";
import { startAlbum, startWithoutSite } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { drop } from "./drop.ts";
import { secretFlags } from "./owner.ts";
import { openAsOwner, showChange } from "./owner_page.ts";

/** The owner's page, with short ways to change the ring and to look at it. */
async function openScene(start: typeof startWithoutSite = startAlbum) {
  await using resources = new AsyncDisposableStack();
  const album = resources.use(await start());
  const owner = resources.use(await openAsOwner(await openBrowser(), album));
  const { page, watched } = owner;

  /** The files and the empty folders in a folder, without its name. */
  async function treeOf(folder: string): Promise<string[]> {
    const { entries } = JSON.parse(await album.ask(`GET _ring/folder.json?name=${encodeURIComponent(folder)}`));
    const tree: string[] = [];
    for (const { name } of entries) {
      const inner = name.endsWith("/") ? await treeOf(folder + name) : [];
      tree.push(...inner.length === 0 ? [name] : inner.map((rest) => name + rest));
    }
    return tree;
  }

  async function make(...names: string[]): Promise<void> {
    for (const name of names) await (name.endsWith("/") ? album.ask(`MKCOL ${name}`) : album.ask(`PUT ${name}`, name));
  }

  /** Drops a local folder with these files and empty folders. */
  async function dropFolder(top: string, names: readonly string[]): Promise<void> {
    for (const name of names) {
      const path = album.machine.path(top, name);
      await Deno.mkdir(name.endsWith("/") ? path : dirname(path), { recursive: true });
      if (!name.endsWith("/")) await Deno.writeTextFile(path, name);
    }
    await drop(page, [album.machine.path(top)]);
  }

  async function rename(name: string, typed: string): Promise<void> {
    await owner.go(name);
    await page.click(name.endsWith("/") ? "#rename-folder" : "#panel [aria-label='Rename or move']");
    await owner.answer(typed);
  }

  async function undoInHistory(text: string): Promise<void> {
    await page.evaluate("location.hash = '#/history'");
    await (await showChange(page, text)).getByRole("button", { name: "Undo" }).click();
  }

  const said = (text: string) => watched.waitForText("#toast-text", text);
  const kept = resources.move();
  const steps = { treeOf, make, dropFolder, rename, undoInHistory, said };
  return { album, owner, page, watched, ...steps, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

/** The names in the directory of a ZIP archive. */
function namesInZip(bytes: Uint8Array): string[] {
  const [zip, names]: [Buffer, string[]] = [Buffer.from(bytes), []];
  for (let at = zip.indexOf("PK\x01\x02"); at !== -1; at = zip.indexOf("PK\x01\x02", at + 1)) {
    names.push(zip.toString("utf8", at + 46, at + 46 + zip.readUInt16LE(at + 28)));
  }
  return names;
}

Deno.test({
  name: "a folder arrives and leaves with its name and its empty folders",
  ...needsBrowser(),
  async fn({ step }) {
    await using scene = await openScene();
    const { owner, page, treeOf, dropFolder, said, make } = scene;
    const download = async (folder: string) => {
      await owner.go("");
      await page.getByLabel(`Select ${folder}`, { exact: true }).check();
      const started = page.waitForEvent("download");
      await page.click("#selection-download");
      const file = await started;
      await page.getByLabel(`Select ${folder}`, { exact: true }).uncheck();
      return [file.suggestedFilename(), ...namesInZip(await Deno.readFile(await file.path()))];
    };

    await step("by a drop, which one undo takes back", async () => {
      const names = ["a.txt", "deep/er/", "empty/", "mac/.DS_Store"];
      await dropFolder("tree", names);
      await said("1 file added. 3 empty folders added.");
      assertEquals(await treeOf("tree/"), ["a.txt", "deep/er/", "empty/", "mac/"]);
      await page.click("#toast-action");
      await said("1 file deleted");
      assertEquals(await treeOf(""), ["www/"]);
      await dropFolder("tree", names);
      await said("1 file added.");
      await dropFolder("bare", ["/"]);
      await said("1 empty folder added.");
    });

    await step("in a ZIP, also if all its files are in one subfolder", async () => {
      const names = ["a.txt", "deep/", "deep/er/", "empty/", "mac/"].map((name) => `tree/${name}`);
      assertEquals(await download("tree/"), ["tree.zip", ...names]);
      await make("outer/inner/a.txt");
      assertEquals(await download("outer/"), ["outer.zip", "outer/inner/a.txt"]);
      assertEquals(await download("bare/"), ["bare.zip", "bare/"]);
    });

    await step("with its index.html, its password file and its dot files, if it is private", async () => {
      await owner.go("outer/");
      const names = [".notes", "Passwords.kdbx", "index.html"];
      await dropFolder("saved", names);
      await said("3 files added.");
      assertEquals(await treeOf("outer/saved/"), names);
    });

    await step("but gives its contents at the root of the site, and only there", async () => {
      await owner.go("www/");
      await dropFolder("site", ["blog/a.txt", "index.html"]);
      await said("2 files added.");
      await owner.go("www/blog/");
      await dropFolder("post", ["index.html"]);
      await said("1 file added.");
      assertEquals(await treeOf("www/"), ["blog/a.txt", "blog/post/index.html", "index.html"]);
    });
  },
});

Deno.test({
  name: "a deleted folder comes back with its empty folders",
  ...needsBrowser(),
  async fn({ step }) {
    await using scene = await openScene();
    const { album, owner, page, watched, treeOf, make, said, rename } = scene;
    const openTrash = async (text: string) => {
      await page.click("#bin-open");
      await watched.waitForText(".bin [role=status]", text);
    };

    await step("from the trash, even if a new folder has its name", async () => {
      await make("proj/a.txt", "proj/b.txt", "proj/empty/", "proj/earlier/");
      for (const name of ["proj/earlier/", "proj/"]) await album.ask(`DELETE ${name}`);
      await make("proj/");
      await openTrash("2 deleted files and 2 empty folders");
      await watched.waitForText(".bin summary", "2 files and 1 empty folder");
      await page.click(".bin summary");
      await watched.assertAccessible();
      await page.click("[aria-label='Restore folder proj/']");
      await watched.waitForText(".bin [role=status]", "2 files restored. 1 empty folder");
      assertEquals(await treeOf("proj/"), ["a.txt", "b.txt", "empty/"]);
    });

    await step("and so does an empty one, until the trash is emptied", async () => {
      await page.click("[aria-label='Restore folder proj/earlier/']");
      await said("1 folder restored");
      assertEquals(await treeOf("proj/"), ["a.txt", "b.txt", "earlier/", "empty/"]);
      await album.ask("DELETE proj/earlier/");
      await openTrash("1 empty folder");
      await page.click(".bin button:text-is('Empty')");
      await watched.waitForText("#question-title", "Delete 1 empty folder for good?");
      await page.click("#question-confirm");
      await watched.waitForCount(".bin h3", 0);
      await page.keyboard.press("Escape");
    });

    await step(
      "a rename and its undo put nothing into the trash, and only a rename gives an earlier name",
      async () => {
        await rename("proj/", "work");
        await said("Renamed to work/");
        await openTrash("before its rename are in All files, under proj/");
        await page.keyboard.press("Escape");
        await page.click("#toast-action");
        await said("2 files moved back");
        await owner.transfer("proj/a.txt", { target: "new" });
        await said("1 file moved to new/");
        for (const folder of ["", "new/"]) {
          await owner.go(folder);
          await openTrash("There are no deleted files here.");
          await page.keyboard.press("Escape");
        }
        const past = JSON.parse(await album.ask(`GET _ring/at/${await timeOf("proj/b.txt")}/new/`));
        assertEquals([past.entries, past.earlier], [[], undefined]);
      },
    );

    async function timeOf(name: string): Promise<string> {
      return JSON.parse(await album.ask(`GET _ring/versions.json?name=${name}`)).versions.at(-1).written;
    }

    await step("by the restore of a time", async () => {
      await make("plans/a.txt", "plans/then/", "plans/last.txt");
      const at = await timeOf("plans/last.txt");
      await album.ask("DELETE plans/then/");
      await make("plans/later/");
      await album.ask(`POST _ring/restore?folder=plans/&at=${at}`);
      assertEquals(await treeOf("plans/"), ["a.txt", "last.txt", "then/"]);
    });
  },
});

Deno.test({
  name: "a new name does what it says, and a refusal leaves nothing behind",
  ...needsBrowser(),
  async fn({ step }) {
    await using scene = await openScene();
    const { album, owner, page, watched, treeOf, make, said, rename, undoInHistory } = scene;
    await make("b.txt", "proj/a.txt");

    await step("New folder opens only a folder that exists", async () => {
      const refusals = { "b.txt": "already a file", ".": "segment", "..": "segment", "b.txt/x": "is a file" };
      for (const [name, reason] of [...Object.entries(refusals), ["a\\b", "backslash"] as const]) {
        await page.evaluate("document.getElementById('toast-text').textContent = ''");
        await page.click("#new-folder");
        await owner.answer(name);
        await said(reason);
        assertStringIncludes(await page.innerText("#toast-text"), "No folder was made");
        await watched.waitForText("#crumbs [aria-current]", "All files");
      }
      await page.click("#new-folder");
      await owner.answer("proj");
      await said("proj/ exists already.");
    });

    await step("a refused move makes no folder", async () => {
      await owner.transfer("proj/", { target: "proj/x/y" });
      await said("into itself");
      await page.getByLabel("Select proj/", { exact: true }).uncheck();
      assertEquals(await treeOf(""), ["b.txt", "proj/a.txt", "www/"]);
    });

    await step("a slash moves a file only after a question", async () => {
      await rename("b.txt", "Invoice 01/2027.txt");
      await watched.waitForText("#question-title", "Move b.txt into a new folder?");
      await page.click("#question-cancel");
      assertEquals(await treeOf(""), ["b.txt", "proj/a.txt", "www/"]);
      await page.click("#panel [aria-label='Rename or move']");
      await page.fill("#question-input", "proj/c.txt");
      await watched.waitForText("#question-confirm", "Move");
      await page.click("#question-confirm");
      await said("Moved to proj/c.txt");
    });

    await step("the undo of an overtaken rename makes no twin", async () => {
      await make("one/a.txt", "one/b.txt", "one/empty/", "lone/");
      for (const names of [["one/", "uno/", "dos/"], ["lone/", "solo/", "sola/"]]) {
        const [first = "", second = "", third = ""] = names;
        for (const [from, to] of [[first, second], [second, third]] as const) {
          await rename(from, to);
          await said(`Renamed to ${to}`);
        }
        const before = await treeOf("");
        await undoInHistory(`${first} to ${second}`);
        await said("undo the later move first");
        assertEquals(await treeOf(""), before);
        for (const [from, to] of [[second, third], [first, second]] as const) {
          await page.evaluate("document.getElementById('toast-text').textContent = ''");
          await undoInHistory(`${from} to ${to}`);
          await watched.waitForText("#toast-action", "Redo");
          await page.waitForFunction("document.getElementById('toast-text').textContent.match(/moved back|restored/)");
        }
      }
      assertEquals((await treeOf("")).slice(0, 4), ["lone/", "one/a.txt", "one/b.txt", "one/empty/"]);
    });

    await step("nor does that of a mirror's rename", async () => {
      const [server] = album.machine.servers;
      assert(server);
      const flags = ["--to", "docs/", ...secretFlags];
      await using mirror = await MirroredFolder.start(album.machine, "docs", { server, flags });
      let names = ["a.txt", "blank.txt", "empty/"];
      const becomes = (top: string) => {
        const tree = `${names.map((name) => `${top}/${name}`)}`;
        const isEqual = async () =>
          `${await treeOf("docs/")}` === tree && await mirror.run("ls; ls */empty") === `${top}\n`;
        return mirror.until(() => isEqual().catch(() => false), `only ${top}/`);
      };
      const renameHere = async (from: string, to: string): Promise<string> => {
        await mirror.run(`mv ${from} ${to}`);
        await becomes(to);
        return JSON.parse(await album.ask(`GET _ring/versions.json?name=docs/${to}/a.txt`)).versions[0].id;
      };
      await mirror.run("mkdir -p eins/empty; echo a > eins/a.txt; : > eins/blank.txt");
      await becomes("eins");
      const [first, second] = [await renameHere("eins", "un"), await renameHere("un", "deux")];
      assertEquals(JSON.parse(await album.ask("GET _ring/deleted.json?name=docs/")).folders, []);
      assertMatch((await album.run(["undo", first])).stderr, /undo the later move first/);
      for (const [id, top] of [[second, "un"], [first, "eins"]] as const) {
        await album.run(["undo", id]);
        await becomes(top);
      }

      // The ring records no move of an empty file. Without one, the history calls the command a move.
      await mirror.run("rm eins/blank.txt");
      names = ["a.txt", "empty/"];
      await becomes("eins");
      await renameHere("eins", "trois");
      await undoInHistory("docs/eins/a.txt to docs/trois/a.txt");
      await becomes("eins");
    });
  },
});

Deno.test({
  name: "where the site is /, a refused action leaves no private folder, and a private folder gets a site whole",
  ...needsBrowser(),
  async fn() {
    await using scene = await openScene(startWithoutSite);
    const { album, owner, page, treeOf, make, said, dropFolder } = scene;
    await album.ask("PUT club/_headers", "/*\n  Basic-Auth: ada:secret\n");
    await make("club/a.txt", "notes");
    await owner.transfer("club/_headers", { target: "old/er" });
    await said("would lose its password");
    await owner.go("");
    await page.click("#new-folder");
    await owner.answer("notes");
    await said("No folder was made: there is already a file named notes");
    assertEquals(await treeOf(""), ["club/_headers", "club/a.txt", "notes"]);

    await album.ask("POST _ring/access?folder=Mine/&acl=private");
    await owner.go("Mine/");
    await dropFolder("saved", ["index.html"]);
    await said("1 file added.");
    assertEquals(await treeOf("Mine/"), ["saved/index.html"]);
  },
});
