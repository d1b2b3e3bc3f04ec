/** A mutant: the code with one planted bug, to test that the simulator's checks find it. */

import type { SeedKind } from "../../../lib/simulator/seed_kinds.ts";

/** A replacement in a file. */
export interface Patch {
  /** The text to replace; the file contains it exactly once, in any layout. */
  readonly find: string;
  readonly replace: string;
}

/** A small patch; its name describes the bug. */
export interface Mutant extends Patch {
  readonly name: string;
  /** The file that it changes, from the root of the project. */
  readonly file: string;
  /** Other replacements that are necessary, because the code prevents the bug in more than one way. */
  readonly also?: readonly Patch[];
  /** The kind of seeds that find it, if it is not the plain one. */
  readonly kind?: SeedKind;
}

/**
 * Applies a mutant to the text of a file.
 *
 * @throws {Error} If the text to replace is not in the file exactly once.
 */
export function applyMutant(mutant: Mutant, text: string): string {
  const { name, file, also = [] } = mutant;
  let patched = text;
  for (const { find, replace } of [mutant, ...also]) {
    const parts = patched.split(inAnyLayout(find));
    const found = parts.length - 1;
    if (found !== 1) {
      throw new Error(`Cannot plant "${name}" in ${file}: the text to replace is there ${found} times`);
    }
    patched = parts.join(replace);
  }
  return patched;
}

/** Matches code however the formatter has broken its lines, and with or without a comma at the end of a list. */
function inAnyLayout(code: string): RegExp {
  const tokens = (code.match(/\w+|\S/g) ?? []).map((token) => {
    if (token === ",") return String.raw`(?:,|(?=[)\]}]))`;
    return (/[)\]}]/.test(token) ? String.raw`,?\s*` : "") + RegExp.escape(token);
  });
  return new RegExp(tokens.join(String.raw`\s*`));
}
