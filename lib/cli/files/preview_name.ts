/** The name of a preview for any text, such as the name of a branch. */
import { hash } from "node:crypto";
import type { PreviewFacts } from "../../protocol/change_list.ts";
import { optional } from "../../protocol/field.ts";
import { isPreviewName, labelOf } from "../../protocol/records/deploy_names.ts";

/** A text that no URL can have gets its letters and a hash, so `fix/a` and `fix-a` remain two previews. */
export function previewNameOf(text: string): { readonly name: string } & Pick<PreviewFacts, "typedName"> {
  if (isPreviewName(text)) return { name: text };
  const words = (text.normalize("NFKD").replaceAll(/\p{M}/gu, "").match(/\w+/g) ?? []).join("-").slice(0, 40);
  const name = `${words || "preview"}-${hash("sha256", text).slice(0, 12)}`;
  return { name, ...optional("typedName", labelOf(text)) };
}
