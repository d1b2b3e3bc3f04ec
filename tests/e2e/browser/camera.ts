/** Makes photos like those of a camera: JPEG files with a preview and a date. The browser draws them. */
import { Buffer } from "node:buffer";
import type { Page } from "playwright-core";
import { exifSegment } from "../../features/photos/page/exif.ts";

/** When all photos were taken. */
export const takenAt = new Date("2024-07-14T15:30:00+02:00");

/** Draws hills under a sky, with the grain of a sensor; returns a JPEG file in base64. */
const draw = `(number, width) => {
  const canvas = Object.assign(document.createElement("canvas"), { width, height: width * 0.75 });
  const pen = canvas.getContext("2d");
  const sky = pen.createLinearGradient(0, 0, 0, canvas.height);
  sky.addColorStop(0, "hsl(" + (190 + number * 37 % 90) + " 60% 55%)");
  sky.addColorStop(0.7, "hsl(" + number * 23 % 60 + " 80% 80%)");
  pen.fillStyle = sky;
  pen.fillRect(0, 0, width, width);
  for (let hill = 0; hill < 4; hill++) {
    pen.fillStyle = "hsl(" + (70 + number * 53 % 130) + " 35% " + (55 - 11 * hill) + "%)";
    pen.beginPath();
    pen.arc(width * ((number * 0.37 + hill * 0.43) % 1), width * (0.95 + 0.07 * hill), width * 0.6, 0, 7);
    pen.fill();
  }
  const picture = pen.getImageData(0, 0, width, canvas.height);
  for (let at = 0; width > 320 && at < picture.data.length; at++) {
    if (at % 4 < 3) picture.data[at] += (Math.imul(at >> 2, at >> 2) >>> 9) % 25 - 12;
  }
  pen.putImageData(picture, 0, 0);
  return canvas.toDataURL("image/jpeg", 0.9).split(",")[1];
}`;

/** A photo that is so many pixels wide. Each `number` has other colours. */
export async function takePhoto(page: Page, number: number, width = 1200): Promise<Buffer> {
  const jpegOf = async (width: number) =>
    Buffer.from(`${await page.evaluate(`(${draw})(${number}, ${width})`)}`, "base64");
  const [whole, preview] = [await jpegOf(width), await jpegOf(160)];
  const exif = exifSegment({ preview, date: "2024:07:14 15:30:00", zone: "+02:00" });
  return Buffer.concat([whole.subarray(0, 2), Uint8Array.from(exif), whole.subarray(2)]);
}
