/** The files in which Next, Nuxt, SvelteKit and Gatsby keep the text of a page a second time, known by their names. */
import { rulePathOf } from "./path_table.ts";

const dataEnd = /(?:\/(?:index|_payload|__data))?\.(?:txt|json|rsc|md)(?:\.br|\.gz)?$/;

/** The folders in which Next and Gatsby keep the data of pages. */
const dataFolders = /(?<=^|\/)(?:_next\/data\/[^/]+\/|page-data\/)|\/page-data(?=\.json)/g;

/** The names of the pages whose data a file may be; none for most files. */
export function pagesOfData(name: string): readonly string[] {
  if (!dataEnd.test(name)) return [];
  const address = name.replace(dataFolders, "").replace(dataEnd, "");
  return [`${address}.html`, `${address}/index.html`, `${address}.htm`, `${address}/index.htm`];
}

/**
 * The path of a rule for the data of a page, which also matches in later builds. If the page is in the protected folder
 * `place`, the rule is for the data of all pages there. Both names begin at the folder of the rule.
 */
export function rulePathOfData(name: string, place: string): string {
  const [, start = "", rest = ""] = /^(.*?(?:_next\/data\/[^/]+|page-data)\/)(.*)$/s.exec(name) ?? [];
  const site = start.replace(dataFolders, "");
  const isInFolder = start !== "" && place.endsWith("/") && place.startsWith(site) && (site + rest).startsWith(place);
  const path = isInFolder ? `${rulePathOf(start + place.slice(site.length))}*` : rulePathOf(name);
  return path.replace(/(?<=\/_next\/data\/)[^/]+/, ":build");
}
