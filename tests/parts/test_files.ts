/** Finds test files, divides them into parts, and writes the module that loads a part. */
import { globSync } from "node:fs";
import { relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";

/** The project's folder. All paths here begin at it. */
export const root = fileURLToPath(new URL("../../", import.meta.url));

/** The folders that are a part each. All other files form one more part. The longest parts begin first. */
const partFolders = ["server", "web", "histories", "features", "sync", "storage", "cli", "ring", "protocol"].map((
  name,
) => `tests/${name}/`);

/** The files of one part. */
export interface Share {
  /** The folder that has them all; absent for the part with the remaining files. */
  readonly folder: string | undefined;
  readonly files: readonly string[];
}

/** These files, and the quick test files in these folders; without a path, all quick test files. */
export function findTestFiles(paths: readonly string[] = []): readonly string[] {
  const fromRoot = (path: string) => relative(root, path).replaceAll("\\", "/");
  const isQuick = (path: string) => !path.startsWith("tests/e2e/") && !path.endsWith("_slow_test.ts");
  const files = (paths.length === 0 ? [resolve(root, "tests")] : paths).flatMap((path) =>
    Deno.statSync(path).isFile
      ? fromRoot(path)
      : globSync("**/*_test.ts", { cwd: path }).map((file) => fromRoot(resolve(path, file))).filter(isQuick)
  );
  return [...new Set(files)].sort();
}

/** Divides files by their folders, so that a new file moves no other one to another part. */
export function divide(files: readonly string[]): readonly Share[] {
  const groups = Map.groupBy(files, (path) => partFolders.find((folder) => path.startsWith(folder)));
  return [undefined, ...partFolders].map((folder) => ({ folder, files: groups.get(folder) ?? [] }))
    .filter(({ files }) => files.length > 0);
}

/** The source of a module that loads these files. `specifierOf` says how it imports a path. */
export function sourceOfPart(paths: readonly string[], specifierOf: (path: string) => string): string {
  const quote = (path: string) => JSON.stringify(specifierOf(path));
  const lines = paths.map((path) => `  ${JSON.stringify(path)}: () => import(${quote(path)}),\n`);
  return `import { loadPart } from ${quote("tests/parts/load_part.ts")};\n\nawait loadPart({\n${lines.join("")}});\n`;
}
