/** The dates in JPEG files. */
import { assert, assertEquals } from "@std/assert";
import { findDate } from "../../../../lib/features/photos/page/photo_dates.ts";
import fc from "../../../support/property.ts";
import { type Exif, exifSegment, segment } from "./exif.ts";

const encoder = new TextEncoder();
const preview = encoder.encode("a small picture");

/** A photo of 3000 × 2000 pixels with a preview. */
function photo(exif: Partial<Exif>): Uint8Array<ArrayBuffer> {
  return new Uint8Array([
    ...[0xff, 0xd8],
    ...segment(0xe0, encoder.encode("JFIF\0")),
    ...exifSegment({ preview, orientation: 6, ...exif }),
    ...segment(0xc4, new Uint8Array(20)),
    ...segment(0xc0, new Uint8Array([8, 2000 >> 8, 2000 & 0xff, 3000 >> 8, 3000 & 0xff, 3])),
    ...[0xff, 0xda, 0, 2, 1, 2, 3],
  ]);
}

Deno.test("the date of a photo is in the zone that it names, or else in that of the device", () => {
  const date = "2024:07:14 15:30:00";
  for (const isLittle of [true, false]) {
    assertEquals(findDate(photo({ date, zone: "-04:00", isLittle })), Date.UTC(2024, 6, 14, 19, 30));
  }
  assertEquals(findDate(photo({ date })), new Date(2024, 6, 14, 15, 30).getTime());
  assertEquals(findDate(photo({ date, dateField: 0x9004 })), findDate(photo({ date })));
  // Cameras whose clock was never set write these.
  for (const date of ["", "0000:00:00 00:00:00", "    :  :     :  :  "]) {
    assertEquals(findDate(photo({ date })), undefined);
  }
});

Deno.test("another file has no date, and a damaged file has none or a valid one", () => {
  assertEquals(findDate(new Uint8Array(0)), undefined);
  assertEquals(findDate(encoder.encode("This is no JPEG file")), undefined);
  const whole = photo({ date: "2024:07:14 15:30:00" });
  fc.assert(
    fc.property(
      fc.nat(whole.length),
      fc.array(fc.tuple(fc.nat(whole.length - 1), fc.nat(255)), { maxLength: 6 }),
      (length, changes) => {
        const damaged = whole.slice();
        for (const [at, byte] of changes) {
          damaged[at] = byte;
        }
        assert((findDate(damaged.subarray(0, length)) ?? 1) > 0);
      },
    ),
  );
});
