/** The texts that people give to deploys and previews. */
import { textThat } from "../field.ts";

const labelLengthMax = 200;

/** How many digits of a hash are the ID of a preview. */
const idDigits = 12;

/** The cookie, and the parameter of a URL, with the hash of the preview that a request is for. */
export const previewCookie = "ring_preview";

/** The label for any text, such as a commit message: the start of its first line. `undefined` for a blank text. */
export function labelOf(text: string): string | undefined {
  const [line = ""] = text.toWellFormed().trim().split(/[\n\r]/, 1);
  const letters = [...line.replaceAll(/\p{Cc}/gu, " ").trim()];
  const shown = letters.length > labelLengthMax ? [...letters.slice(0, labelLengthMax - 1), "…"] : letters;
  return shown.join("") || undefined;
}

/** The ID of the preview whose list has this hash. */
export function previewId(sha256: string): string {
  return sha256.slice(0, idDigits);
}

export function isPreviewName(text: string): boolean {
  return /^\w[\w.-]{0,62}$/.test(text);
}

export const readDeployLabel = textThat(
  (text) => /^[^\p{Cc}\p{Cs}]+$/u.test(text) && [...text].length <= labelLengthMax,
  `one line of up to ${labelLengthMax} characters`,
);
export const readPreviewName = textThat(isPreviewName, "up to 63 letters, digits, dots, hyphens and underscores");
