/**
 * Exif: the facts that a camera stores in a photo.
 *
 * They have the form of a TIFF file: a header, and lists of fields. A field has 12 bytes: its number, its type, the
 * count of its values, and the values or, if they need more than 4 bytes, their position. The first list is about the
 * picture, and points to a list with details and to one with the GPS position.
 *
 * Source: CIPA DC-008, "Exchangeable image file format for digital still cameras".
 */

/** The start of Exif in a JPEG file, and in some others. */
export const exifName = "Exif\0\0";

/** The numbers of fields. */
const detailsField = 0x8769;
const dateField = 0x9003;
const zoneField = 0x9011;
/** When the picture was stored. Scanners and some editors write only this date. */
const storedField = 0x9004;

/** The fields that say nothing about a GPS position. */
const harmlessFields: ReadonlySet<number> = new Set([
  // Camera, lens, orientation, resolution and colours.
  ...[0x010f, 0x0110, 0xa434, 0x0112, 0x011a, 0x011b, 0x0128, 0x0213, 0xa001, 0xa002, 0xa003],
  // Exposure time, aperture, sensitivity, flash and focal length.
  ...[0x829a, 0x829d, 0x8827, 0x9209, 0x920a],
  // The version of Exif, and dates.
  ...[0x9000, 0x0132, dateField, storedField, zoneField, detailsField],
]);

/** The bytes of one value, by the number of its type. */
const typeBytes = [0, 1, 1, 2, 4, 8, 1, 1, 2, 4, 8];

const headerBytes = 8;
const fieldBytes = 12;

/** The longest value that is read, in bytes. A damaged field may cover the rest of the file. */
const valueBytesMax = 128;

interface Field {
  readonly number: number;
  /** The position of the field, and that of its value. */
  readonly at: number;
  readonly valueAt: number;
  readonly value: Uint8Array;
}

interface FieldList {
  readonly at: number;
  readonly fields: readonly Field[];
}

/**
 * When a photo was taken, as in ISO 8601: `2024-07-14T15:30:00+02:00`. Many cameras name no zone. `undefined` if the
 * photo has no valid date.
 */
export function dateIn(tiff: Uint8Array): string | undefined {
  const [, details] = listsIn(tiff);
  const [date = "", stored = "", zone = ""] = [dateField, storedField, zoneField].map((wanted) =>
    new TextDecoder().decode(details?.fields.find(({ number }) => number === wanted)?.value)
  );
  const [offset = ""] = /^[+-]\d\d:\d\d/.exec(zone) ?? [];
  return [date, stored].map((text) => {
    const [, year, month, day, time] = /^(\d{4}):(\d\d):(\d\d) ([\d:]{8})/.exec(text) ?? [];
    return `${year}-${month}-${day}T${time}${offset}`;
  }).find(isRealDate);
}

/** Whether a text is a valid date. A clock that was never set shows the first moment of 1970. */
export function isRealDate(text: string): boolean {
  return /^[12]\d{3}-/.test(text) && !Number.isNaN(Date.parse(text)) && !text.startsWith("1970-01-01T00:00:00");
}

/**
 * A copy of the same length that has only harmless fields, and zeros elsewhere. Deleting the list with the GPS position
 * would not be enough: makers repeat the GPS position in fields of their own, and editors leave unused lists behind.
 */
export function withoutGps(tiff: Uint8Array): Uint8Array {
  const copy = new Uint8Array(tiff.length);
  for (const { at, fields } of listsIn(tiff)) {
    const kept = fields.filter(({ number }) => harmlessFields.has(number));
    copy.set(tiff.subarray(0, headerBytes));
    viewOf(copy).setUint16(at, kept.length, isLittleEndian(tiff));
    for (const [index, field] of kept.entries()) {
      copy.set(tiff.subarray(field.at, field.at + fieldBytes), at + 2 + fieldBytes * index);
      if (field.value.length > 4) copy.set(field.value, field.valueAt);
    }
  }
  return copy;
}

/** The list about the picture, and the one with details, as far as they can be read. */
function listsIn(tiff: Uint8Array): FieldList[] {
  if (tiff.length < headerBytes) return [];
  const [view, isLittle] = [viewOf(tiff), isLittleEndian(tiff)];
  if (view.getUint16(2, isLittle) !== 42) return [];
  const first = readList(tiff, view.getUint32(4, isLittle));
  const pointer = first?.fields.find(({ number }) => number === detailsField);
  const details = pointer && readList(tiff, view.getUint32(pointer.at + 8, isLittle));
  return [first, details].filter((list) => list !== undefined);
}

/** Reads a list, without the fields whose values are too long or outside the file. */
function readList(tiff: Uint8Array, start: number): FieldList | undefined {
  if (start < headerBytes || start + 2 > tiff.length) return undefined;
  const [view, isLittle] = [viewOf(tiff), isLittleEndian(tiff)];
  const end = start + 2 + fieldBytes * view.getUint16(start, isLittle);
  if (end > tiff.length) return undefined;
  const fields: Field[] = [];
  for (let at = start + 2; at < end; at += fieldBytes) {
    const type = view.getUint16(at + 2, isLittle);
    const length = (typeBytes[type] ?? 4) * view.getUint32(at + 4, isLittle);
    const valueAt = length > 4 ? view.getUint32(at + 8, isLittle) : at + 8;
    if (length > valueBytesMax || valueAt + length > tiff.length) continue;
    const value = tiff.subarray(valueAt, valueAt + length);
    fields.push({ number: view.getUint16(at, isLittle), at, valueAt, value });
  }
  return { at: start, fields };
}

/** A TIFF file begins with `II` for Intel's byte order, and with `MM` for Motorola's. */
function isLittleEndian(tiff: Uint8Array): boolean {
  return tiff[0] === 0x49;
}

/** Reads numbers in some bytes. */
export function viewOf({ buffer, byteOffset, byteLength }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, byteLength);
}
