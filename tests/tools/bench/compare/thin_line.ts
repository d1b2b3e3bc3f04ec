/** Compares when Chromium gets the parts of a page over a thin line. A child process plays it in a network of its own. */
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { fileURLToPath } from "node:url";
import { launchBrowser } from "../../../e2e/browser/browser.ts";
import { ringProgram } from "../../../e2e/ring_bundle.ts";
import { Machine } from "../../../e2e/ring_process.ts";
import { runCommand } from "../../chaos/command.ts";
import { type Comparison, inTurn, type Row } from "../comparison.ts";
import { startSites } from "./http2_sites.ts";

const photoCount = 60;

const rows: readonly Row[] = ["a deferred script", "the tenth photo", "all photos"]
  .map((part) => ({ work: `${part} at 2 Mbit/s`, peer: "Caddy", unit: "s" }));

/** The seconds of each row. */
type Figures = Readonly<Record<"ours" | "theirs", readonly number[]>>;

export const thinLine: Comparison = {
  rows,
  programs: ["caddy", "chromium", "openssl", "tc", "unshare"],
  fairness: `Chromium loads a page with ${photoCount} photos of 150 kB, and a script after them, over HTTP/2. ` +
    "The line has a queue of 0.2 s, and no other delay.",
  async measure(round) {
    // The build may need the internet, which the child cannot reach.
    ringProgram();
    const args = ["--map-root-user", "--net", Deno.execPath(), "run", "-A", fileURLToPath(import.meta.url), `${round}`];
    const { success, stdout } = await new Deno.Command("unshare", { args, stderr: "inherit" }).output();
    if (!success) throw new Error("Cannot load the page");
    const { ours, theirs }: Figures = JSON.parse(new TextDecoder().decode(stdout));
    return new Map(rows.map((row, index) => [row, { ours: ours[index] ?? NaN, theirs: theirs[index] ?? NaN }]));
  },
};

async function play(round: number): Promise<Figures> {
  assertEquals(Deno.networkInterfaces(), [], "This limits the loopback device, so it needs a new network");
  await runCommand("ip link set lo up mtu 1500".split(" "));
  await using machine = await Machine.create();
  const photos = Array.from({ length: photoCount }, (_, n) => `<img src="photo.bmp?${n}" width=600 height=400>`);
  await using sites = await startSites(machine, {
    "index.html": Buffer.from(`<!doctype html>${photos.join("")}<script defer src="app.js"></script>`),
    "app.js": Buffer.from(`// ${randomBytes(20_000).toString("base64")}`),
    "photo.bmp": noisePicture(),
  });
  await limitLine(machine.ip);
  return await inTurn(round, () => load(sites.ours.url), () => load(sites.theirs.url));
}

/** Limits only the packets from one address: the pipe within a server uses the loopback device, too. */
async function limitLine(ip: string): Promise<void> {
  const commands = [
    "tc qdisc add dev lo root handle 1: htb",
    "tc class add dev lo parent 1: classid 1:1 htb rate 1gbit quantum 1514",
    "tc qdisc add dev lo parent 1:1 tbf rate 2mbit burst 16k latency 200ms",
    `tc filter add dev lo parent 1: protocol ip u32 match ip src ${ip}/32 flowid 1:1`,
    // The default of Linux. BBR would misjudge a line without a delay.
    "ip route replace local 127.0.0.1 dev lo table local congctl cubic",
  ];
  for (const command of commands) await runCommand(command.split(" "));
}

async function load(url: string): Promise<readonly number[]> {
  await using browser = await launchBrowser({}, undefined, ["--ignore-certificate-errors"]);
  const page = await browser.newPage();
  await page.goto(url, { timeout: 120_000 });
  const endsOf = (type: string) =>
    page.evaluate<number[]>(`performance.getEntriesByType("resource")
      .filter((one) => one.initiatorType === "${type}" && one.responseStatus === 200 && one.nextHopProtocol === "h2")
      .map((one) => one.responseEnd / 1000).sort((a, b) => a - b)`);
  const [scripts, photos] = [await endsOf("script"), await endsOf("img")];
  assertEquals([scripts.length, photos.length], [1, photoCount]);
  return [...scripts, photos[9] ?? NaN, photos.at(-1) ?? NaN];
}

/** A valid bitmap that cannot be compressed. Chromium would cancel the download of an invalid picture. */
function noisePicture(): Buffer {
  const [headBytes, infoBytes, side] = [54, 40, 224];
  const file = randomBytes(headBytes + 3 * side * side).fill(0, 0, headBytes);
  file.write("BM");
  // The last field: one plane, and 24 bits for a pixel.
  const fields = [file.length, 0, headBytes, infoBytes, side, side, 1 | 24 << 16];
  for (const [index, value] of fields.entries()) file.writeUInt32LE(value, 2 + 4 * index);
  return file;
}

if (import.meta.main) console.log(JSON.stringify(await play(Number(Deno.args[0]))));
