/** Valid files of the kinds that ring reads, and the mistakes that people, editors and damage put into them. */
import { Buffer } from "node:buffer";
import type { Random } from "../../../lib/simulator/random.ts";
import { box, film, filmWithTrack, heic, jpeg, png, webp } from "../../features/photos/samples.ts";

export const validTexts = {
  headers: "# all\n/*\n  X-Frame-Options: DENY\n/blog/:year/*\n  Link: </:year/:splat>\n  ! X-Frame-Options\n" +
    "/*.html\n  Cache-Control: no-store\n  Content-Type: text/html\n/caf%C3%A9\n  Access-Control-Allow-Origin: *\n",
  passwords: "/members/* # club\n  Basic-Auth: ada:secret grace:hopper\n/members/join/*\n  ! Basic-Auth\n",
  redirects: "/old /new 301\n/blog/:year/* /archive/:year/:splat\n/app/* /index.html 200\n" +
    "/members/* /:splat 404!\n/café https://example.org/a?b=1#c 308! # moved\n",
  ignore: "# drafts\n*.log\n/build/\n**/tmp/**\n!keep.log\nimg[0-9]?.png\n\\#notes\n!.htaccess\n",
  variables: '# ring\nRING_SITE="www/"\nRING_DOMAIN="a.org b.org=b/"\nRING_AGREE=true\nRING_MAX_BYTES=\'5GB\'\n' +
    "RING_NOTIFY=https://ada:pw@example.org/a\nRING_IP=10.0.0.1\nRING_KEEP_VERSIONS=30d\nRING_CORS=https://a.org\n",
} as const;

/** The paths that those rules are about. */
export const ruledPaths = [
  "/",
  "/index.html",
  "/old",
  "/blog/2024/a b",
  "/app/x",
  "/members/a",
  "/members/join/",
  "/café",
];

/** Photos and videos, by a name for each. */
export const validMedia: Readonly<Record<string, Uint8Array>> = {
  "a.jpg": jpeg(),
  "b.jpg": jpeg({ isLittle: false }),
  "c.png": png([4, 4], () => [0, 0, 0]),
  "d.webp": webp,
  "e.heic": heic(),
  "f.mp4": film(),
  "g.mov": filmWithTrack(box("gpmd", new Uint8Array(8))),
};

const pieces = [
  ...":*/\\%#!?[](){}^$|+.,;=-_\"'<>& \t\r\n\0\u2028\ufeff\u0301é😀",
  ..."/* /: :splat :1 :_ :constructor __proto__ %2F %2A %3A %00 %ff %61 ** /**/ *a .. [z-a] [^ null 1e999 -1".split(
    " ",
  ),
];

/** Changes up to four places of a text, and sometimes its encoding. A piece is repeated up to `repeatsMax` times. */
export function mutateText(
  text: string,
  { random, repeatsMax = 40 }: { random: Random; repeatsMax?: number },
): Uint8Array {
  for (let count = random.between(1, 4); count > 0; count--) {
    const at = random.integer(text.length + 1);
    const own = text.slice(random.integer(text.length + 1)).slice(0, random.integer(20));
    const piece = random.chance(0.75) ? random.pick(pieces) ?? "" : own;
    const times = random.chance(0.15) ? random.integer(repeatsMax) : 1;
    text = text.slice(0, at) + piece.repeat(times) + text.slice(at + (random.chance(0.3) ? random.integer(8) : 0));
  }
  if (random.chance(0.9)) return Buffer.from(text);
  return random.chance(0.5) ? Buffer.from(text, "latin1") : Buffer.from(`\ufeff${text}`, "utf16le");
}

/** Overwrites lengths, offsets and single bytes, and sometimes cuts the file or repeats a part. */
export function mutateBytes(valid: Uint8Array, random: Random): Uint8Array {
  const bytes = Buffer.from(valid);
  const anywhere = () => random.integer(bytes.length - 4);
  for (let count = random.between(1, 5); count > 0; count--) {
    const value = random.pick([0, 1, 7, 8, 9, 16, 255, 0xffff, 0x7fffffff, 0xffffffff, anywhere()]) ?? 0;
    if (random.chance(0.5)) bytes[anywhere()] = value;
    else bytes[random.chance(0.7) ? "writeUInt32BE" : "writeUInt32LE"](value, anywhere());
  }
  if (random.chance(0.75)) return bytes;
  return Buffer.concat([bytes.subarray(0, anywhere()), bytes.subarray(random.chance(0.5) ? anywhere() : bytes.length)]);
}
