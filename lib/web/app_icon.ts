/**
 * The icon of the page on a phone's home screen. Phones need it as a PNG file; it has the shapes of the page's logo.
 */
import { Buffer } from "node:buffer";
import { crc32, deflateSync } from "node:zlib";

type Colour = readonly [red: number, green: number, blue: number];

const paper: Colour = [0xfa, 0xf9, 0xf6];

/**
 * Circles, the lowest first, in a square from -1 to 1. They stay in its middle, as phones cut off the corners.
 */
const circles: readonly (readonly [x: number, y: number, radius: number, colour: Colour])[] = [
  [0, 0.04, 0.495, [0xb4, 0xb9, 0xbc]],
  [0, 0.04, 0.405, paper],
  [0, -0.41, 0.2, [0xd9, 0x48, 0x0f]],
  [0.39, 0.265, 0.165, [0x1c, 0x21, 0x26]],
  [-0.39, 0.265, 0.165, [0x1c, 0x21, 0x26]],
];

/** Draws the icon, with a width and height of `size` pixels. */
export function drawAppIcon(size: number): Uint8Array {
  // Each row begins with the number of its filter: 0 is none.
  const rowBytes = 1 + 3 * size;
  const rows = new Uint8Array(size * rowBytes);
  const half = size / 2;
  for (let y = 0; y < size; y++) {
    for (let x = 0; x < size; x++) {
      let [red, green, blue] = paper;
      for (const [left, top, radius, colour] of circles) {
        const distance = Math.sqrt((x - half * (1 + left)) ** 2 + (y - half * (1 + top)) ** 2);
        const covered = Math.max(0, Math.min(1, half * radius - distance));
        red += (colour[0] - red) * covered;
        green += (colour[1] - green) * covered;
        blue += (colour[2] - blue) * covered;
      }
      rows.set([red, green, blue], y * rowBytes + 1 + 3 * x);
    }
  }
  // 8 bits for each of red, green and blue.
  const header = Buffer.concat([uint32(size), uint32(size), Uint8Array.of(8, 2, 0, 0, 0)]);
  return Buffer.concat([Buffer.from("\x89PNG\r\n\x1a\n", "latin1"), ...[
    chunk("IHDR", header),
    chunk("IDAT", deflateSync(rows)),
    chunk("IEND", new Uint8Array()),
  ]]);
}

/** A part of a PNG file: its length, type, data and checksum. */
function chunk(type: string, data: Uint8Array): Uint8Array {
  const content = Buffer.concat([Buffer.from(type), data]);
  return Buffer.concat([uint32(data.length), content, uint32(crc32(content))]);
}

function uint32(number: number): Uint8Array {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(number);
  return bytes;
}
