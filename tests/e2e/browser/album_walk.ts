/**
 * Walks through an album as a relative with a phone, over a line that breaks every 20 s: looks at all tiles and all
 * photos, and downloads the album. Prints the bytes on the line, and the CPU time and the memory of the server (Linux
 * only).
 *
 *     deno run -A tests/e2e/browser/album_walk.ts ./ring [PHOTOS] [FOLDER FOR SCREENSHOTS]
 */
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { resolve } from "node:path";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { eventually } from "../../support/eventually.ts";
import { Machine, ServerProcess } from "../ring_process.ts";
import { pageOrigin } from "../web_front.ts";
import { launchBrowser } from "./browser.ts";
import { takePhoto } from "./camera.ts";
import { WatchedPage } from "./watched_page.ts";

const [program = "./ring", count = "300", screenshots] = Deno.args;
const photos = Number(count);
const filmBytes = Math.round(500e6 * photos / 300);
const breakMs = 20_000;
const patient = { timeout: 600_000 };

await using machine = await Machine.create();
const secret = Secret.generate();
await Deno.writeTextFile(machine.path("secret"), secret, { mode: 0o600 });
const child = new Deno.Command(resolve(program), {
  args: [...["server", "--ip", machine.ip, "--port", "0", "--http-port", "0"], ...[
    "--data",
    machine.path("data"),
    "--secret-file",
    machine.path("secret"),
  ]],
  env: { HOME: machine.path() },
  stdin: "null",
  stdout: "piped",
  stderr: "piped",
}).spawn();
const server = new ServerProcess(child, machine);
await using cleanup = new AsyncDisposableStack();
cleanup.defer(async () => void await server.stop("SIGTERM"));
await server.waitForLine(/^ring /, { withinMs: patient.timeout });
const origin = new URL(pageOrigin(server));
const browser = cleanup.use(await launchBrowser());
const line = cleanup.use(await openLine());
await fillAlbum();

const { link } = await (await asOwner("_ring/share?folder=Summer%20in%20Italy/&kind=read&private")).json();
const phone = { viewport: { width: 390, height: 844 }, isMobile: true, hasTouch: true };
const relative = cleanup.use(await WatchedPage.open(browser, "about:blank", phone));
const { page } = relative;
await measure("at rest", () => {});
await measure("all tiles", seeTiles);
await measure("all tiles again", seeTiles);
await measure("all photos on the screen", async () => {
  await page.click("#files-body a >> nth=0");
  for (let left = photos; left > 0; left--) {
    const isShown = "document.querySelector('#viewer-stage img')?.naturalWidth > 1000";
    await eventually(() => page.evaluate(isShown), { withinMs: patient.timeout });
    if (left === 1) await inspect("photo");
    await page.keyboard.press("ArrowRight");
  }
  await page.waitForSelector("#viewer-stage p:has-text('cannot play')", patient);
  await page.goBack();
});
await measure("the download", async () => {
  const downloading = page.waitForEvent("download", patient);
  await page.click("#download-all");
  const args = ["-tq", await (await downloading).path()];
  assertEquals((await new Deno.Command("unzip", { args }).output()).code, 0);
});
await inspect("tiles");
await measure("at rest again", () => new Promise((resolve) => setTimeout(resolve, 30_000)));

async function asOwner(path: string, init: RequestInit = { method: "POST" }): Promise<Response> {
  const headers = { "Authorization": `Bearer ${secret}` };
  const answer = await fetch(new URL(path, origin), { ...init, headers });
  if (!answer.ok) throw new Error(await answer.text());
  return answer;
}

/** Puts photos of 12 megapixels, which all differ, and a video that no browser can play. */
async function fillAlbum(): Promise<void> {
  const camera = await browser.newPage();
  const motifs: Buffer[] = [];
  for (const number of [1, 2, 3, 4]) motifs.push(await takePhoto(camera, number, 4032));
  await camera.close();
  const put = async (name: string, body: Buffer) => {
    const init = { method: "PUT", body: new Uint8Array(body) };
    await (await asOwner(`Summer in Italy/${name}`, init)).body?.cancel();
  };
  for (let number = 0; number < photos; number++) {
    const motif = motifs[number % motifs.length] ?? Buffer.alloc(0);
    await put(`IMG_${1000 + number}.jpg`, Buffer.concat([motif, Buffer.from(`${number}`)]));
  }
  await put("MOV_1.mp4", Buffer.alloc(filmBytes, "film"));
}

/** Opens the link, and scrolls through the album. Waits for the tiles on each screen. */
async function seeTiles(): Promise<void> {
  await page.goto(new URL(link, line.origin).href);
  await page.waitForSelector("#files-table.tiles img", { state: "attached", ...patient });
  const areShown = `[...document.querySelectorAll("tr[data-name$='.jpg'] img")]
    .every((tile) => tile.naturalWidth > 0)`;
  const scroll = "(before => (scrollBy(0, 800), scrollY > before))(scrollY)";
  do await eventually(() => page.evaluate(areShown), { withinMs: patient.timeout }); while (
    await page.evaluate(scroll)
  );
  await page.evaluate("scrollTo(0, 0)");
  await page.waitForSelector("tr[data-index='0']", patient);
}

/** Runs axe-core on the screen of a phone and on that of a desk, and makes screenshots. */
async function inspect(name: string): Promise<void> {
  for (const viewport of [{ width: 1440, height: 900 }, phone.viewport]) {
    await page.setViewportSize(viewport);
    await relative.assertAccessible();
    if (screenshots) {
      await page.screenshot({ path: `${screenshots}/${name}-${viewport.width}.png` });
    }
  }
}

async function measure(what: string, act: () => void | Promise<void>): Promise<void> {
  const read = (file: string) => Deno.readTextFileSync(`/proc/${server.pid}/${file}`);
  const cpuSeconds = () => read("stat").split(" ").slice(13, 15).reduce((sum, ticks) => sum + Number(ticks) / 100, 0);
  const before = { ...line.counts, cpu: cpuSeconds() };
  await act();
  const [now, most] = ["VmRSS", "VmHWM"].map((field) =>
    Math.round(Number(new RegExp(`${field}:\\s*(\\d+)`).exec(read("status"))?.[1]) * 1024 / 1e6)
  );
  console.log(
    `${what}: ${((line.counts.bytes - before.bytes) / 1e6).toFixed(2)} MB, ` +
      `${line.counts.breaks - before.breaks} breaks; server: ` +
      `${(cpuSeconds() - before.cpu).toFixed(1)} s of CPU time, ${now} MB, at most ${most} MB`,
  );
}

/** A line to the server that counts the bytes to the phone. */
async function openLine() {
  const [counts, sockets] = [{ bytes: 0, breaks: 0 }, new Set<Socket>()];
  const relay = createServer((near) => {
    const far = connect(Number(origin.port), origin.hostname);
    far.on("data", ({ length }) => counts.bytes += length);
    for (const [from, to] of [[near, far], [far, near]] as const) {
      sockets.add(from);
      from.on("error", () => to.destroy()).on("close", () => sockets.delete(from)).pipe(to);
    }
  }).listen(0, origin.hostname);
  await once(relay, "listening");
  const cut = () => sockets.forEach((socket) => socket.destroy());
  const timer = setInterval(() => (counts.breaks++, cut()), breakMs);
  return {
    counts,
    origin: `http://${origin.hostname}:${(relay.address() as AddressInfo).port}/`,
    [Symbol.dispose]() {
      clearInterval(timer);
      cut();
      relay.close();
    },
  };
}
