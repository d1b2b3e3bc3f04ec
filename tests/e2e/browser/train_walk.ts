/**
 * `deno task train`: a phone adds photos and a video over a slow line that breaks again and again. The exit code is 1
 * unless each file arrives once, and at most a tenth of the bytes is sent twice.
 */
import { parseArgs } from "@std/cli";
import { createHash, randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { startAlbum } from "./album.ts";
import { launchBrowser } from "./browser.ts";

const defaults = { photos: 300, "photo-mb": 3, "film-mb": 500, "mb-per-second": 5, seconds: 20 };
const flags = parseArgs(Deno.args, { default: defaults });
const numberOf = (flag: keyof typeof defaults) => Number(flags[flag]);

/** How long each break lasts, in milliseconds. */
const breakMs = 3000;

/** Writes a file of random bytes, and returns its hash. */
function writeRandom(path: string, size: number): string {
  const hash = createHash("sha256");
  for (let written = 0; written < size; written += 1e7) {
    const bytes = randomBytes(Math.min(1e7, size - written));
    Deno.writeFileSync(path, bytes, { append: true });
    hash.update(bytes);
  }
  return hash.digest("hex");
}

async function walk(): Promise<boolean> {
  await using album = await startAlbum(["--data", "data"]);
  const { machine, line } = album;
  const sizes = new Map([["film.mp4", numberOf("film-mb") * 1e6]]);
  for (let count = 1; count <= numberOf("photos"); count++) {
    sizes.set(`IMG_${count}.jpg`, numberOf("photo-mb") * 1e6);
  }
  const wanted = [...sizes].map(([name, size]) => `trip/${name} ${writeRandom(machine.path(name), size)}`);
  await using browser = await launchBrowser();
  const { page } = await album.open(browser, await album.linkOf("share?folder=trip/&kind=add"));
  const startedAt = Date.now();
  Object.assign(line, { sentBytes: 0, bytesPerSecond: numberOf("mb-per-second") * 1e6 });
  await page.setInputFiles("#choose-files-input", [...sizes.keys()].map((name) => machine.path(name)));
  const done = page.waitForSelector("#toast:not([hidden])", { timeout: 0 });
  let breaks = 0;
  while (!await Promise.race([done, sleep(numberOf("seconds") * 1000 - breakMs)])) {
    line.break();
    console.log(`break ${++breaks}: ${await page.textContent("#uploads-summary")}`);
    await sleep(breakMs);
    line.isBroken = false;
  }
  const stored = (await album.filesIn("trip/")).map(({ name, sha256 }) => `${name} ${sha256}`);
  const wrong = new Set(stored).symmetricDifference(new Set(wanted));
  const extra = line.sentBytes / sizes.values().reduce((sum, size) => sum + size) - 1;
  console.log(
    `The page says "${await page.textContent("#toast-text")}" after ` +
      `${Math.round((Date.now() - startedAt) / 1000)} s and ${breaks} breaks.\n` +
      `${stored.length} files are stored, ${wrong.size} are missing or wrong. ` +
      `${(100 * extra).toFixed(2)} % more bytes were sent than the files have.`,
  );
  return wrong.size === 0 && extra <= 0.1;
}

Deno.exit(await walk() ? 0 : 1);
