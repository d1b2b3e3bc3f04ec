/**
 * The colour profile of sRGB, to which thumbnails are converted.
 *
 * Sources: ICC.1:2010 for the form; IEC 61966-2-1 for the numbers, adapted to the white point D50.
 */
import { Buffer } from "node:buffer";

const headerBytes = 128;
const white = [0.9642, 1, 0.8249];

/** Returns the profile: a header, a table of tags, and their contents. */
export function srgbProfile(): Uint8Array {
  const colour = (values: readonly number[]) => Buffer.concat([Buffer.from("XYZ \0\0\0\0"), fixed(values)]);
  const parameters = [2.4, 1 / 1.055, 0.055 / 1.055, 1 / 12.92, 0.04045];
  const curve = Buffer.concat([Buffer.from("para\0\0\0\0\0\x03\0\0"), fixed(parameters)]);
  const tags = Object.entries({
    wtpt: colour(white),
    rXYZ: colour([0.43607, 0.22249, 0.01392]),
    gXYZ: colour([0.38515, 0.71687, 0.09708]),
    bXYZ: colour([0.14307, 0.06061, 0.7141]),
    rTRC: curve,
    gTRC: curve,
    bTRC: curve,
  });
  let end = headerBytes + 4 + 12 * tags.length;
  const table = tags.map(([name, { length }]) => {
    end += length;
    return Buffer.concat([Buffer.from(name), integers([end - length, length])]);
  });
  const header = Buffer.alloc(headerBytes);
  header.set(integers([end, 0, 0x0430_0000]));
  header.write("mntrRGB XYZ ", 12);
  header.write("acsp", 36);
  header.set(fixed(white), 68);
  return Buffer.concat([header, integers([tags.length]), ...table, ...tags.map(([, content]) => content)]);
}

/** Numbers with 16 bits after the point. */
function fixed(values: readonly number[]): Buffer {
  return integers(values.map((value) => Math.round(value * 65_536)));
}

function integers(values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(4 * values.length);
  values.forEach((value, index) => bytes.writeInt32BE(value, 4 * index));
  return bytes;
}
