/** Paints the photos for the picture in the README: mountains at a lake. The browser draws them. */
import { Buffer } from "node:buffer";
import type { Page } from "playwright-core";
import { exifSegment } from "../../features/photos/page/exif.ts";

/** The colours of the sky, the horizon, and the nearest mountains. */
const moods = [
  ["#3d7fc4", "#d9ecf5", "#1c4a3a"],
  ["#453a80", "#ffb070", "#2a1c3d"],
  ["#7aa6c9", "#fbe9c8", "#8a3d17"],
  ["#0d1b3d", "#4f9aa8", "#07121f"],
  ["#8fb4dc", "#ffffff", "#41628c"],
  ["#e0705a", "#ffe3a3", "#5a2733"],
  ["#2aa3b8", "#f1f7d9", "#3d6b21"],
  ["#8c7ac0", "#ffdbe0", "#35406e"],
];

/** Returns a JPEG file in base64. */
const paint = `(seed, [sky, horizon, land]) => {
  const [size, shore] = [640, 400 + seed * 37 % 90];
  const random = () => Math.abs(Math.sin(++seed * 12.9898) * 43758.5453) % 1;
  const canvas = Object.assign(document.createElement("canvas"), { width: size, height: size });
  const pen = canvas.getContext("2d");
  const fade = (top, ...colours) => {
    pen.fillStyle = pen.createLinearGradient(0, top, 0, shore);
    colours.forEach((colour, index) => pen.fillStyle.addColorStop(index / (colours.length - 1), colour));
  };
  const haze = (share) => "color-mix(in srgb, " + land + " " + share + "%, " + horizon + ")";
  fade(0, sky, horizon, horizon);
  pen.fillRect(0, 0, size, size);
  Object.assign(pen, { fillStyle: "#fffbe9", shadowColor: "#fff", shadowBlur: 70 });
  pen.arc(90 + 460 * random(), 90 + 70 * random(), 18 + 22 * random(), 0, 7);
  pen.fill();
  pen.shadowBlur = 0;
  for (let range = 0; range < 4; range++) {
    let ridge = [0, 0, 0].map(() => shore - (4 - range) * (25 + 45 * random()));
    for (let rough = 150 - 30 * range; ridge.length < 200; rough *= 0.52) {
      ridge = ridge.flatMap((y, at) => at === 0 ? y : [(y + ridge[at - 1]) / 2 + rough * (random() - 0.5), y]);
    }
    fade(shore - 70 * (4 - range), haze(34 + 22 * range), haze(8 + 27 * range));
    const line = ridge.map((y, at) => at * size / (ridge.length - 1) + " " + y).join("L");
    pen.fill(new Path2D("M0 " + size + "L" + line + "V" + size));
  }
  const above = pen.getImageData(0, 0, size, shore);
  for (let y = 0; shore + y < size; y++) pen.putImageData(above, 8 * random() - 4, 2 * y + 1, 0, shore - y - 1, size, 1);
  pen.fillStyle = sky + "55";
  pen.fillRect(0, shore, size, size);
  return canvas.toDataURL("image/jpeg", 0.9).split(",")[1];
}`;

/** Each `number` gives another landscape. `date` is as cameras write it. */
export async function paintLandscape(page: Page, { number, date }: { number: number; date: string }): Promise<Buffer> {
  const mood = JSON.stringify(moods[number % moods.length]);
  const whole = Buffer.from(`${await page.evaluate(`(${paint})(${1000 * number}, ${mood})`)}`, "base64");
  const exif = exifSegment({ preview: new Uint8Array(), date });
  return Buffer.concat([whole.subarray(0, 2), Uint8Array.from(exif), whole.subarray(2)]);
}
