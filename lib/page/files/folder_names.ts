/** Reads the names in any folder, however many they are. `folder.ts` reads the folder that is shown. */
import type { Named } from "../../file_kinds/file_kind.ts";
import type { Replies } from "../../protocol/http_replies.ts";
import { readJson } from "../read_json.ts";

/** The files and folders directly in a folder, with full names; `undefined` if the server does not list them. */
export async function readNames(folder: string): Promise<Named[] | undefined> {
  const found: Named[] = [];
  for (let after: string | undefined = ""; after !== undefined;) {
    const page: Replies["folder.json"] | undefined = await readJson("folder.json", { name: folder, after });
    if (page === undefined) return undefined;
    found.push(...page.entries.map(({ name, contentType }) => ({ name: folder + name, contentType })));
    after = page.next;
  }
  return found;
}
