/**
 * `.ci/engines`: the main ways through the page and the lab in Chromium, Firefox and WebKit, with real
 * clicks.
 *
 * That script runs this in a network of its own. The server has an address there that is no secure context, like a server
 * at home. If `SCREENSHOTS` names a folder, it gets pictures of the owner's and the guest's page at three widths.
 */
import { assertEquals } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { launchBrowser } from "../browser/browser.ts";
import { takePhoto } from "../browser/camera.ts";
import { saveSecret, secret, secretFlags, siteFlags } from "../browser/owner.ts";
import { Machine } from "../ring_process.ts";
import { startHttp2Site } from "../web/http2_site.ts";
import { pageOrigin } from "../web_front.ts";
import { openChromium, openFirefox, openWebKit } from "./drivers.ts";
import { makeLongAlbum, scrollLongAlbum } from "./long_album.ts";
import { greenPdf } from "./pdf.ts";
import { Tab, withinMs } from "./tab.ts";

const ip = "10.71.0.1";

Deno.test({
  name: "the page and the lab",
  sanitizeOps: false,
  sanitizeResources: false,
  async fn(test) {
    await execute("ip", "link", "set", "lo", "up");
    await execute("ip", "address", "add", `${ip}/32`, "dev", "lo");
    await using machine = await Machine.create();
    await saveSecret(machine);
    const longFlags = [...secretFlags, ...siteFlags, "--port", "4060", "--memory"];
    const longAlbum = await makeLongAlbum(pageOrigin(await machine.startServer(longFlags, { ip })));
    const { files, late } = await makeFiles(machine);
    for (const [name, open] of Object.entries({ Chromium: openChromium, Firefox: openFirefox, WebKit: openWebKit })) {
      if (Deno.args.length > 0 && !Deno.args.includes(name)) continue;
      await test.step(`a site with a password over HTTP/2, in ${name}`, async () => {
        await using stack = new AsyncDisposableStack();
        await using host = await Machine.create();
        const { origin, put } = await startHttp2Site(host, { flags: ["--site", "www/"] });
        const numbers = [...Array(60).keys()];
        await put("_headers", "/*\n  Basic-Auth: ada:secret\n");
        await put("index.html", numbers.map((n) => `<img src="${origin}/a.svg?${n}">`).join(""));
        await put("a.svg", '<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"/>');
        await Deno.mkdir(machine.path(`${name}.visitor`));
        const driver = await open({ home: machine.path(`${name}.visitor`), stack });
        await driver.go(origin.replace("//", "//ada:secret@"));
        const shown = `String([...document.images].filter(({ src, naturalWidth }) =>
          naturalWidth === 9 && performance.getEntriesByName(src)[0]?.nextHopProtocol === "h2").length)`;
        await eventually(async () => await driver.run(shown) === `${numbers.length}`, {
          what: "the pictures",
          withinMs,
        });
      });
      await test.step(`5,000 photos on a phone, in ${name}`, async () => {
        await using stack = new AsyncDisposableStack();
        await Deno.mkdir(machine.path(`${name}.phone`));
        await scrollLongAlbum(new Tab(await open({ home: machine.path(`${name}.phone`), stack }), name), longAlbum);
      });
      await test.step(`in ${name}`, async () => {
        await using stack = new AsyncDisposableStack();
        const clock = machine.path(`${name}.clock`);
        const flags = [...secretFlags, ...siteFlags, "--data", `${name}.data`];
        const server = await machine.startServer(flags, { ip, env: await withClock(clock) });
        stack.defer(async () => void await server.stop("SIGTERM"));
        const origin = pageOrigin(server);
        const openTab = async (home: string) => {
          await Deno.mkdir(`${home}/Downloads`, { recursive: true });
          const tab = new Tab(await open({ home, stack }), name);
          await tab.driver.resize(1200, 800);
          return tab;
        };
        const [tab, home] = [await openTab(machine.path(name)), machine.path(`${name}.guest`)];
        const link = await walkAsOwner(tab, { origin, secret, files });
        const guest = await openTab(home);
        const addresses = await walkAsGuest(guest, { link, files, home });
        await openForwarded(tab, addresses);
        await renameAlbum(tab, { origin, guest, photo: late });
        await revokeLogin(tab, { origin, secret, photo: late });
        await readPdf(tab, { origin, secret });
        await openDisguisedPages(tab, { origin, secret });
        await movePhoto(tab, { origin, secret, photo: late, film: machine.path("MOV_1.mp4") });
        // Over plain HTTP, WebKit keeps even a document with `no-store` in its memory.
        if (name !== "WebKit") await logOut(tab, { origin, secret });
        await Deno.writeTextFile(clock, "+8d");
        await openBookmark(guest, addresses.album);
        await takeFirstLesson(tab, origin);
      });
    }
  },
});

/** The environment of a server whose clock is ahead by the time in a file, such as `+8d`. */
async function withClock(path: string): Promise<Record<string, string>> {
  await Deno.writeTextFile(path, "+0");
  const library = await execute("faketime", "-m", "-f", "+0", "printenv", "LD_PRELOAD");
  const settings = { FAKETIME_TIMESTAMP_FILE: path, FAKETIME_CACHE_DURATION: "1", FAKETIME_DONT_FAKE_MONOTONIC: "1" };
  return { LD_PRELOAD: library.trim(), ...settings };
}

/**
 * Six photos, a video and a side file; and one more photo for the guest. The `late` photo is for uploads that are held.
 */
async function makeFiles(machine: Machine): Promise<{ files: string[]; late: string }> {
  await using browser = await launchBrowser();
  const camera = await browser.newPage();
  const photos = [1, 2, 3, 4, 5, 6, 7].map((number) => machine.path(`IMG_${number}.jpg`));
  for (const [index, path] of photos.entries()) await Deno.writeFile(path, await takePhoto(camera, index, 1600));
  const [film, side] = [machine.path("MOV_1.mp4"), machine.path("IMG_1.jpg.json")];
  await execute("ffmpeg", "-f", "lavfi", "-i", "testsrc=duration=2:size=320x240", "-pix_fmt", "yuv420p", film);
  await Deno.writeTextFile(side, "{}");
  const late = machine.path("IMG_8.jpg");
  await Deno.writeFile(late, await takePhoto(camera, 7, 1600));
  return { files: [film, side, ...photos], late };
}

/** Logs in, adds files, deletes one and undoes that, and shares the folder. Returns the link. */
async function walkAsOwner(
  tab: Tab,
  { origin, secret, files }: { origin: string; secret: string; files: readonly string[] },
): Promise<string> {
  await tab.driver.go(`${origin}/_ring/#/files/Summer%20in%20${tab.engine}/`);
  assertEquals(await tab.value("isSecureContext"), false);
  // With a site folder, a visitor gets only a form. The address keeps its folder.
  await tab.click("#secret");
  await tab.shoot("visitor");
  await tab.driver.type(secret);
  await tab.click("form .primary");
  await tab.waitForStart();
  await tab.waitUntil(`all("body.owner").length && text("#files").includes("This folder is empty")`);
  await tab.add(files.slice(0, -1));
  await tab.waitUntil(`all("tbody img").filter((tile) => tile.naturalWidth > 0).length === 7`);
  await tab.click("tr[data-name$='IMG_2.jpg'] input");
  await tab.click("#selection-delete");
  await tab.waitUntil(`all("tbody tr").length === 7 && text("#toast").includes("eleted")`);
  await tab.click("#toast-action");
  await tab.waitUntil(`all("tbody tr").length === 8`);
  await tab.shoot("owner");
  await tab.click("#share");
  await tab.click("#sharing-from");
  await tab.driver.type("Anna");
  // The list of a `select` is a window of the system.
  await tab.value(`all(".sharing select")[0].value = "album"`);
  await tab.value(`all(".sharing")[0].dispatchEvent(new Event("change"))`);
  await tab.click(".sharing .primary");
  await tab.waitFor("dialog[open] img.code");
  await tab.assertNoError();
  return `${await tab.value(`text("dialog[open] .line code")`)}`;
}

/** The addresses that a guest can pass on. */
interface Addresses {
  readonly album: string;
  readonly photo: string;
}

/** Looks at the album, adds a photo, and downloads all. */
async function walkAsGuest(
  tab: Tab,
  { link, files, home }: { link: string; files: readonly string[]; home: string },
): Promise<Addresses> {
  await tab.open(link);
  await tab.waitUntil(`text("#album").includes("From Anna · 14 July 2024 · 6\u00a0photos, 1\u00a0film")`);
  await tab.waitUntil(`all("tbody img, .cover img").filter((tile) => tile.naturalWidth > 0).length === 8`);
  assertEquals(await tab.value("document.body.innerText.match(/logged in|server|private|all files|json/gi)"), null);
  assertEquals(await tab.value(`all("input[type=checkbox]").some((box) => box.offsetWidth > 0)`), false);
  assertEquals(await tab.value(misplacedTiles(await (await fetch(link)).text())), 0);
  await tab.shoot("guest");
  await tab.click("tr[data-name$='IMG_1.jpg'] a");
  await tab.click("#viewer-after");
  const isShown = (source: string) =>
    `all(".frame img").every((photo) => photo.naturalWidth > 1000 && ${source}.test(photo.src)) && all(".frame").length`;
  await tab.waitUntil(isShown("/picture.*IMG_2/"));
  await tab.click(".frame", 2);
  await tab.waitUntil(isShown("/IMG_2.jpg.content/"));
  await tab.assertNoError();
  const address = `${await tab.value("location.href")}`;
  await tab.driver.go("about:blank");
  await tab.open(address);
  await tab.waitUntil(isShown("/IMG_2/"));
  await tab.click("#viewer-send");
  await tab.waitFor("dialog.sending code");
  const photo = `${await tab.value(`text("dialog.sending code")`)}`;
  await tab.click("dialog.sending .buttons button");
  await tab.click("#viewer-close");
  await tab.add(files.slice(-1));
  await tab.waitUntil(`text("#album").includes("7\u00a0photos")`);
  await tab.click("#download-all");
  const archive = `${home}/Downloads/Summer in ${tab.engine}.zip`;
  const hasAll = () => execute("unzip", "-t", archive).then((said) => said.match(/ OK$/gm)?.length === 9, () => false);
  await eventually(hasAll, { what: "the archive", withinMs });
  await tab.assertNoError();
  return { album: `${await tab.value("location.href")}`, photo };
}

/** An expression that shows the empty tiles of a link's HTML again, and counts the real tiles that are elsewhere. */
function misplacedTiles(html: string): string {
  const [opening] = /<div id="opening".*?(?=<table)/.exec(html) ?? [];
  return `(() => {
    const pathsOf = (selector) => all(selector).map((tile) => tile.getBoundingClientRect());
    const real = pathsOf(".tiles tbody tr");
    all(".tiles")[0].insertAdjacentHTML("beforebegin", ${JSON.stringify(opening)});
    const empty = pathsOf("#opening i");
    all("#opening")[0].remove();
    return real.filter(({ x, y }, index) => Math.hypot(x - empty[index].x, y - empty[index].y) > 1).length;
  })()`;
}

/** Opens the addresses of a guest in another browser, which has never had the link. */
async function openForwarded(tab: Tab, { album, photo }: Addresses): Promise<void> {
  await tab.open(photo);
  await tab.waitUntil(
    `all(".frame img").some((photo) => photo.naturalWidth > 1000) && all("tr[data-name]").length === 1`,
  );
  await tab.shoot("photo");
  await tab.open(album);
  await tab.waitUntil(`text("#album").includes("7\u00a0photos") && all("body.guest").length`);
  await tab.assertNoError();
}

/**
 * Corrects the name of the album, as the owner, who is still logged in. The page and the upload of the guest follow.
 */
async function renameAlbum(
  tab: Tab,
  { origin, guest, photo }: { origin: string; guest: Tab; photo: string },
): Promise<void> {
  await tab.open(`${origin}/_ring/#/files/Summer%20in%20${tab.engine}/`);
  // The tools move when the files and the state of the ring have come.
  await tab.waitUntil(`all(".owner tr[data-name]").length === 9 && text("#lately").includes("guest added")`);
  const release = await guest.holdUpload(photo);
  await tab.click("#rename-folder");
  await tab.waitUntil(`document.activeElement.matches("dialog[open] input")`);
  await tab.value("document.activeElement.select()");
  await tab.driver.type("Rome");
  await tab.click("dialog[open] .primary");
  await tab.waitUntil(`text("#toast").includes('now opens "Rome/"')`);
  await tab.assertNoError();
  await guest.waitUntil(`text("#album").includes("Rome")`);
  await release();
  await guest.waitUntil(`text("#album").includes("8\u00a0photos") && all("tr[data-name='Rome/IMG_8.jpg']").length`);
  // A reload would have removed the list of errors.
  await guest.assertNoError();
}

/**
 * Ends the login during an upload, in the browser that has opened the link, too. The upload waits for the next login.
 */
async function revokeLogin(
  tab: Tab,
  { origin, secret, photo }: { origin: string; secret: string; photo: string },
): Promise<void> {
  const ask = async (path: string, method = "GET") =>
    await (await fetch(`${origin}/_ring/${path}`, { method, headers: { authorization: `Bearer ${secret}` } })).json();
  await tab.open(`${origin}/_ring/#/files/Documents/`);
  await tab.waitUntil(`text("#files").includes("This folder is empty")`);
  const release = await tab.holdUpload(photo);
  for (const { id } of (await ask("logins.json")).logins) await ask(`end-login?id=${id}`, "POST");
  await tab.waitUntil(`document.body.innerText.includes("You were logged out") && all("#who, #files").length === 0`);
  await release();
  await tab.waitUntil(`text("#uploads-note").includes("log in again")`);
  await tab.shoot("ended");
  // The page is loaded again after the upload.
  await tab.assertNoError();
  await tab.logIn(secret);
  await tab.waitFor(".owner tr[data-name='Documents/IMG_8.jpg']");
  assertEquals(await findNames({ origin, secret }, "IMG_8"), ["Documents/IMG_8.jpg", "Rome/IMG_8.jpg"]);
}

/** The address of the page's origin, and the owner's password. */
interface Login {
  readonly origin: string;
  readonly secret: string;
}

async function findNames({ origin, secret }: Login, text: string): Promise<string[]> {
  const answer = await fetch(`${origin}/_ring/files.json?search=${text}`, {
    headers: { authorization: `Bearer ${secret}` },
  });
  return (await answer.json()).files.map(({ name }: { name: string }) => name);
}

async function putFile(
  { origin, secret }: Login,
  file: { name: string; body: BodyInit; type?: string },
): Promise<void> {
  const headers = { "Authorization": `Bearer ${secret}`, "Content-Type": file.type ?? "application/pdf" };
  const answer = await fetch(`${origin}/${file.name}`, { method: "PUT", headers, body: file.body });
  assertEquals(answer.ok, true, await answer.text());
}

/** Searches for a private PDF, reads it in its preview and behind "Open", and then its older version. */
async function readPdf(tab: Tab, login: Login): Promise<void> {
  const name = "Taxes/2025/Tax return.pdf";
  for (const text of ["Draft", "Tax return"]) await putFile(login, { name, body: greenPdf(text) });
  await tab.open(`${login.origin}/_ring/#/files/`);
  await tab.waitFor("tr[data-name='Taxes/']");
  await tab.shoot("top");
  await tab.click("#files-search");
  await tab.driver.type("2025 tax");
  await tab.waitUntil(`all("tr[data-name]").map((row) => row.dataset.name).join() === "${name}"`);
  await tab.shoot("search");
  await tab.click(`tr[data-name='${name}'] .name a`);
  await tab.waitForPdf("the preview");
  await tab.shoot("pdf");
  const openAddress = `all(".preview + .buttons a")[0].href`;
  const current = await tab.value(openAddress);
  await tab.click(".versions button");
  await tab.waitUntil(`${openAddress}.includes("/_ring/at/")`);
  await tab.assertNoError();
  // A click would open another tab, and a driver has only one.
  for (const address of [current, await tab.value(openAddress)]) {
    await tab.driver.go("about:blank");
    await tab.driver.go(`${address}`);
    await tab.waitForPdf(`${address}`);
    // A public file would open on the site, with other header fields.
    assertEquals(await tab.value("location.href"), address);
  }
}

/** Opens a private document, logs out, and goes back. The address is no secure context, so no cache is cleared. */
async function logOut(tab: Tab, login: Login): Promise<void> {
  await putFile(login, { name: "Taxes/salary.txt", body: "SALARY", type: "text/plain" });
  await tab.driver.go(`${login.origin}/Taxes/salary.txt`);
  await tab.waitUntil(`document.body.innerText.includes("SALARY")`);
  await tab.open(`${login.origin}/_ring/`);
  await tab.click("#who summary");
  await tab.click("#log-out");
  await tab.waitFor("#secret");
  await tab.value("{ window.isLeft = true; setTimeout(() => history.back()); }");
  await tab.waitUntil(`!window.isLeft && document.readyState === "complete" && document.body.innerText !== ""`);
  assertEquals(await tab.value(`document.body.innerText.includes("SALARY")`), false);
}

/** Opens HTML and SVG files that have the name or the type of a PDF. Their scripts must not run. */
async function openDisguisedPages(tab: Tab, login: Login): Promise<void> {
  const script = "<script>localStorage.ran = location.pathname</script>";
  const [html, svg] = [`<!DOCTYPE html>${script}`, `<svg xmlns="http://www.w3.org/2000/svg">${script}</svg>`];
  const files = [
    { name: "Odd/html.pdf", body: html, type: "text/html" },
    { name: "Odd/svg.pdf", body: svg, type: "image/svg+xml" },
    { name: "Odd/two-types", body: html, type: "application/pdf; a=b, text/html" },
    { name: "Odd/a.pdf.svg", body: svg },
  ];
  for (const file of files) {
    await putFile(login, file);
    await tab.driver.go(`${login.origin}/${file.name}`);
  }
  await tab.open(`${login.origin}/_ring/`);
  assertEquals(await tab.value("localStorage.ran"), null);
}

/** Moves a photo with the picker of folders. Its edits go along, and a video without its date stays. */
async function movePhoto(
  tab: Tab,
  { photo, film, ...login }: Login & { photo: string; film: string },
): Promise<void> {
  await putFile(login, { name: "Party/live.jpg", body: await Deno.readFile(photo), type: "image/jpeg" });
  await putFile(login, { name: "Party/live.mp4", body: await Deno.readFile(film), type: "video/mp4" });
  await putFile(login, { name: "Party/live.jpg.xmp", body: "<edits/>", type: "application/xml" });
  await tab.driver.go("about:blank");
  await tab.open(`${login.origin}/_ring/#/files/Party/`);
  await tab.click(".owner tr[data-name='Party/live.jpg'] input");
  await tab.click("#selection-move");
  await tab.click("#folder-picker [data-folder='']");
  await tab.waitFor("#folder-picker [data-folder='Taxes/']");
  await tab.shoot("move");
  await tab.click("#folder-picker [data-folder='Taxes/']");
  await tab.click("#question-confirm");
  await tab.waitUntil(`text("#toast").includes("live.mp4 stayed")`);
  assertEquals(await findNames(login, "live"), ["Party/live.mp4", "Taxes/live.jpg", "Taxes/live.jpg.xmp"]);
  await tab.assertNoError();
}

/** Opens a bookmark, which has the former name of the album, when the session in the cookie is over. */
async function openBookmark(tab: Tab, bookmark: string): Promise<void> {
  await tab.driver.go("about:blank");
  const isLater = async () => {
    const { headers } = await fetch(new URL("health", bookmark), { method: "HEAD" });
    return Date.parse(`${headers.get("date")}`) > Date.now() + 7.9 * 86_400_000;
  };
  await eventually(isLater, { what: "the clock of the server", withinMs });
  await tab.open(bookmark);
  await tab.waitUntil(`document.title === "Rome" && text("#album").includes("8\u00a0photos")`);
  await tab.waitUntil(`all("tbody img").filter((tile) => tile.naturalWidth > 0).length >= 7`);
  await tab.assertNoError();
}

async function takeFirstLesson(tab: Tab, origin: string): Promise<void> {
  await tab.open(`${origin}/_ring/lab/`);
  await tab.click("#question button");
  await tab.click("[data-key=put]");
  await tab.waitUntil(`text("#journal").includes("done, 4 copies")`);
  await tab.click(".server[aria-label^='D '] .disc");
  await tab.waitUntil(`!text("[data-key=get]").includes("at A")`);
  await tab.click("[data-key=get]");
  await tab.waitUntil(`text("#journal").includes("answers the read of index.html: done")`);
  await tab.click("#choices button:nth-child(3)");
  await tab.waitUntil(`text("#done").includes("That was lesson 1")`);
  await tab.assertNoError();
}

/** Runs a program, and returns its output. */
async function execute(program: string, ...args: string[]): Promise<string> {
  const { success, stdout, stderr } = await new Deno.Command(program, { args }).output();
  if (!success) throw new Error(`${program}: ${new TextDecoder().decode(stderr)}`);
  return new TextDecoder().decode(stdout);
}
