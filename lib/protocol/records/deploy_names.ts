/** The texts that people give to deploys and previews. */
import { textThat } from "../field.ts";

export const deployLabelRule = "one line of up to 200 characters";
export const previewNameRule = "up to 63 letters, digits, dots, hyphens and underscores";

/** The cookie, and the parameter of a URL, with the hash of the preview that a request is for. */
export const previewCookie = "ring_preview";

export function isDeployLabel(text: string): boolean {
  return /^[^\p{Cc}\p{Cs}]{1,200}$/u.test(text);
}

export function isPreviewName(text: string): boolean {
  return /^\w[\w.-]{0,62}$/.test(text);
}

export const readDeployLabel = textThat(isDeployLabel, deployLabelRule);
export const readPreviewName = textThat(isPreviewName, previewNameRule);
