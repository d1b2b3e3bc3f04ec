/**
 * `deno task screenshot`: makes `docs/pictures/page.png`, the picture in the README. It shows a real ring of three
 * servers with albums, while a file is on its way round.
 */
import type { Browser } from "playwright-core";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { Machine } from "../ring_process.ts";
import { pageOrigin } from "../web_front.ts";
import { launchBrowser, needsBrowser } from "./browser.ts";
import { paintLandscape } from "./landscapes.ts";
import { WatchedPage } from "./watched_page.ts";

const output = new URL("../../../docs/pictures/page.png", import.meta.url);

/** The computer that uploads each album, its month, and its number of photos. */
const albums = [
  ["desktop", "Alps", "2024:06", 12],
  ["desktop", "Lake Garda", "2024:08", 9],
  ["desktop", "Lapland", "2024:10", 5],
  ["desktop", "Norway", "2025:01", 8],
  ["desktop", "Skiing", "2025:02", 6],
  ["desktop", "Tuscany", "2025:05", 7],
  ["desktop", "Wales", "2025:07", 4],
  ["laptop", "Weekend", "2025:09", 6],
] as const;

/** The pixels of the picture for each CSS pixel: pictures stay sharp on high-resolution screens. */
const scale = 1.5;
const viewport = { width: 1280, height: 760 };

/**
 * Waits, in the page, until a file is between two servers. Then stops all animations, because taking a picture takes
 * time.
 */
const holdBetweenServers = `new Promise((done) => {
  const look = () => {
    const file = document.querySelector("#picture .traveller.forward");
    if (file === null) return requestAnimationFrame(look);
    setTimeout(() => {
      window.requestAnimationFrame = () => 0;
      done();
    }, 250);
  };
  look();
})`;

/** Paints the albums into `COMPUTER/Photos/`. */
async function paintAlbums(browser: Browser, machine: Machine): Promise<void> {
  await using page = await browser.newPage();
  for (const [index, [computer, name, month, photos]] of albums.entries()) {
    const folder = machine.path(computer, "Photos", name);
    await Deno.mkdir(folder, { recursive: true });
    const photo = await paintLandscape(page, { number: index, date: `${month}:14 09:00:00` });
    for (let number = 1; number <= photos; number++) await Deno.writeFile(`${folder}/IMG_${number}.jpg`, photo);
  }
}

async function takePicture(): Promise<void> {
  await using machine = await Machine.create();
  await using browser = await launchBrowser();
  await paintAlbums(browser, machine);
  const secret = Secret.generate();
  await Deno.writeTextFile(machine.path("secret"), secret, { mode: 0o600 });
  const flags = ["--secret-file", "secret"];
  const attic = await machine.startServer([...flags, "--name", "attic", "--site", "www/"]);
  for (const name of ["office", "cabin"]) {
    await machine.startServer([...flags, "--name", name, "--prev-port", `${attic.port}`]);
  }
  const { stdout } = await machine.run(["invite", "--json", ...flags, ...attic.clientFlags]);
  for (const computer of ["desktop", "laptop"]) {
    const env = { XDG_CONFIG_HOME: machine.path(computer) };
    const join = ["join", JSON.parse(stdout).invitation, "--name", computer];
    await using own = await Machine.create();
    for (const words of [join, ["put", `${machine.path(computer, "Photos")}/`, "--to", "Photos/"]]) {
      const { code, stderr } = await own.run(words, { env });
      if (code !== 0) throw new Error(stderr);
    }
  }
  const origin = pageOrigin(attic);
  const ask = async (method: string, path: string) =>
    await (await fetch(`${origin}/${path}`, { method, headers: { authorization: `Bearer ${secret}` } })).text();
  await ask("POST", "_ring/share?folder=Photos/Norway/&kind=album&name=Grandma");
  const { link } = JSON.parse(await ask("POST", "_ring/pass"));
  await using watched = await WatchedPage.open(browser, `${origin}/${link}`, { viewport, deviceScaleFactor: scale });
  await watched.waitForText("#state h1", "All 3 servers are up to date");
  await watched.page.evaluate("location.hash = '#/files/Photos/'");
  await watched.waitForCount(".jacket img[src]", albums.length);
  await watched.waitForText("#lately", "Grandma");
  await Promise.all([watched.page.evaluate(holdBetweenServers), ask("PUT", "notes.txt")]);
  await watched.page.screenshot({ path: output.pathname });
}

if (import.meta.main) {
  if (needsBrowser().ignore) Deno.exit(1);
  await takePicture();
}
