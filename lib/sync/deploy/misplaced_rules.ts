/** Finds redirects and header fields that apply to nothing, as their file is not at the top of a site. */
import type { Remote } from "../../client/remote.ts";
import { readLines, ruleBytesMax, rulePathOf } from "../../files/site/path_table.ts";
import { redirectsName } from "../../files/site/redirects.ts";
import { folderAbove, isHeadersFile, quotePath } from "../../protocol/records/name.ts";
import { decodeText } from "../../runtime/text.ts";
import type { LocalFile } from "../folder/local_files.ts";
import { readFile, readHeaders } from "../folder/site_rule_files.ts";
import { askSites } from "../ring_paths.ts";
import { findPublic } from "../public_paths.ts";
import { shellWord } from "../words.ts";

/** A warning for each such file among these, unless its folder is private. Passwords apply in every folder. */
export async function findMisplacedRules(remote: Remote, files: readonly LocalFile[]): Promise<readonly string[]> {
  const withRules = files.filter((file) => file.name.includes("/") && hasSiteRules(file));
  if (withRules.length === 0) return [];
  const { site, sites = [] } = await remote.status();
  const tops = new Set([site, ...sites.map(({ folder }) => folder)].flatMap((top) => top ?? []));
  const inner = withRules.map(({ name }) => name).filter((name) => !tops.has(folderAbove(name)));
  const shown = inner.length === 0 ? [] : await remote.ask((client) => findPublic(client, inner));
  if (shown.length === 0) return [];
  for (const { folder } of await askSites(remote)) tops.add(folder);
  return withRules.filter(({ name }) => shown.includes(name)).flatMap(({ name, path }) => {
    const folder = folderAbove(name);
    const around = [...tops].filter((top) => folder.startsWith(top)).sort().at(-1);
    // The address of a site folder also shows the other published folders.
    const top = around ?? site;
    if (top === undefined || top === folder) return [];
    const what = isHeadersFile(name)
      ? `header fields in ${quotePath(path)}, except Basic-Auth`
      : `rules in ${quotePath(path)}`;
    return [
      `The servers will ignore the ${what}: they apply only at the top of a site. ` +
      `Write them into ${top}${name.slice(folderAbove(name).length)}, with ${
        rulePathOf(folder.slice(around?.length, -1))
      } before each path, ` +
      `or give the folder a host name with \`ring domain add NAME --folder ${shellWord(folder)}\``,
    ];
  });
}

function hasSiteRules(file: LocalFile): boolean {
  if (isHeadersFile(file.name)) return readHeaders(file)?.hasFields === true;
  const bytes = file.name.endsWith(`/${redirectsName}`) && file.size <= ruleBytesMax ? readFile(file.path) : undefined;
  return bytes !== undefined && readLines(decodeText(bytes)).length > 0;
}
