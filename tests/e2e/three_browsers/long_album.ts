/** A guest with a phone scrolls through an album of 5,000 photos. */
import { assert, assertEquals } from "@std/assert";
import { forEachAtOnce } from "../../../lib/runtime/pool.ts";
import { fetchAsOwner, putAsOwner, sendAsOwner } from "../browser/owner.ts";
import type { Tab } from "./tab.ts";

const count = 5000;

/** How far the page may be from where it was scrolled to, in pixels: the heights of tiles are fractions. */
const slackPixels = 8;

const nameOf = (index: number) => `Long/${`${index}`.padStart(4, "0")}.png`;

/** Fills the album, with 100 photos a day, and returns its link. */
export async function makeLongAlbum(origin: string): Promise<string> {
  const picture = await (await fetchAsOwner(`${origin}/_ring/icon-192.png`)).bytes();
  await putAsOwner(`${origin}/${nameOf(count - 1)}`, picture);
  await forEachAtOnce([...Array(count - 1).keys()], {
    atOnce: 16,
    async act(index) {
      const headers = { "X-OC-MTime": `${Date.UTC(2024, 0, 1 + Math.floor(index / 100), 12) / 1000}` };
      await sendAsOwner(`${origin}/${nameOf(index)}`, { method: "PUT", headers, body: picture });
    },
  });
  const { link } = JSON.parse(await sendAsOwner(`${origin}/_ring/share?folder=Long/&kind=read`, { method: "POST" }));
  return `${origin}/${link}`;
}

/** Scrolls screen by screen, then in long jumps to the end, and back. The page has to stay where it is scrolled to. */
export async function scrollLongAlbum(tab: Tab, link: string): Promise<void> {
  await tab.driver.resize(390, 800);
  await tab.open(link);
  // The headings of the days make the album longer, and may come after the tiles.
  await tab.waitUntil(`innerWidth === 390 && text("#album").includes("5,000") && all(".tiles h2").length`);
  const bottom = "document.documentElement.scrollHeight - innerHeight";
  const end = Number(await tab.value(bottom));
  assert(end > 100 * count / 3, `${end} pixels`);
  const screens = Array.from({ length: 12 }, (_, index) => 700 * (index + 1));
  const jumps = Array.from({ length: 12 }, (_, index) => Math.round(end * (index + 1) / 12));
  for (const y of [...screens, ...jumps, end - 700, end - 1400, end - 2100, end]) {
    await tab.value(`{
      window.drawn = 0;
      const count = () => ++drawn < 4 && requestAnimationFrame(count);
      scrollTo(0, ${y});
      requestAnimationFrame(count);
    }`);
    await tab.waitUntil("drawn >= 4");
    const [at, tiles, seen] = await tab.value(`{
      const tops = all(".tiles tr[data-name]").map((tile) => tile.getBoundingClientRect().top);
      return [scrollY, tops.length, tops.filter((top) => top > 0 && top < innerHeight).length];
    }`) as [number, number, number];
    assert(Math.abs(at - y) <= slackPixels, `Scrolled to ${y} of ${end}, the page is at ${at}`);
    assert(tiles < 100 && seen >= 9, `At ${y}, ${seen} of ${tiles} tiles are on the screen`);
  }
  const last = `all("tr[data-name='${nameOf(count - 1)}'] img")[0]`;
  await tab.waitUntil(`${last}?.naturalWidth > 0`);
  assertEquals(await tab.value(`${last}.getBoundingClientRect().bottom <= innerHeight`), true);
  await tab.assertNoError();
  await tab.shoot("long", [390]);
}
