/** An open page equals a reloaded one, whatever another device changes. */
import { assertEquals } from "@std/assert";
import type { Browser, Page } from "playwright-core";
import { jpeg } from "../../features/photos/samples.ts";
import { eventually } from "../../support/eventually.ts";
import { MirroredFolder } from "../mirror/mirrored_folder.ts";
import { pageOrigin } from "../web_front.ts";
import { startAlbum, startWithoutSite } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { fetchAsOwner, secretFlags } from "./owner.ts";
import { openAsOwner } from "./owner_page.ts";
import { WatchedPage } from "./watched_page.ts";

type Album = Awaited<ReturnType<typeof startAlbum>>;

/** All that a page shows, without the numbers that change by themselves. */
const readPage = `(() => {
  const parts = document.querySelectorAll("#tabs, #state, #files, #deploys, #history, #mirrors, #panel, #lately, dialog");
  const shown = [...parts].filter((part) => part.checkVisibility());
  const locks = [...document.querySelectorAll(".lock")].map((lock) => lock.closest("tr").dataset.name);
  return [document.title, ...shown.map((part) => part.innerText), ...locks].join("\\n")
    .replace(/just now|\\d+ (s|seconds?|min|minutes?) ago/g, "lately");
})()`;

/** Keeps the events about changes that a page gets. */
const recordEvents = `window.told = [];
  window.EventSource = class extends EventSource {
    addEventListener(type, listener) {
      super.addEventListener(type, listener);
      const isChange = !["numbers", "list", "hop", "check"].includes(type);
      if (isChange) super.addEventListener(type, ({ data }) => told.push(type + " " + data));
    }
  };`;

const lockInfo = '<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>';

/** A page that stays open, in a browser of its own. */
class View implements AsyncDisposable {
  private constructor(
    readonly open: WatchedPage,
    /** The buttons that open its dialog. */
    readonly clicks: readonly string[],
  ) {}

  static async open(user: User, route = "", ...clicks: string[]): Promise<View> {
    const watched = await WatchedPage.open(await openBrowser(), "about:blank", { storageState: user.storageState });
    const view = new View(watched, clicks);
    await watched.page.addInitScript(recordEvents);
    await view.#load(watched.page, new URL(route && `#/${route}`, user.url).href);
    await view.waitUntilFresh();
    return view;
  }

  read(): Promise<string> {
    return this.open.page.evaluate<string>(readPage);
  }

  /** Returns the events since the last call. */
  takeEvents(): Promise<string[]> {
    return this.open.page.evaluate<string[]>("told.splice(0)");
  }

  /** Waits until the open page equals one that is loaded now, and differs from `before`. */
  async waitUntilFresh(before?: string): Promise<void> {
    const url = this.open.page.url();
    await using tab = await this.open.page.context().newPage();
    await this.#load(tab, url);
    let [open, fresh] = ["", ""];
    try {
      await eventually(async () => {
        [open, fresh] = [await this.read(), await tab.evaluate<string>(readPage)];
        return open === fresh && open !== before;
      }, { withinMs: 30_000 });
    } catch (cause) {
      assertEquals(open, fresh, `at ${url}`);
      throw new Error(`Nothing has changed at ${url}:\n${open}`, { cause });
    }
  }

  async #load(page: Page, url: string): Promise<void> {
    await page.goto(url);
    await page.waitForSelector("#files[aria-busy]", { state: "detached" });
    await page.waitForSelector("body:is(.owner, .guest), #log-in:visible");
    for (const selector of this.clicks) await page.click(selector);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.open[Symbol.asyncDispose]();
  }
}

type User = Awaited<ReturnType<typeof userOf>>;

/** Takes the address and the cookies of a page, and closes it. */
async function userOf(album: Album, watched: WatchedPage) {
  await using _ = watched;
  // Not over the album's line, which leaves the streams of closed pages open.
  const url = watched.page.url().replace(album.line.origin, pageOrigin(album.server));
  return { url, storageState: await watched.page.context().storageState() };
}

/** Runs a command that has to succeed, and returns what it prints. */
async function run(album: Album, line: string): Promise<string> {
  const { code, stdout, stderr } = await album.run(line.split(" "));
  assertEquals(code, 0, stderr);
  return stdout;
}

/** Makes a key, and logs a browser in with it. */
async function logInWithKey(browser: Browser, album: Album, rights: string): Promise<WatchedPage> {
  const { password } = JSON.parse(await run(album, `key add ada ${rights} --json`));
  const watched = await WatchedPage.open(browser, `${album.line.origin}/_ring/login`);
  await watched.page.fill("#secret", password);
  await watched.page.keyboard.press("Enter");
  await watched.page.waitForSelector("body.guest");
  return watched;
}

/** Makes a change, and compares the views that have to show it with fresh ones. */
async function assertShown(views: readonly View[], change: () => Promise<unknown>): Promise<void> {
  const before = await Promise.all(views.map((view) => view.read()));
  await change();
  await Promise.all(views.map((view, index) => view.waitUntilFresh(before[index])));
}

/** Makes each change in a step of its own. */
async function assertEachShown(
  step: Deno.TestContext["step"],
  changes: Record<string, readonly [readonly View[], () => Promise<unknown>]>,
): Promise<void> {
  for (const [name, [views, change]] of Object.entries(changes)) await step(name, () => assertShown(views, change));
}

Deno.test({
  name: "the open pages of the owner, of a key's user and of a guest equal fresh ones after each kind of change",
  ...needsBrowser(),
  async fn({ step }) {
    await using album = await startAlbum();
    const browser = await openBrowser();
    for (const name of ["Docs/a.txt", "Docs/a.txt", "Docs/b.txt", "Docs/sub/c.txt", "Hush/hush.txt"]) {
      await album.ask(`PUT ${name}`, crypto.randomUUID());
    }
    const users = {
      owner: await userOf(album, (await openAsOwner(browser, album)).watched),
      key: await userOf(album, await logInWithKey(browser, album, "--write Docs/")),
      guest: await userOf(album, await album.open(browser, await album.linkOf("share?folder=Docs/&kind=write"))),
    };
    const command = (line: string) => () => run(album, line);
    const request = (line: string, body?: string) => () => album.ask(line, body);
    let lockToken = "";
    const dav = async (method: string, init: RequestInit) => {
      const answer = await fetchAsOwner(`${album.line.origin}/Docs/b.txt`, { method, ...init });
      lockToken = answer.headers.get("Lock-Token") ?? "";
      assertEquals(answer.ok, true, await answer.text());
    };
    await Deno.mkdir(album.machine.path("site"));
    const deploy = (flags: string) => async () => {
      await Deno.writeTextFile(album.machine.path("site/index.html"), crypto.randomUUID());
      await run(album, `sync site/ ${flags}`);
    };

    {
      await using owner = await View.open(users.owner, "files/Docs/a.txt");
      await using key = await View.open(users.key, "files/Docs/a.txt");
      await using guest = await View.open(users.guest);
      const all = [owner, key, guest];
      await assertEachShown(step, {
        "a new version": [all, request("PUT Docs/a.txt", "third")],
        "an empty folder": [all, request("MKCOL Docs/empty/")],
        "the deletion of an empty folder": [all, request("DELETE Docs/empty/")],
        "a lock": [all, () => dav("LOCK", { body: lockInfo })],
        "the end of a lock": [all, () => dav("UNLOCK", { headers: { "Lock-Token": lockToken } })],
        "a public folder": [[owner, key], command("public Docs/ --yes")],
        "a password": [[owner, key], request("PUT Docs/_headers", "/*\n  Basic-Auth: ada:long-enough\n")],
        "a private folder": [[owner, key], command("private Docs/")],
        "a purge of older versions": [[owner, key], command("purge Docs/a.txt --older --yes")],
        "a link": [[owner], request("POST _ring/share?folder=Docs/&kind=read&name=Al")],
        "a first preview": [[owner], deploy("--preview")],
      });

      await step("a key's user and a guest get no event about other folders, links or deploys", async () => {
        const mark = async (name: string) => {
          await album.ask(`PUT Docs/${name}`, "");
          for (const view of [key, guest]) await view.open.waitForCount(`tr[data-name='Docs/${name}']`, 1);
          return await Promise.all([key, guest].map((view) => view.takeEvents()));
        };
        await mark("first.txt");
        await album.ask("MKCOL Hush/empty/");
        await album.ask("PUT Hush/_headers", "/*\n  Basic-Auth: ada:long-enough\n");
        await album.ask("POST _ring/share?folder=Hush/&kind=read&name=Di");
        for (const line of ["public Hush/ --yes", "private Hush/", "move Hush/ Still/", "purge Still/hush.txt --yes"]) {
          await run(album, line);
        }
        await deploy("--preview")();
        for (const told of await mark("last.txt")) assertEquals(told.filter((event) => !/last\.txt/.test(event)), []);
        await run(album, "move Docs/sub/ Still/sub/");
        for (const told of await mark("end.txt")) assertEquals(told.filter((event) => /Still/.test(event)), []);
        for (const view of all) await view.waitUntilFresh();
      });
    }

    {
      await using owner = await View.open(users.owner, "files/Docs/", "#bin-open");
      await using key = await View.open(users.key, "files/Docs/", "#bin-open");
      await assertEachShown(step, {
        "a file in the open trash": [[owner, key], request("DELETE Docs/b.txt")],
        "an emptied trash": [[owner, key], command("purge Docs/ --deleted --yes")],
      });
    }

    {
      await using sharing = await View.open(users.owner, "files/Docs/", "#share");
      await using access = await View.open(users.owner, "history", "#who summary", "#who-access");
      await assertEachShown(step, {
        "a link in the dialogs": [[sharing, access], request("POST _ring/share?folder=Docs/&kind=read&name=Bo&days=1")],
        "a longer time for a link": [[sharing, access], request("POST _ring/extend?name=Bo&days=90")],
        "the end of a link": [[sharing, access], request("POST _ring/unshare?name=Bo")],
        "a public folder in the dialog and the history": [[sharing, access], command("public Docs/ --yes")],
        "a key": [[access], command("key add cy --read Docs/")],
        "the end of a key": [[access], command("key remove cy")],
        "a login": [[access], async () => userOf(album, (await openAsOwner(browser, album)).watched)],
      });
    }

    {
      await using deploys = await View.open(users.owner, "deploys");
      await assertEachShown(step, {
        "a preview": [[deploys], deploy("--preview")],
        "a deploy": [[deploys], deploy("--yes")],
      });
    }

    await step("a mirror, a problem, and its dismissal", async () => {
      await using servers = await View.open(users.owner, "servers");
      const flags = ["--to", "Mirrored/", ...secretFlags];
      await assertShown([servers], async () => {
        await using mirror = await MirroredFolder.start(album.machine, "mirrored", { server: album.server, flags });
        await servers.open.waitForCount("#mirrors .mirror-current", 1);
        await mirror.stop("SIGKILL");
        await servers.open.waitForCount("#mirrors .mirror-away", 1);
      });
      // The folder has other files.
      await assertShown([servers], async () => {
        await album.run(["backup", "site"]);
        await servers.open.waitForText("#state", "has failed");
      });
      const { problems } = JSON.parse(await album.ask("GET _ring/health.json"));
      const { id } = problems.find(({ kind }: { kind: string }) => kind === "backup");
      await assertShown([servers], async () => {
        await album.run(["status", "--dismiss", id]);
        await servers.open.waitForCount("#state:has-text('has failed')", 0);
      });
    });
  },
});

Deno.test({
  name: "where the site is /, the open pages of the owner, a key's user and a visitor follow the readers",
  ...needsBrowser(),
  async fn({ step }) {
    await using album = await startWithoutSite();
    const browser = await openBrowser();
    for (const name of ["Team/Docs/a.txt", "Team/b.txt"]) await album.ask(`PUT ${name}`, name);
    const user = await userOf(album, (await openAsOwner(browser, album)).watched);
    const ada = await userOf(album, await logInWithKey(browser, album, "--write Team/Docs/"));
    const stranger = await userOf(album, await WatchedPage.open(browser, `${album.line.origin}/_ring/`));
    await using owner = await View.open(user, "files/Team/");
    await using key = await View.open(ada, "files/Team/Docs/a.txt");
    await using visitor = await View.open(stranger, "files/Team/");
    const all = [owner, key, visitor];
    await assertEachShown(step, {
      "a private file": [[owner, visitor], () => run(album, "private Team/b.txt")],
      "a public file": [[owner, visitor], () => run(album, "public Team/b.txt --yes")],
      "a private folder above": [all, () => run(album, "private Team/")],
      "a public folder above": [all, () => run(album, "public Team/ --yes")],
      "a password above": [all, () => album.ask("PUT _headers", "/Team/*\n  Basic-Auth: ada:long-enough\n")],
    });
  },
});

Deno.test({
  name: "the page follows its folder",
  ...needsBrowser(),
  async fn({ step }) {
    await using album = await startAlbum();
    const browser = await openBrowser();
    for (const name of ["Team/one/a.txt", "Team/one/sub/b.txt"]) await album.ask(`PUT ${name}`, name);
    await using owner = await openAsOwner(browser, album);
    await using key = await logInWithKey(browser, album, "--write Team/");
    const { page, watched } = owner;
    await key.page.evaluate("location.hash = '#/files/Team/one/sub/'");
    await key.waitForCount("tr[data-name='Team/one/sub/b.txt']", 1);
    const isAt = async (name: string) => {
      await watched.waitForCount(`tr[data-name='Team/${name}/a.txt']`, 1);
      await key.waitForCount(`tr[data-name='Team/${name}/sub/b.txt']`, 1);
    };

    await step("in a rename, its Undo and its Redo", async () => {
      await owner.go("Team/one/");
      await page.click("#rename-folder");
      await owner.answer("uno");
      await isAt("uno");
      await page.click("#toast-action:text('Undo')");
      await isAt("one");
      await page.click("#toast-action:text('Redo')");
      await isAt("uno");
    });

    await step("in a rename on another device, and its Undo in Recent changes", async () => {
      await run(album, "move Team/uno/ Team/eins/");
      await isAt("eins");
      await page.click("#lately li:first-child:has-text('eins') button");
      await isAt("uno");
    });

    await step("but not a file that leaves it, and its selection loses a folder that is gone", async () => {
      await page.getByLabel("Select sub").check();
      await run(album, "move Team/uno/a.txt Team/other/a.txt");
      await watched.waitForCount("tr[data-name='Team/uno/a.txt']", 0);
      await album.ask("PUT Team/uno/photo.jpg", jpeg());
      await album.ask("DELETE Team/uno/sub/");
      await watched.waitForCount("#selection:visible", 0);
      assertEquals(new URL(page.url()).hash, "#/files/Team/uno/");
    });
  },
});
