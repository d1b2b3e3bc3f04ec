/**
 * Measures how a folder of 10,000 photos scrolls on the screen of a phone:
 * `deno run -A tests/e2e/browser/scroll_speed.ts`. Every 50th photo has 12 megapixels and no preview. It prints the CPU
 * time of the page's main thread, which does not depend on the load of the machine as much as the time between frames
 * does.
 */
import { Buffer } from "node:buffer";
import type { Page } from "playwright-core";
import { Machine } from "../ring_process.ts";
import { webOrigin } from "../web_front.ts";
import { launchBrowser } from "./browser.ts";
import { takePhoto } from "./camera.ts";

const photos = 10_000;

/** Scrolls by so many pixels in each of 120 frames, and returns the times between the frames. */
const scroll = `async (pixels) => {
  const times = [];
  let last = await new Promise(requestAnimationFrame);
  while (times.length < 120) {
    scrollBy(0, pixels);
    const now = await new Promise(requestAnimationFrame);
    times.push(now - last);
    last = now;
  }
  return times.sort((a, b) => a - b);
}`;

interface TraceEvent {
  readonly name: string;
  readonly pid: number;
  readonly tid: number;
  /** CPU time, in microseconds. */
  readonly tdur?: number;
  readonly args?: { readonly name?: string };
}

await using machine = await Machine.create();
const origin = webOrigin(await machine.startServer(["--memory"]));
await using browser = await launchBrowser();
const phone = { viewport: { width: 390, height: 844 }, isMobile: true, hasTouch: true };
const page = await browser.newPage(phone);
await putPhotos(page);
await measure("open", async () => {
  await page.goto(`${origin}/_ring/#/files/photos/`);
  await page.waitForSelector("#files-summary:has-text('10,000 files')");
});
for (const pixels of [20, 100, 1000]) {
  await measure(`${pixels} px a frame`, async () => {
    const times: number[] = await page.evaluate(`(${scroll})(${pixels})`);
    return `frames: median ${times[60]?.toFixed(0)} ms, longest ${times.at(-1)?.toFixed(0)} ms`;
  });
}

async function putPhotos(page: Page): Promise<void> {
  const usual = await takePhoto(page, 1, 700);
  const withPreview = await takePhoto(page, 2, 4000);
  // Leaves out the segment of Exif.
  const large = Buffer.concat([usual.subarray(0, 2), withPreview.subarray(4 + withPreview.readUInt16BE(4))]);
  const send = async (name: string, init: RequestInit) => {
    const answer = await fetch(`${origin}/${name}`, init);
    if (!answer.ok) throw new Error(await answer.text());
    await answer.body?.cancel();
  };
  await send("usual.jpg", { method: "PUT", body: new Uint8Array(usual) });
  await send("large.jpg", { method: "PUT", body: new Uint8Array(large) });
  await send("photos/", { method: "MKCOL" });
  let next = 0;
  await Promise.all(Array.from({ length: 8 }, async () => {
    while (next < photos) {
      const source = next % 50 === 49 ? "large.jpg" : "usual.jpg";
      await send(source, { method: "COPY", headers: { "Destination": `/photos/IMG_${next++}.jpg` } });
    }
  }));
}

/** Prints the CPU time of the longest task of the page during `act`, and of all. */
async function measure(what: string, act: () => Promise<string | void>): Promise<void> {
  await browser.startTracing(page, { categories: ["toplevel"] });
  const note = await act() ?? "";
  const events: TraceEvent[] = JSON.parse(`${await browser.stopTracing()}`).traceEvents;
  const threads = events.filter(({ args }) => args?.name === "CrRendererMain");
  const tasks = events.filter(({ name, pid, tid }) =>
    name.endsWith("::RunTask") && threads.some((main) => main.pid === pid && main.tid === tid)
  ).map(({ tdur = 0 }) => tdur / 1000).sort((a, b) => b - a);
  const sum = tasks.reduce((sum, ms) => sum + ms, 0);
  console.log(`${what}: longest task ${tasks[0]?.toFixed(0)} ms, all ${sum.toFixed(0)} ms; ${note}`);
}
