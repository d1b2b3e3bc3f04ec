/** The notices of all that the program contains. The source maps of the bundles say which packages that is. */
import { dirname, join, resolve } from "node:path";

/** The folders of the packages in all bundles that this process has made. */
const packages = new Set<string>();

const rule = "=".repeat(80);

/** Notes the packages in a bundle that was made with `--sourcemap=external`, and removes its source map. */
export async function noteBundle(output: string): Promise<void> {
  const { sources }: { sources: string[] } = JSON.parse(await Deno.readTextFile(`${output}.map`));
  await Deno.remove(`${output}.map`);
  for (const source of sources) {
    // Deno's cache has a folder for each version of a package.
    const [folder] = /^.*[/\\]npm[/\\].*?[/\\]\d+\.\d+\.\d+(?=[/\\])/.exec(resolve(dirname(output), source)) ?? [];
    if (folder !== undefined) packages.add(folder);
  }
}

/** The licences of ring, of Deno, and of the packages in the bundles so far. */
export async function makeNotices(): Promise<string> {
  const own = await Deno.readTextFile(new URL("../../LICENSE", import.meta.url));
  const ofDeno = own.replace(/^Copyright .*/m, "Copyright 2018-2026 the Deno authors") +
    "\nDeno contains V8, SQLite and libraries of Rust. Its source names their licences:\n" +
    `https://github.com/denoland/deno/tree/v${Deno.version.deno}\n`;
  const others = await Promise.all([...packages].map(noticeOf));
  return [
    section("ring", own),
    section(`Deno ${Deno.version.deno}, and its standard library`, ofDeno),
    ...others.sort(),
  ].join("\n");
}

async function noticeOf(folder: string): Promise<string> {
  const { name, version, license } = JSON.parse(await Deno.readTextFile(join(folder, "package.json")));
  const files = [...Deno.readDirSync(folder)].map(({ name }) => name).filter((name) =>
    /licen[cs]e|^notice/i.test(name)
  );
  const texts = await Promise.all(files.sort().map((file) => Deno.readTextFile(join(folder, file))));
  return section(`${name} ${version}`, texts.join("\n") || `Licence: ${license}`);
}

function section(title: string, text: string): string {
  return `${rule}\n${title}\n${rule}\n\n${text.trim()}\n`;
}
