/**
 * Makes the links that show runs in the lab.
 *
 * A student may have no lab on any web server. So the lab is written into the current folder, as one file. Browsers in
 * sandboxes can read that folder, unlike a cache or `/tmp`, and so can the host of a container.
 */
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { fullBuildText, isPlainBuild } from "../../runtime/permissions.ts";
import { LocalError, localFailure } from "../../sync/local_error.ts";
import { encodeFilm, type Film } from "../../teaching/grade/film.ts";
import { printNote } from "../output.ts";
import { labFile } from "./grade_flags.ts";
import browserFile from "#browser_files";

/** Makes links to the lab at an address, or else in a file. */
export class LabLinks {
  readonly #address: URL | undefined;
  #written: Promise<URL | undefined> | undefined;

  constructor(address: URL | undefined) {
    this.#address = address;
  }

  /** Returns a link that contains the film; `undefined` if the lab cannot be written. */
  async linkTo(film: Film): Promise<string | undefined> {
    const lab = this.#address ?? await (this.#written ??= writeLab(""));
    return lab && new URL(`#${await encodeFilm(film)}`, lab).href;
  }

  /**
   * The same, but a file of the lab contains the film. The link is then short and always the same, and it works where a
   * terminal drops the fragment of a `file:` address.
   */
  async shortLinkTo(film: Film): Promise<string | undefined> {
    if (this.#address !== undefined) return await this.linkTo(film);
    return (await writeLab(await encodeFilm(film)))?.href;
  }
}

/** The lab as one page, which shows `film` unless its address has a fragment. */
export async function labPage(film: string): Promise<string> {
  const inline = async (name: "lab.css" | "lab.js", type: string) => {
    const bytes = new TextEncoder().encode(await browserFile(`lab/${name}`));
    return `"data:${type};charset=utf-8;base64,${bytes.toBase64()}"`;
  };
  return (await browserFile("lab/index.html")).replace("<body", `<body data-film="${film}"`).replace(
    '"./lab.css"',
    await inline("lab.css", "text/css"),
  ).replace('"./lab.js"', await inline("lab.js", "text/javascript"));
}

async function writeLab(film: string): Promise<URL | undefined> {
  if (isPlainBuild) {
    printNote(fullBuildText("the lab, which shows the run"));
    return undefined;
  }
  const page = await labPage(film);
  // Renaming replaces a symbolic link in a student's folder, instead of writing to its target.
  const temporary = `.${labFile}.${Deno.pid}`;
  try {
    await Deno.writeTextFile(temporary, page, { createNew: true });
    await Deno.rename(temporary, labFile).catch(async (cause) => {
      await Deno.remove(temporary);
      throw cause;
    });
    return pathToFileURL(resolve(labFile));
  } catch (cause) {
    const error = localFailure(cause, `write ${labFile}, which shows the run`);
    if (!(error instanceof LocalError)) throw error;
    printNote(error.message);
    return undefined;
  }
}
