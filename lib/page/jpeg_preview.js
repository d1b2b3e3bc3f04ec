/**
 * Finds the small picture that cameras and phones store in a JPEG file. It is near the beginning of the file, so a list
 * of photos can be shown after reading a small part of each. The date of the photo is there, too.
 *
 * A JPEG file is a row of segments: `ff`, a type, and the length. The segment of Exif (type `e1`) is a TIFF file: a list
 * of fields about the photo, followed by a list about the preview.
 */

/** Types of segments. */
const exifType = 0xe1;
const scanType = 0xda;

/** Types from `c0` to `cf` whose segments do not have the size of the picture. */
const otherTypes = [0xc4, 0xc8, 0xcc];

/** The numbers of TIFF fields. */
const orientationField = 0x0112;
const detailsField = 0x8769;
const dateField = 0x9003;
const zoneField = 0x9011;
const previewOffsetField = 0x0201;
const previewLengthField = 0x0202;

/** The most fields of a list that are read. A damaged file may announce more. */
const fieldsMax = 200;

/**
 * @typedef {object} JpegPreview
 * @property {Uint8Array<ArrayBuffer>} jpeg the preview
 * @property {number} orientation how to turn it, from 1 to 8 as in Exif; 1 is upright
 * @property {number} [ratio] the width of the photo divided by its height: some cameras fill the preview with black bars
 */

/**
 * The preview in a photo; `undefined` if there is none.
 *
 * @param {Uint8Array<ArrayBuffer>} head the beginning of the file
 * @returns {JpegPreview | undefined}
 */
export function findPreview(head) {
  const view = viewOf(head);
  /** @type {JpegPreview | undefined} */
  let preview;
  for (const { type, start, end } of segmentsOf(view)) {
    if (type === exifType) preview ??= readPreview(head.subarray(start, end));
    const isFrame = type >= 0xc0 && type <= 0xcf && !otherTypes.includes(type);
    if (!isFrame || preview === undefined || start + 5 > end) continue;
    const [height, width] = [view.getUint16(start + 1), view.getUint16(start + 3)];
    return height === 0 ? preview : { ...preview, ratio: width / height };
  }
  return preview;
}

/**
 * When a photo was taken, in milliseconds since 1970; `undefined` if the file does not say. A time without a zone is in
 * the zone of this device.
 *
 * @param {Uint8Array<ArrayBuffer>} head the beginning of the file
 */
export function findDate(head) {
  for (const { type, start, end } of segmentsOf(viewOf(head))) {
    const exif = type === exifType ? readExif(head.subarray(start, end)) : undefined;
    if (exif === undefined) continue;
    const { tiff, isLittle, photo } = exif;
    const at = photo.fields.get(detailsField) ?? 0;
    const { fields } = readFields(viewOf(tiff), { at, isLittle });
    const [date = "", zone = ""] = [dateField, zoneField].map((field) => {
      const start = fields.get(field) ?? tiff.length;
      return new TextDecoder().decode(tiff.subarray(start, start + 19));
    });
    const [, year, month, day, time] = /^(\d{4}):(\d\d):(\d\d) ([\d:]{8})$/.exec(date) ?? [];
    const [offset = ""] = /^[+-]\d\d:\d\d/.exec(zone) ?? [];
    const taken = year === undefined ? NaN : Date.parse(`${year}-${month}-${day}T${time}${offset}`);
    return taken > 0 ? taken : undefined;
  }
  return undefined;
}

/** @param {Uint8Array} bytes */
function viewOf({ buffer, byteOffset, byteLength }) {
  return new DataView(buffer, byteOffset, byteLength);
}

/**
 * The complete segments before the picture itself.
 *
 * @param {DataView} view
 * @returns {Generator<{ type: number, start: number, end: number }>}
 */
function* segmentsOf(view) {
  let at = 2;
  while (at + 4 <= view.byteLength && view.getUint8(at) === 0xff) {
    const type = view.getUint8(at + 1);
    const end = at + 2 + view.getUint16(at + 2);
    if (type === scanType || end > view.byteLength) return;
    yield { type, start: at + 4, end };
    at = end;
  }
}

/**
 * The TIFF file in a segment, and its fields about the photo; `undefined` if the segment is not of Exif.
 *
 * @param {Uint8Array<ArrayBuffer>} segment
 */
function readExif(segment) {
  const name = "Exif\0\0";
  if (!name.split("").every((letter, index) => segment[index] === letter.charCodeAt(0))) {
    return undefined;
  }
  const tiff = segment.subarray(name.length);
  const view = viewOf(tiff);
  if (view.byteLength < 8) return undefined;
  // `II` for Intel's byte order, `MM` for Motorola's.
  const isLittle = view.getUint8(0) === 0x49;
  return { tiff, isLittle, photo: readFields(view, { at: view.getUint32(4, isLittle), isLittle }) };
}

/**
 * @param {Uint8Array<ArrayBuffer>} segment
 * @returns {JpegPreview | undefined}
 */
function readPreview(segment) {
  const exif = readExif(segment);
  if (exif === undefined) return undefined;
  const { tiff, isLittle, photo } = exif;
  const { fields } = readFields(viewOf(tiff), { at: photo.next, isLittle });
  const start = fields.get(previewOffsetField) ?? 0;
  const length = fields.get(previewLengthField) ?? 0;
  const jpeg = tiff.subarray(start, start + length);
  if (start === 0 || length === 0 || jpeg.length < length) return undefined;
  return { jpeg, orientation: photo.fields.get(orientationField) ?? 1 };
}

/**
 * Reads a list of fields: their number, 12 bytes for each, and the position of the next list.
 *
 * @param {DataView} view
 * @param {{ at: number, isLittle: boolean }} place
 * @returns {{ fields: Map<number, number>, next: number }}
 */
function readFields(view, { at, isLittle }) {
  /** @type {Map<number, number>} */
  const fields = new Map();
  if (at === 0 || at + 2 > view.byteLength) return { fields, next: 0 };
  const count = view.getUint16(at, isLittle);
  const end = at + 2 + 12 * count;
  if (count > fieldsMax || end + 4 > view.byteLength) return { fields, next: 0 };
  for (let field = at + 2; field < end; field += 12) {
    const isShort = view.getUint16(field + 2, isLittle) === 3;
    const value = isShort
      ? view.getUint16(field + 8, isLittle)
      : view.getUint32(field + 8, isLittle);
    fields.set(view.getUint16(field, isLittle), value);
  }
  return { fields, next: view.getUint32(end, isLittle) };
}
