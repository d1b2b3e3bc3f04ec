/**
 * Documents: tells the files that a default link sends as they are from photos, videos and their sidecars (`gps.ts`).
 * Only the content counts, as a name may be wrong.
 *
 * A sidecar is a file in which a camera or a program describes a photo or a video. Each pattern asks for the structure
 * of such a file, so a text that only mentions its fields is a document. So is a list of GPS positions, such as a GPX
 * track.
 */
// deno-lint-ignore-file no-control-regex
import { Buffer } from "node:buffer";
import { decodeText } from "../../../runtime/text.ts";
import { hasVideo } from "./boxes.ts";
import { type Format, lettersOf, type Window, windowBytes } from "./format.ts";

/** The start of music and audiobooks in MP4 files. Their metadata are titles, covers and chapters. */
const soundInMp4 = /^.{4}ftyp(?:M4[ABP]|F4[AB])/s;

/** Other containers of videos that may have only sound: their start, and how their header names each kind of track. */
const containers = [
  { start: /^\x1aE\xdf\xa3/, sound: /\x86.{1,8}A_[A-Z]{2}/s, video: /\x86.{1,8}V_[A-Z]{2}/s },
  { start: /^0&\xb2u/, sound: /@\x9ei\xf8M\[\xcf\x11/, video: /\xc0\xef\x19\xbcM\[\xcf\x11/ },
  { start: /^OggS/, sound: /\x01vorbis|OpusHead|\x7fFLAC|Speex {3}/, video: /\x80theora|\x01video|OVP80|BBCD\0/ },
  { start: /^\.RMF/, sound: /audio\/x-/, video: /video\/x-/ },
];

/** The binary sidecars: those of Exiv2 and ExifTool, bare Exif, and Canon's recipes. */
const binarySidecar = /^(?:\xff\x01Exiv2|~[\x10\x18]\x04.0MIE|Exif\0\0|CANON OPTIONAL DATA\0|IIII\x04\0\x04\0)/s;

/** The common documents that are no text: PDF, office files, archives, MP3 and FLAC. They may contain pictures. */
const binaryDocument = /^(?:%PDF-|PK\x03\x04|\xd0\xcf\x11\xe0|Rar!|7z\xbc|\x1f\x8b|ID3|fLaC)/;

/** A JPEG or PNG file whose first bytes are damaged, or follow the header of another program. */
const damagedPhoto = /^.{0,160}(?:Exif\0\0(?:II\*|MM\0)|\0\x10JFIF\0|\0\0\0\rIHDR)/s;

/** The largest drawing that is searched for a photo, in bytes. */
const drawingBytesMax = 8 * 1024 * 1024;

/** A position as XMP has it, in an attribute or an element. */
const positionInXml = /GPSL(?:at|ong)itude\s*(?:=\s*["']|>)\s*[+-]?\d/i;

/** The start of an object in JSON, or of a list of them. A line with a comment or a code fence may come first. */
const json = /^(?:(?:\/\/|```)[^\n]{0,200}\n\s*)?(?:\[\s*)*\{\s*"/;

/** The sidecars in JSON. All patterns of a row have to match. */
const sidecarsInJson = [
  // Google Takeout, for a photo and for an album.
  [/"(?:photoTakenTime|geoDataExif|locationEnrichment|mapEnrichment)"\s*:/],
  [/"geoData"\s*:\s*\{[^{}]{0,200}"latitude/],
  // ExifTool, and the programs that use the names of Exif.
  [/\{\s*"SourceFile"\s*:/, /"(?:[\w-]+:)*(?:ExifToolVersion|MIMEType)"/],
  [/[":.]GPS ?(?:Latitude|Position|Coordinates)"\s*:\s*[["(\s]{0,40}[+-]?\d/],
  // FFmpeg and MediaInfo.
  [/"(?:location(?:-\w+)?|xyz|Recorded_Location|[\w.]{0,40}ISO6709)"\s*:\s*"[+-]\d+\.\d+[+-]\d/],
  // The exports of Flickr, Facebook and others: a latitude, with the name of a photo or with a camera's data.
  [
    /"(?:gps_?)?lat(?:itude)?(?:E7)?"\s*:\s*"?[+-]?\d/i,
    /"(?:exif\w*|date_?taken|taken_?(?:at|timestamp))"\s*:|"(?:title|name|\w*file_?(?:name)?|path)"\s*:\s*"[^"]{1,300}\.(?:jpe?g|png|hei[cf]|hif|dng|mp4|mov)"/i,
  ],
];

/** The sidecars in other texts. */
const sidecarsInText = [
  // ExifTool's list and table.
  [/^(?:\[\w+\] +)?GPS ?(?:Latitude|Position|Coordinates) *: [+-]?\d/m],
  [/(?:^|[,;\t])[" ]{0,2}Source[ _]?File[" ]{0,2}[,;\t\r\n]/im, /[,;\t][" ]{0,2}(?:\w+:)?GPS[ _]?L(?:at|ong)itude/i],
  // PhotoPrism, DxO and Picasa.
  [/^TakenAt: /m, /^Lat: /m],
  [/^Sidecar = \{/],
  [/^\[/, /^geotag=[+-]?\d/m],
  // The subtitles of a drone that writes no times.
  [/^\d+\s/, /\[latitude ?: ?[+-]?\d/],
  // The log of a dashcam or a camera.
  [/^(?:@\w+gps\/|(?:.{0,200}[\r\n]{1,4}){0,2}(?:\[\d+\])?\$G[A-Z]{4},[\dAV,])/i],
];

/** The start of subtitles: SubRip, WebVTT or SubStation Alpha. */
const subtitles = /^(?:WEBVTT|\[Script Info\]|(?:\d+\s+)?[\d:,.]+ *-->)/;

/** A position in them, as drones and dashcams write it. Their times have at most three decimals. */
const positionInSubtitles = /(?<![\d:])\d+[.,]\d{4}|\d°\s*\d|GPS\s*[(:]|\$G[A-Z]{4},|\blat(?:itude)?\s*:\s*[+-]?\d/i;

/**
 * Whether a file is no photo, no video and no sidecar. Sound and archives count as documents.
 *
 * @param known the first bytes of the file, and the format that they show
 * @throws {UnknownLayout}
 */
export async function isDocument(
  file: Window,
  known: { readonly start: Uint8Array; readonly format: Format | undefined },
): Promise<boolean> {
  const start = lettersOf(known.start);
  if (known.format !== undefined) return await isSound(file, start);
  if (binaryDocument.test(start)) return true;
  if (binarySidecar.test(start) || damagedPhoto.test(start)) return false;
  const text = textOf(await file.read(0, windowBytes));
  if (text.startsWith("<")) return await isXmlDocument(file, text);
  if (subtitles.test(text)) return !positionInSubtitles.test(text);
  const sidecars = json.test(text) ? sidecarsInJson : sidecarsInText;
  return !sidecars.some((patterns) => patterns.every((pattern) => pattern.test(text)));
}

async function isSound(file: Window, start: string): Promise<boolean> {
  if (soundInMp4.test(start)) return !await hasVideo(file);
  const container = containers.find((one) => one.start.test(start));
  if (container === undefined) return false;
  const header = Buffer.from(await file.read(0, windowBytes)).toString("latin1");
  return container.sound.test(header) && !container.video.test(header);
}

/** The text in some bytes. Without its zeros, the ASCII in UTF-16 and UTF-32 can be read, as XMP allows both. */
function textOf(bytes: Uint8Array): string {
  return decodeText(bytes).replaceAll("\0", "").replace(/^[\s\ufffd]+/, "");
}

async function isXmlDocument(file: Window, text: string): Promise<boolean> {
  const [, root = ""] = /<(?:[\w.-]+:)?([A-Za-z][\w.-]*)/.exec(text.replace(/<!--.*?(?:-->|$)/gs, "")) ?? [];
  switch (root) {
    // XMP, and the descriptions of the clips of Sony and Panasonic.
    case "xmpmeta":
    case "xapmeta":
    case "NonRealTimeMeta":
    case "ClipMain":
      return false;
    // XMP needs no `xmpmeta` around it.
    case "RDF":
      return !/<\?xpacket|ns\.(?:adobe\.com|exiftool\.)/.test(text);
    // Apple's edits of a photo, which any app may fill.
    case "plist":
      return !text.includes("<key>adjustmentData</key>") && !positionInXml.test(text);
    case "svg":
      return file.size <= drawingBytesMax && isPlainDrawing(textOf(await file.read(0, file.size)));
    default:
      return /^html$/i.test(root) || !positionInXml.test(text);
  }
}

/** Whether an SVG file has no position, and no photo in it: editors embed a photo with all its metadata. */
function isPlainDrawing(text: string): boolean {
  return !positionInXml.test(text) && !/data:(?:image\/(?!svg)|;)/i.test(text);
}
