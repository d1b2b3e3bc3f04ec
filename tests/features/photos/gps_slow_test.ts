/** Photos and videos without the place where they were taken, and their dates. */
import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import { readFacts } from "../../../lib/features/photos/dates.ts";
import { isAnimated } from "../../../lib/features/photos/formats/format.ts";
import { removeGps } from "../../../lib/features/photos/formats/gps.ts";
import { withoutGps } from "../../../lib/features/photos/formats/exif.ts";
import { BytesReader, readRange } from "../../../lib/storage/body.ts";
import { segment } from "./page/exif.ts";
import fc from "../../support/property.ts";
import {
  box,
  film,
  filmWithFrame,
  filmWithSubtitle,
  filmWithTrack,
  heic,
  join,
  jpeg,
  png,
  taken,
  track,
  webp,
} from "./samples.ts";

/** The codec `mp4v`, with the number that says what it is. */
function mpeg(kind: number): Buffer {
  return box("mp4v", "\0".repeat(78), box("esds", "\0\0\0\0\x03\x80\x80\x80\x20\0\x01\0\x04\x12", [kind]));
}

const samples = {
  "JPEG": jpeg(),
  "JPEG in Motorola's byte order": jpeg({ isLittle: false }),
  "a large JPEG": jpeg({ pixels: 262_100 }),
  "WebP": webp,
  "HEIC": heic(),
  "Sony's HEIC": heic(["jpeg", jpeg()]),
  "a film": film(),
  "a film in MPEG-4": film(track("vide", mpeg(0x20))),
  "a film of an iPhone": film(track("meta", box("mebx", "video-orientation"))),
  "a film of an Android phone": filmWithTrack(box("mett", "application/meta SECRET")),
  "a film of an action camera": filmWithTrack(box("gpmd")),
};

async function readDate(body: BytesReader): Promise<string | undefined> {
  return (await readFacts(body)).taken;
}

/** A GIF file of one pixel, without its last byte. */
const gifStart = "GIF89a\x01\0\x01\0\x80\0\0rgbRGB!\xf9\x04\0\0\0\0\0,\0\0\0\0\x01\0\x01\0\0\x02\x02D\x01\0";

/** The file as a guest gets it; `undefined` if it is refused. */
async function send(bytes: Uint8Array, { start = 0, sendsDocuments = false } = {}) {
  const removal = sendsDocuments ? "sendsDocuments" : "holdsDocuments";
  const reader = await removeGps(new BytesReader(new Uint8Array(bytes)), removal);
  return reader && Buffer.from(await readRange(reader, { start, end: bytes.length }));
}

Deno.test("a photo keeps its size and its pixels, whatever its name is, and loses its place", async () => {
  for (const [kind, sample] of Object.entries(samples)) {
    const sent = await send(sample);
    assert(sent !== undefined && !sent.includes("SECRET"), kind);
    assertEquals([sent.length, sent.indexOf("PIXELS")], [sample.length, sample.indexOf("PIXELS")]);
    assertEquals(sent.lastIndexOf("PIXELS"), sample.lastIndexOf("PIXELS"), kind);
    assertEquals(sent.indexOf("COLOURS"), sample.indexOf("COLOURS"), kind);
    assertEquals(Date.parse(await readDate(new BytesReader(sent)) ?? ""), Date.parse(taken), kind);
    for (const start of [1, 50, sample.length - 3]) {
      assert(sent.subarray(start).equals(await send(sample, { start }) ?? join("")), kind);
    }
  }
  assertEquals((await send(png([2, 2], () => [0, 0, 0, 0])))?.includes("SECRET"), false);
});

Deno.test("a PNG keeps its orientation, in a chunk with the right checksum", async () => {
  const sample = png([2, 2], () => [0, 0, 0, 0]);
  const [sent = join(""), at] = [await send(sample), sample.indexOf("eXIf")];
  const end = at + 4 + sample.readUInt32BE(at - 4);
  assertEquals(sent.subarray(at, end), join("eXIf", withoutGps(sample.subarray(at + 4, end))));
  assertEquals(sent.readUInt32BE(end), crc32(sent.subarray(at, end)));
});

Deno.test("a video keeps its subtitles, unless they have a position", async () => {
  const words = ["Happy birthday!", "It costs 1,200 dollars, or 2.50 a day"];
  const positions = ["F/2.8, (8.6146, 50.2041, 19)", "$GPRMC,123519,A,4807.038,N", "48\xc2\xb007'N", "48,1173 N"];
  for (const text of [...words, ...positions]) {
    const sent = await send(filmWithSubtitle(text)) ?? join("");
    assertEquals([text, sent.includes(join(text)), sent.includes("SECRET")], [text, words.includes(text), false]);
  }
});

Deno.test("a panorama without its end marker loses the trailer of a Samsung phone", async () => {
  const picture = join("\xff\xd8", segment(0xda, join("\0")), "PIXELS");
  const block = "\0\0\xa1\x0a\x08\0\0\0MCC_DataSECRET";
  const directory = "SEFHk\0\0\0\x01\0\0\0\0\0\xa1\x0a\x16\0\0\0\x16\0\0\0";
  const panorama = join(picture, block, directory, "\x18\0\0\0SEFT");
  assertEquals(await send(panorama), join(picture, "\0".repeat(panorama.length - picture.length)));
});

Deno.test("Exif keeps the orientation, and loses the list with the place", () => {
  const tiff = join(
    "MM\0*\0\0\0\x08\0\x02",
    "\x01\x12\0\x03\0\0\0\x01\0\x06\0\0",
    "\x88\x25\0\x04\0\0\0\x01\0\0\0\x26",
    "\0\0\0\0SECRET",
  );
  const kept = join("MM\0*\0\0\0\x08\0\x01", tiff.subarray(10, 22), "\0".repeat(22));
  assertEquals([...withoutGps(tiff)], [...kept]);
});

Deno.test("a file with an unknown layout is held back by every link, and is neither blanked nor sent unchanged", async () => {
  const picture = png([2, 2], () => [0, 0, 0, 0]);
  const unknown = {
    "a track without tables": film(track("meta", box("gpmd"))),
    "an iPhone's track of positions": film(track("meta", box("mebx", "com.apple.quicktime.location.ISO6709"))),
    "a dashcam": film(box("gps ")),
    "Motion JPEG": film(track("vide", box("jpeg"))),
    "Motion JPEG as mp4v": film(track("vide", mpeg(0x6c))),
    "fragments with positions": join(box("ftyp", "isom"), box("moof"), filmWithTrack(box("gpmd"))),
    "a film without its header": join(box("ftyp", "isom"), box("mdat", "PIXELS SECRET")),
    "frames outside of mdat": filmWithFrame("PIXELS", "new "),
    "a camcorder's position in the frames": filmWithFrame("\x9afMDPM\x02\x18\0\0\x03\0\x07\xb2SECRET"),
    "a small AVIF": join(box("ftyp", "mif3avif"), box("mini", "PIXELS SECRET")),
    "a picture of another kind in HEIC": heic(["j2k1", join("PIXELS")]),
    "a part of a JPEG in HEIC": heic(["jpeg", jpeg().subarray(2)]),
    "a JPEG that was cut off": join("\xff\xd8", segment(0xda, join("\0")), "PIXELS SECRET"),
    "a PNG that was cut off": join(picture.subarray(0, picture.indexOf("IDAT") + 4), "SECRET"),
    "a WebP of another kind": join(webp.toString("latin1").replace("VP8 ", "VP9 ")),
    "a GIF with another block": join(gifStart, "SECRET;"),
  };
  for (const [kind, file] of Object.entries(unknown)) {
    for (const sendsDocuments of [false, true]) assertEquals(await send(file, { sendsDocuments }), undefined, kind);
  }
  for (const file of [filmWithFrame("PIXELS"), filmWithFrame("\x9afMDPM\x01\x18\xb2\xb2\xb2\xb2")]) {
    assertEquals((await send(file))?.subarray(-6), file.subarray(-6));
  }
});

Deno.test("a link that holds back documents sends only what it can strip, and empty files", async () => {
  for (const text of ['{"latitude":48.1}', "a note", "<svg/>", "%PDF-1.4", "II*\0 a raw photo"]) {
    assertEquals(await send(join(text)), undefined, text);
  }
  assertEquals(await send(join("")), join(""));
});

Deno.test("a GIF keeps its pictures and its loop, and its other extensions become empty comments", async () => {
  const loop = "!\xff\vNETSCAPE2.0\x03\x01\0\0\0";
  assertEquals(await send(join(gifStart, loop, ";SECRET")), join(gifStart, loop, ";\0\0\0\0\0\0"));
  for (const length of [1, 242, 243, 244, 245, 255]) {
    const file = join(gifStart, "!\xff\vXMP DataXMP", [length], "S".repeat(length), "\0", loop, ";");
    const sent = await send(file) ?? join("");
    let at = gifStart.length + 2;
    while (sent[at]) at += 1 + (sent[at] ?? 0);
    assertEquals([sent.subarray(at + 1), sent.includes("XMP"), sent.includes("SS")], [join(loop, ";"), false, false]);
  }
});

Deno.test("the pixels stay in JPEG-LS, and in a PNG behind many megabytes of XMP", async () => {
  const lossless = join("\xff\xd8", segment(0xf7, join("SIZE")), segment(0xda, join("\0")), "PIXELS\xff\xd9");
  assertEquals(await send(lossless), lossless);
  const [picture, text] = [png([2, 2], () => [0, 0, 0, 0]), Buffer.alloc(12 + 17_000_000, "S")];
  text.writeUInt32BE(text.length - 12);
  const sent = await send(Buffer.concat([picture.subarray(0, 33), text, picture.subarray(33)])) ?? join("");
  const end = 33 + text.length - 4;
  assertEquals(sent.readUInt32BE(end), crc32(sent.subarray(37, end)));
  assertEquals(sent.subarray(end + 4), (await send(picture))?.subarray(33));
});

Deno.test("a damaged file is sent with its size, or is refused", async () => {
  const all = [
    jpeg(),
    webp,
    heic(["jpeg", jpeg()]),
    film(),
    filmWithFrame("PIXELS"),
    join(gifStart, ";"),
    png([2, 2], () => [0, 0, 0, 0]),
  ];
  await fc.assert(
    fc.asyncProperty(
      fc.constantFrom(...all),
      fc.array(fc.tuple(fc.nat(600), fc.constantFrom(0, 1, 8, 0x7f, 0xff)), { maxLength: 6 }),
      fc.nat(1200),
      async (sample, changes, length) => {
        const damaged = Buffer.from(sample.subarray(0, length));
        for (const [at, byte] of changes) {
          damaged[at % sample.length] = byte;
        }
        assertEquals((await send(damaged, { sendsDocuments: length % 2 === 0 }) ?? damaged).length, damaged.length);
        assert(!Number.isNaN(Date.parse(await readDate(new BytesReader(damaged)) ?? taken)));
      },
    ),
  );
});

Deno.test("a date counts before 1970, far from the start of a file, and in XMP", async () => {
  const dateOf = (...parts: (string | ArrayLike<number>)[]) => readDate(new BytesReader(join(...parts)));
  assertEquals(await dateOf(jpeg({ date: "1965:03:01 10:00:00" })), "1965-03-01T10:00:00+02:00");
  for (const date of ["0000:00:00 00:00:00", "1970:01:01 00:00:00"]) {
    assertEquals(await dateOf(jpeg({ date })), undefined);
  }
  const profile = segment(0xe2, join("ICC_PROFILE\0", "p".repeat(60_000)));
  assertEquals(await dateOf("\xff\xd8", profile, profile, profile, jpeg().subarray(2)), taken);
  const xmp = segment(0xe1, join(`http://ns.adobe.com/xap/1.0/\0<x exif:DateTimeOriginal="${taken}"/>`));
  assertEquals(await dateOf("\xff\xd8", xmp, "\xff\xd9"), taken);
});

Deno.test("a date is found behind one of zeros, as xmp:CreateDate, and in a film that counts from 1970", async () => {
  const raw = join(
    "MM\0*\0\0\0\x08\0\x01\x87\x69\0\x04\0\0\0\x01\0\0\0\x16",
    "\0\x02\x90\x03\0\x02\0\0\0\x13\0\0\0\x30\x90\x04\0\x02\0\0\0\x13\0\0\0\x43",
    "0000:00:00 00:00:00",
    "2024:07:14 15:30:00",
  );
  assertEquals(await readDate(new BytesReader(raw)), "2024-07-14T15:30:00");
  assertEquals(await readDate(new BytesReader(join("\x89PNG\r\n\x1a\n", `<x xmp:CreateDate="${taken}"/>`))), taken);
  const odd = film();
  odd.writeUInt32BE(Date.parse(taken) / 1000, odd.indexOf("mvhd") + 8);
  assertEquals(await readDate(new BytesReader(odd)), "2024-07-14T13:30:00.000Z");
});

Deno.test("a film has its length, and the date of an iPhone counts before that of its export", async () => {
  const factsOf = (bytes: Buffer) => readFacts(new BytesReader(bytes));
  assertEquals(await factsOf(film()), { taken: "2024-07-14T13:30:00.000Z", seconds: 2.5 });
  const keys = box("keys", "\0\0\0\0\0\0\0\x01", box("mdta", "com.apple.quicktime.creationdate"));
  const values = box("ilst", box("\0\0\0\x01", box("data", "\0\0\0\x01\0\0\0\0", "2023-05-01T23:10:00-0700")));
  assertEquals(await factsOf(film(box("meta", keys, values))), { taken: "2023-05-01T23:10:00-07:00", seconds: 2.5 });
});

Deno.test("a PNG file has its date in Exif after its pixels, in XMP, or as a text, and a raw file in its TIFF", async () => {
  const dateOf = (...parts: (string | ArrayLike<number>)[]) => readDate(new BytesReader(join(...parts)));
  assertEquals(await dateOf(png([300, 300], () => [...crypto.getRandomValues(new Uint8Array(4))])), taken);
  const start = "\x89PNG\r\n\x1a\n";
  assertEquals(await dateOf(start, `iTXt<photoshop:DateCreated>${taken}</photoshop:DateCreated>`), taken);
  assertEquals(await dateOf(start, "tEXtCreation Time\0", "2024:07:14 15:30:00"), "2024-07-14T15:30:00");
  assertEquals(await dateOf(start, "IEND"), undefined);
  assertEquals(await dateOf(jpeg().subarray(12)), taken);
});

Deno.test("the first bytes of a picture say whether it moves", () => {
  const moving = ["RIFF1234WEBPVP8X1234\x12", "\x89PNG\r\n\x1a\n....\0\0\0\bacTL", "1234ftypavis"];
  const still = ["RIFF1234WEBPVP8X1234\x10", "1234ftypavif", webp, jpeg(), png([2, 2], () => [0, 0, 0, 0])];
  assertEquals([moving, still].map((files) => files.filter((file) => isAnimated(join(file))).length), [3, 0]);
});
