import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { withPreviewAsPhoto } from "../../../lib/features/photos/formats/heic_preview.ts";

type Part = string | readonly number[] | Buffer;

const short = (number: number) => [number >> 8, number & 255];
const long = (number: number) => [0, 0, ...short(number)];

function box(type: string, ...parts: readonly Part[]): Buffer {
  const content = Buffer.concat([type, ...parts].map((part) => Buffer.from(part as string)));
  return Buffer.concat([Buffer.from(long(4 + content.length)), content]);
}

const size = (width: number, height: number) => box("ispe", long(0), long(width), long(height));
const [large, small, turn] = [size(4032, 3024), size(320, 240), box("irot", [3])];

/** The description of a photo, which is item 1, and of its preview. */
function heic({ kind = "grid", photo = [large, turn], preview = [small, turn] }): Uint8Array {
  const numbers = (
    list: Buffer[],
    from: number,
  ) => [list.length, ...list.map((_, at) => from + at)];
  const item = (id: number, type: string) => box("infe", [2, 0, 0, 0], short(id), short(0), type);
  const lists = [short(1), numbers(photo, 1), short(2), numbers(preview, 1 + photo.length)];
  return new Uint8Array(box(
    ...["meta", long(0), box("pitm", long(0), short(1))] as const,
    box("iinf", long(0), short(2), item(1, kind), item(2, "hvc1")),
    box("iref", long(0), box("thmb", short(2), short(1), short(1))),
    box("iprp", box("ipco", ...photo, ...preview), box("ipma", long(0), long(2), ...lists)),
  ));
}

Deno.test("the preview of a phone's photo counts, and the file stays as it is", () => {
  const file = heic({});
  assert(withPreviewAsPhoto(file));
  assertEquals(file, heic({}));
});

Deno.test("a preview does not count if it may show something else than the photo", () => {
  const alpha = box("auxC", long(0), "urn:mpeg:hevc:2015:auxid:1\0");
  const files = {
    cropped: heic({ photo: [large, turn, box("clap", new Array(32).fill(1))] }),
    turned: heic({ photo: [large] }),
    mirrored: heic({ photo: [large, turn, box("imir", [0])] }),
    covered: heic({ kind: "iovl" }),
    derived: heic({ kind: "iden" }),
    narrowed: heic({ photo: [size(3024, 3024), turn] }),
    tiny: heic({ preview: [size(160, 120), turn] }),
    transparent: heic({ preview: [small, turn, alpha] }),
    cut: heic({}).subarray(0, 100),
  };
  for (const [name, file] of Object.entries(files)) {
    assertEquals(withPreviewAsPhoto(file), undefined, name);
  }
});
