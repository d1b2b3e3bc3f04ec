/** Makes the segment of Exif that cameras store in a photo, with a preview and a date. */

/** The facts in the segment. */
export interface Exif {
  readonly preview: Uint8Array;
  /** As cameras write it: `2024:07:14 15:30:00`. */
  readonly date?: string;
  /** The number of the field with the date. */
  readonly dateField?: number;
  /** For example `+02:00`. */
  readonly zone?: string;
  readonly orientation?: number;
  readonly isLittle?: boolean;
}

/** The number of a TIFF field, and its value as a number of 2 or 4 bytes; with more bytes, the position of its text. */
type Field = readonly [number: number, value: number, bytes: number];

const encoder = new TextEncoder();

/** A segment of a JPEG file. */
export function segment(type: number, content: Uint8Array): number[] {
  const length = content.length + 2;
  return [0xff, type, length >> 8, length & 0xff, ...content];
}

/** The segment of Exif: a TIFF file with three lists of fields, followed by two texts and the preview. */
export function exifSegment(
  { preview, date = "", dateField = 0x9003, zone = "", orientation = 1, isLittle = true }: Exif,
): number[] {
  const at = { photo: 8, details: 40, small: 72, date: 104, zone: 124, preview: 132 };
  const lists: readonly (readonly [at: number, fields: readonly Field[], next: number])[] = [
    [at.photo, [[0x0112, orientation, 2], [0x8769, at.details, 4]], at.small],
    [at.details, [[dateField, at.date, 20], [0x9011, at.zone, 7]], 0],
    [at.small, [[0x0201, at.preview, 4], [0x0202, preview.length, 4]], 0],
  ];
  const tiff = new Uint8Array(at.preview + preview.length);
  const view = new DataView(tiff.buffer);
  view.setUint16(0, isLittle ? 0x4949 : 0x4d4d);
  view.setUint16(2, 42, isLittle);
  view.setUint32(4, at.photo, isLittle);
  for (const [start, fields, next] of lists) {
    view.setUint16(start, fields.length, isLittle);
    for (const [index, [number, value, bytes]] of fields.entries()) {
      const field = start + 2 + 12 * index;
      view.setUint16(field, number, isLittle);
      view.setUint16(field + 2, bytes === 2 ? 3 : bytes === 4 ? 4 : 2, isLittle);
      view.setUint32(field + 4, bytes > 4 ? bytes : 1, isLittle);
      if (bytes === 2) view.setUint16(field + 8, value, isLittle);
      else view.setUint32(field + 8, value, isLittle);
    }
    view.setUint32(start + 2 + 12 * fields.length, next, isLittle);
  }
  tiff.set(encoder.encode(date), at.date);
  tiff.set(encoder.encode(zone), at.zone);
  tiff.set(preview, at.preview);
  return segment(0xe1, new Uint8Array([...encoder.encode("Exif\0\0"), ...tiff]));
}
