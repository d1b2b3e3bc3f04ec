/** The pages of the manual, for the tests that read them. */
import { needs } from "./permission.ts";

/** The folder of the project. */
export const root: URL = new URL("../../", import.meta.url);

/** The paths of the README and of all pages in docs/; only the first without the permission to read. */
export function manualPages(): string[] {
  return ["README.md", ...needs("read").ignore ? [] : pagesIn("docs/")];
}

/** The text of a page, by its path in the project. */
export function readPage(path: string): string {
  return Deno.readTextFileSync(new URL(path, root));
}

function pagesIn(folder: string): string[] {
  return [...Deno.readDirSync(new URL(folder, root))]
    .flatMap(({ name, isDirectory }) => isDirectory ? pagesIn(`${folder}${name}/`) : [folder + name])
    .filter((path) => path.endsWith(".md")).sort();
}
