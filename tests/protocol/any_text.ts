/** Random texts of any characters, for fast-check. */
import fc from "../support/property.ts";

/** Any Unicode character. Surrogates are left out, as a single one is not a character. */
const character = fc.oneof(fc.integer({ min: 0, max: 0xd7ff }), fc.integer({ min: 0xe000, max: 0x10ffff })).map((
  codePoint,
) => String.fromCodePoint(codePoint));

/**
 * Texts of any characters. Half are ASCII, and include the names of properties that every object has, such as
 * `__proto__`. The unit "binary" of fast-check generates the same texts, but takes 1.6 s to start.
 */
export function anyText({ maxLength }: { readonly maxLength: number }): fc.Arbitrary<string> {
  return fc.oneof(fc.string({ unit: "binary-ascii", maxLength }), fc.string({ unit: character, maxLength }));
}
