/** Installs today's library for the programs of an old test. */
import { makeLibraryFiles } from "../../../lib/build/library.ts";
import { root } from "../../support/manual_pages.ts";

/** Lets the programs in a folder import `ring-server`. That is much faster than building the whole package. */
export async function installLibrary(folder: string): Promise<void> {
  const target = `${folder}/node_modules/ring-server`;
  await Deno.mkdir(`${target}/dist`, { recursive: true });
  await Deno.copyFile(new URL("package.json", root), `${target}/package.json`);
  for (const [name, bytes] of await makeLibraryFiles()) await Deno.writeFile(`${target}/dist/${name}`, bytes);
}
