/**
 * Small photos and videos with metadata, as cameras and editors write them. They say `SECRET` wherever a place could
 * be.
 */
import { Buffer } from "node:buffer";
import { crc32, deflateSync } from "node:zlib";
import { exifSegment, segment } from "./page/exif.ts";

/** Joins texts, with one byte for each letter, and bytes. */
export function join(...parts: readonly (string | ArrayLike<number>)[]): Buffer {
  return Buffer.concat(
    parts.map((part) => typeof part === "string" ? Buffer.from(part, "latin1") : Uint8Array.from(part)),
  );
}

/** A number with its highest byte first. */
function big(value: number, length = 4): Buffer {
  const bytes = Buffer.alloc(length);
  bytes.writeUIntBE(value, 0, length);
  return bytes;
}

/** The segment of Exif of a photo that was taken at this time, and is turned to the right. */
function exifAt(date: string, isLittle = true): number[] {
  return exifSegment({ preview: join("SECRET"), date, zone: "+02:00", orientation: 6, isLittle });
}

/** The same as a TIFF file. */
const tiff = exifAt("2024:07:14 15:30:00").slice(10);

/** When all samples were taken. */
export const taken = "2024-07-14T15:30:00+02:00";

/** A JPEG file with two scans, and a second picture after its end. No decoder can read its pixels. */
export function jpeg({ date = "2024:07:14 15:30:00", isLittle = true, pixels = 10 } = {}): Buffer {
  const scan = join(segment(0xda, join("\0")), "PIXELS\xff\x00\xff\xd0", "p".repeat(pixels));
  return join(
    "\xff\xd8",
    exifAt(date, isLittle),
    segment(0xe1, join("http://ns.adobe.com/xap/1.0/\0<exif:GPSLatitude>SECRET")),
    segment(0xe2, join("ICC_PROFILE\0COLOURS")),
    segment(0xed, join("Photoshop 3.0\0SECRET")),
    ...[scan, segment(0xfe, join("SECRET")), scan, "\xff\xd9"],
    ...["\xff\xd8", exifAt(date), "\xff\xd9 a motion photo: SECRET"],
  );
}

function chunk(type: string, content: Uint8Array): Buffer {
  const typed = join(type, content);
  return join(big(content.length), typed, big(crc32(typed)));
}

/** A real PNG file. `pixel` returns red, green, blue and opacity. */
export function png(
  [width, height]: readonly [number, number],
  pixel: (x: number, y: number) => readonly number[],
): Buffer {
  const rows = Buffer.alloc(height * (1 + 4 * width));
  for (let y = 0; y < height; y++) {
    for (let x = 0; x < width; x++) rows.set(pixel(x, y), y * (1 + 4 * width) + 1 + 4 * x);
  }
  return pngWith([width, height], rows);
}

/** A PNG file that announces a size, whatever rows it has. */
export function pngWith([width, height]: readonly [number, number], rows: Uint8Array): Buffer {
  return join(
    "\x89PNG\r\n\x1a\n",
    chunk("IHDR", join(big(width), big(height), [8, 6, 0, 0, 0])),
    chunk("tEXt", join("Location\0SECRET")),
    chunk("IDAT", deflateSync(rows, { level: 1 })),
    chunk("eXIf", join(tiff)),
    chunk("IEND", join("")),
  );
}

function riff(type: string, content: Uint8Array): Buffer {
  return join(type, big(content.length).reverse(), content, "\0".repeat(content.length % 2));
}

export const webp = riff(
  "RIFF",
  join(...["WEBP", riff("VP8 ", join("PIXELS.")), riff("EXIF", join(tiff))], riff("XMP ", join("SECRET"))),
);

/** A box of a video or of a HEIC file. */
export function box(type: string, ...content: readonly (string | ArrayLike<number>)[]): Buffer {
  const bytes = join(...content);
  return join(big(8 + bytes.length), type, bytes);
}

/** A track of a kind such as `vide`, whose samples have a description. */
export function track(kind: string, description: Buffer, ...tables: readonly Buffer[]): Buffer {
  const samples = box("minf", box("stbl", box("stsd", big(0), big(1), description), ...tables));
  const media = box("mdia", box("hdlr", big(0), big(0), kind), samples);
  return box("trak", media, box("udta", "SECRET"));
}

/** An MP4 file of 2.5 seconds with a track of pictures, and with more boxes in its `moov`. */
export function film(...more: readonly Buffer[]): Buffer {
  const header = box("mvhd", big(0), big(Date.parse(taken) / 1000 + 2_082_844_800), big(0), big(600), big(1500));
  const places = [box("udta", box("\xa9xyz", "SECRET")), box("meta", "SECRET")];
  return join(
    ...[box("ftyp", "isom"), box("mdat", "PIXELS"), box("uuid", "SECRET")],
    box("moov", header, track("vide", box("avc1")), ...places, ...more),
    "\0\0SECRET",
  );
}

/** A video with a further track, as Android phones and action cameras write it. Its three samples are in two chunks. */
export function filmWithTrack(description: Buffer): Buffer {
  const [head, data] = [box("ftyp", "isom"), box("mdat", "SECRETSECRET.PIXELSSECRET")];
  const tables = [
    box("stsc", ...[0, 2, 1, 2, 1, 2, 1, 1].map((value) => big(value))),
    box("stsz", ...[0, 0, 3, 6, 7, 6].map((value) => big(value))),
    box("stco", ...[0, 2, head.length + 8, head.length + 27].map((value) => big(value))),
  ];
  return join(head, data, film(track("meta", description, ...tables)).subarray(head.length));
}

/** A HEIC file with a picture, Exif and XMP, and with `more` items: the type and the content of each. */
export function heic(...more: readonly (readonly [string, Uint8Array])[]): Buffer {
  const usual = [["hvc1", "PIXELS"], ["Exif", join(big(6), "Exif\0\0", tiff)], ["mime", "SECRET"]] as const;
  const items = [...usual, ...more].map(([type, content], index) => ({ id: index + 1, type, bytes: join(content) }));
  const head = (start: number) =>
    join(
      box("ftyp", "heic"),
      box(
        "meta",
        ...[big(0), box("hdlr", big(0), big(0), "pict")],
        box(
          "iinf",
          ...[big(0), big(items.length, 2)],
          ...items.map(({ id, type }) => box("infe", [2, 0, 0, 0], big(id, 2), [0, 0], type)),
        ),
        box(
          "iloc",
          ...[big(0), [0x44, 0], big(items.length, 2)],
          ...items.map(({ id, bytes: { length } }) =>
            join(big(id, 2), [0, 0, 0, 1], big((start += length) - length), big(length))
          ),
        ),
      ),
    );
  return join(head(head(0).length + 8), box("mdat", ...items.map(({ bytes }) => bytes)));
}

/** A video with one subtitle. */
export function filmWithSubtitle(text: string): Buffer {
  const [head, sample] = [box("ftyp", "isom"), join(big(text.length, 2), text)];
  const tables = [
    box("stsc", ...[0, 1, 1, 1, 1].map((value) => big(value))),
    box("stsz", ...[0, sample.length, 1].map((value) => big(value))),
    box("stco", ...[0, 1, head.length + 8].map((value) => big(value))),
  ];
  return join(head, box("mdat", sample), film(track("sbtl", box("tx3g"), ...tables)).subarray(head.length));
}

/** A video whose only frame comes after its header, in a box of this type. */
export function filmWithFrame(frame: string, type = "mdat"): Buffer {
  const head = (at: number) =>
    join(box("ftyp", "isom"), box("moov", track("vide", box("avc1"), box("stco", big(0), big(1), big(at)))));
  return join(head(head(0).length + 8), box(type, frame));
}

/** The sidecar of a photo editor. */
export const xmp = `<?xpacket begin="" id="W5M0MpCehiHzreSzNTczkc9d"?>
<x:xmpmeta xmlns:x="adobe:ns:meta/">
 <rdf:RDF><rdf:Description exif:GPSLatitude="48,7.404N" photoshop:City="SECRET"/></rdf:RDF>
</x:xmpmeta>
`;

/** The sidecar that Google Takeout stores beside a photo. */
export const takeout = JSON.stringify(
  {
    title: "a.jpg",
    description: "SECRET",
    photoTakenTime: { timestamp: "1720963800" },
    geoData: { latitude: 48.1234 },
  },
  undefined,
  2,
);
