/** Finds the program in a student's folder. */
import { extname, join } from "node:path";
import { ignoring } from "../../runtime/errors.ts";
import { programs } from "../../runtime/system/processes.ts";
import { SetupError } from "./child.ts";

/** The files of one language. */
export interface SourceFiles {
  /** The name of the template. Other files have the same ending. */
  readonly file: string;
  /** The text that only a main file has, if the language has one. */
  readonly mainPattern?: RegExp;
}

/** How many folders may be nested around a program, as in `homework/src/`. */
const depthMax = 4;

/** The folders that tools create. */
const toolFolders = ["__MACOSX", "__pycache__", "node_modules"];

/**
 * The path of the program in a folder. The first of these rules that finds a file decides:
 *
 * 1. The executable `node`.
 * 2. A file with the name of a template, such as `node.py`; then that name in any case; then a name such as `main.py`.
 * 3. A source file of any name, unless it lacks the main function of its language.
 * 4. An executable of any name.
 * 5. The program in the only subfolder.
 *
 * @throws {SetupError} if there is none, or one rule finds several.
 */
export function findProgram(folder: string, languages: readonly SourceFiles[], depth = 0): string {
  const { files, folders } = listFolder(folder);
  const sources = files.filter((name) => languageOf(name, languages) !== undefined);
  const isMain = (name: string) =>
    languageOf(name, languages)?.mainPattern?.test(Deno.readTextFileSync(join(folder, name))) ?? true;
  const rules: readonly (() => readonly string[])[] = [
    () => files.filter((name) => name === `node${programs.ending}`),
    () => languages.map(({ file }) => file).filter((file) => files.includes(file)),
    ...[/^node\.\w+$/i, /^main\.\w+$/i].map((usual) => () =>
      sources.filter((name) => usual.test(name) && isMain(name))
    ),
    () => sources.filter(isMain),
    // The compiler says what the only source file lacks.
    () => sources.length === 1 ? sources : [],
    () => files.filter((name) => programs.isExecutable(join(folder, name))),
  ];
  for (const rule of rules) {
    const [first, second] = rule();
    if (first === undefined) continue;
    if (second === undefined) return join(folder, first);
    throw new SetupError(`The folder has both ${first} and ${second}: name one of them.`);
  }
  const [inner, other] = folders;
  if (inner !== undefined && other === undefined && depth < depthMax) {
    return findProgram(join(folder, inner), languages, depth + 1);
  }
  throw new SetupError(`The folder has no executable, and no program in ${endingsOf(languages)}.`);
}

/** The language of a file, by its ending. */
export function languageOf<Language extends SourceFiles>(
  path: string,
  languages: readonly Language[],
): Language | undefined {
  return languages.find(({ file }) => extname(file) === extname(path).toLowerCase());
}

/** The endings of source files, for a message. */
export function endingsOf(languages: readonly SourceFiles[]): string {
  return languages.map(({ file }) => extname(file)).join(", ");
}

/** The names in a folder in alphabetical order, without hidden ones: a ZIP file of a Mac has `._main.py`. */
export function listFolder(folder: string): Record<"files" | "folders", readonly string[]> {
  const names = Array.from(Deno.readDirSync(folder), ({ name }) => name).filter((name) =>
    !name.startsWith(".") && !toolFolders.includes(name)
  ).sort();
  const { files = [], folders = [] } = Object.groupBy(names, (name) => {
    // A broken link is neither.
    const { isFile, isDirectory } = ignoring([Error], () => Deno.statSync(join(folder, name))) ?? {};
    return isFile ? "files" : isDirectory ? "folders" : "others";
  });
  return { files, folders };
}
