/** Which files a default link sends as they are, and which it holds back. It never gets their names. */
import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { removeGps } from "../../../lib/features/photos/formats/gps.ts";
import { BytesReader } from "../../../lib/storage/body.ts";
import { box, film, join, jpeg, takeout, track, xmp } from "./samples.ts";

async function verdictOn(content: string | Uint8Array): Promise<string> {
  const body = new BytesReader(typeof content === "string" ? Buffer.from(content) : content);
  const reader = await removeGps(body, "sendsDocuments");
  return reader === undefined ? "held back" : reader === body ? "as it is" : "stripped";
}

async function assertAll(files: Record<string, string | Uint8Array>, verdict: string): Promise<void> {
  for (const [kind, content] of Object.entries(files)) assertEquals(await verdictOn(content), verdict, kind);
}

const sound = box("moov", track("soun", box("mp4a")), box("udta", "title"));

const sidecars = {
  "XMP": xmp,
  "XMP without a position": '<?xml version="1.0"?>\n<!-- <b> --><x:xmpmeta xmlns:x="adobe:ns:meta/"/>',
  "bare XMP": '<rdf:RDF xmlns:exif="http://ns.adobe.com/exif/1.0/"></rdf:RDF>',
  "XMP in other XML": "<photo><exif:GPSLatitude>48,7.4N</exif:GPSLatitude></photo>",
  "a clip of Sony": '<?xml version="1.0"?><NonRealTimeMeta><Item name="Latitude" value="48:7:24"/></NonRealTimeMeta>',
  "Apple's edits": '<!DOCTYPE plist><plist version="1.0"><dict><key>adjustmentData</key></dict></plist>',
  "Google Takeout": takeout,
  "an album of Google Takeout": '{"title":"Trip","geoData":{"altitude":3,"latitude":48.1,"longitude":11.5}}',
  "ExifTool's JSON": '[{\n "SourceFile": "a.jpg",\n "ExifToolVersion": 12.57\n}]',
  "the names of Exif in JSON": '{"EXIF:GPSLatitude": "48 deg 7\' 24\\" N"}',
  "ExifTool's list": "File Name   : a.jpg\nGPS Latitude    : 48 deg 7' 24.24\" N\n",
  "ExifTool's table": "SourceFile,GPSLatitude\na.jpg,48.1\n",
  "that table from a spreadsheet": "Photos\n GPS Latitude;gps longitude; Source File \n48,1;11,5;a.jpg\n",
  "JSON after a comment": `// Exported\n${takeout}`,
  "FFmpeg": '{"format":{"tags":{"location":"+48.1234+011.5678/"}}}',
  "Flickr": '{"id":"1","date_taken":"2024-07-14 15:30:00","geo":[{"latitude":"48123400"}]}',
  "another export": '{"filename":"IMG_1.HEIC","location":{"lat":48.1,"lon":11.5}}',
  "PhotoPrism": "TakenAt: 2024-07-14T13:30:00Z\nLat: 48.1\nLng: 11.5\n",
  "Picasa": "[a.jpg]\ngeotag=48.1,11.5\n",
  "DxO": "Sidecar = {\n",
  "a drone's subtitles": "1\n00:00:00,000 --> 00:00:00,033\n[iso : 100] [latitude: 48.1] [longitude: 11.5]\n",
  "an older drone's subtitles": "1\n00:00:01,000 --> 00:00:02,000\nHOME(11.5678,48.1234) 2017.08.05\n",
  "a drone's subtitles without times": "1\n2017.08.05 14:11:51,393\n[latitude : -20.2533]\n",
  "a dashcam's subtitles": "WEBVTT\n\n00:01.000 --> 00:02.000\nN48°07'24\" 50 km/h\n",
  "a dashcam's log": "[1720963800000]$GPRMC,133000.00,A,4807.404,N,01134.068,E\n",
};

const documents = {
  "a note": "We met at 48.1234, 11.5678.\n",
  "a note about XMP": `# Sidecars\n\nThey look like this:\n\n${xmp}\n\nor so: ${takeout}`,
  "a program": 'const lat = tags["GPSLatitude"] ?? json.geoData.latitude;',
  "a page": `<!DOCTYPE html><html><pre>${xmp}</pre></html>`,
  "a table of shops": "name,latitude,longitude\nBakery,48.1234,11.5678\n",
  "a list of shops": '[{"name":"Bakery","image":"bakery.jpg","latitude":48.1234,"longitude":11.5678}]',
  "GeoJSON": '{"geoData":{"type":"Point","coordinates":[11.5678,48.1234]}}',
  "a list of photos": '{"photos":[{"name":"a.jpg","title":"Beach"}]}',
  "a schema": '{"properties":{"GPSLatitude":{"type":"string"}}}',
  "a track": '<?xml version="1.0"?><gpx><trkpt lat="48.1234" lon="11.5678"/></gpx>',
  "a feed": '<rdf:RDF xmlns="http://purl.org/rss/1.0/"></rdf:RDF>',
  "settings": '<plist version="1.0"><dict/></plist>',
  "a drawing": '<svg><metadata><rdf:RDF/></metadata><path d="M48.1234 11.5678"/></svg>',
  "the subtitles of a film": "1\n00:00:01,000 --> 00:00:02,000\nThe GPS says 30°, and 1.000 km to go.\n",
};

Deno.test("a sidecar is held back, and a document is sent, however a program has saved the text", async () => {
  const forms = [
    (text: string) => text,
    (text: string) => `\ufeff\r\n ${text.replaceAll("\n", "\r\n")}`,
    (text: string) => Buffer.from(`\ufeff${text}`, "utf16le"),
    (text: string) => Buffer.from(`\ufeff${text}`, "utf16le").swap16(),
  ];
  for (const save of forms) {
    const saved = (texts: object) =>
      Object.fromEntries(Object.entries(texts).map(([kind, text]) => [kind, save(text)]));
    await assertAll(saved(sidecars), "held back");
    await assertAll(saved(documents), "as it is");
  }
});

Deno.test("other pictures and videos are held back", () =>
  assertAll({
    "TIFF and most raw files": join("II*\0\x08\0\0\0"),
    "Olympus": join("IIRO\x08\0\0\0"),
    "Fujifilm": join("FUJIFILMCCD-RAW 0201"),
    "Canon": join(box("ftyp", "crx "), box("moov")),
    "an older Canon": join("II\x1a\0\0\0HEAPCCDR"),
    "Sigma": join("FOVb\x02\0\x02\0"),
    "JPEG XL": join(box("JXL ", "\r\n\x87\n")),
    "JPEG 2000": join(box("jP  ", "\r\n\x87\n")),
    "Photoshop": join("8BPS\0\x01"),
    "a JPEG whose start is damaged": join("\0\0", jpeg().subarray(2)),
    "bare Exif": jpeg().subarray(6, 200),
    "a drawing with a photo": '<svg><image href="data:image/jpeg;base64,/9j/"/></svg>',
    "a drawing with a position": `<svg>${" ".repeat(200_000)}${xmp}</svg>`,
    "WebM": join("\x1aE\xdf\xa3\x86\x86A_OPUS\x86\x85V_VP9"),
    "Ogg with a video": join("OggS\0\x02\x80theora\x01vorbis"),
    "AVI": join("RIFF\0\0\0\0AVI LIST"),
    "AVCHD": join(`\0\0\0\0G${"\xff".repeat(187)}`.repeat(3)),
    "MPEG": join("\0\0\x01\xba"),
    "Motion JPEG": join(box("mdat", jpeg()), box("moov", track("vide", box("jpeg")))),
  }, "held back"));

Deno.test("sound, archives and office files are sent as they are, also with a picture in them", () =>
  assertAll({
    "PDF": join("%PDF-1.4\n", xmp, jpeg()),
    "an office file": join("PK\x03\x04", jpeg()),
    "MP3": join("ID3\x03\0", jpeg()),
    "WAV": join("RIFF\0\0\0\0WAVEfmt "),
    "M4A": join(box("ftyp", "M4A "), sound),
    "an audiobook with pictures": join(box("ftyp", "M4B "), box("moov", track("vide", box("jpeg")))),
    "a voice message": join("\x1aE\xdf\xa3\x86\x86A_OPUS"),
    "Opus": join("OggS\0\x02OpusHead"),
    "a database": join("SQLite format 3\0"),
  }, "as it is"));

Deno.test("a text is no picture because of its first letters", async () => {
  const texts = [
    "FUJIFILM X100",
    "MMORPG",
    "BMW 320",
    "The ftyp box",
    "The JXL format",
    "P6 is a car park",
    "G".repeat(600),
  ];
  for (const text of texts) assertEquals(await verdictOn(`${text}, and more words\n`), "as it is", text);
});

Deno.test("a video that calls itself music is stripped", () =>
  assertAll({ "M4A": join(box("ftyp", "M4A "), film().subarray(12)) }, "stripped"));

Deno.test("no text makes the search take long", async () => {
  const startedAt = performance.now();
  for (const start of ["a", "// ", "<", "<svg>", '{"', "WEBVTT", "["]) {
    for (const filler of [" ", "a \n", '"', "1", "<a", "<!--", "a:", "{ ", ",a", '"name":"']) {
      await verdictOn(start.padEnd(131_072, filler));
    }
  }
  // A pattern whose time grows with the square of the length would take minutes.
  assert(performance.now() - startedAt < 10_000);
});
