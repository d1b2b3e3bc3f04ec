/**
 * Loads many test files into one process: `deno task test` runs the files in `tests/parts/`, and each of them loads its
 * share of all test files. `deno test` loads all modules again for each file, which takes longer than most tests.
 */
import { globSync } from "node:fs";
import { basename } from "node:path";
import { fileURLToPath } from "node:url";
import slowFiles from "./slow_files.json" with { type: "json" };

const cwd = fileURLToPath(new URL("./", import.meta.url));

/**
 * The seconds that slow files take while all parts run on two cores. Rough figures are enough: they only decide which
 * part gets a file.
 */
const secondsByFile: ReadonlyMap<string, number> = new Map(Object.entries(slowFiles));

/** The same for all other files. */
const secondsDefault = 0.5;

/**
 * Imports a share of the test files, without those in `tests/e2e/`, which take long.
 *
 * @param part The URL of a file in `tests/parts/`. All these files get shares that take about the same time.
 */
export async function loadPart(part: string): Promise<void> {
  const parts = globSync("parts/*.ts", { cwd }).map((path) => basename(path)).sort();
  const files = globSync("**/*_test.ts", { cwd, exclude: ["e2e/**"] }).sort();
  const share = shareOut(files, parts.length)[parts.indexOf(basename(part))];
  if (share === undefined) throw new Error(`${part} is not in tests/parts/`);
  for (const file of share) await import(`./${file}`);
}

/**
 * Gives each file, the slowest first, to the share that takes the least time so far. The slowest file of a share runs
 * last: it computes all the time, so the cores stay busy when other shares have ended.
 */
function shareOut(files: readonly string[], count: number): string[][] {
  const shares = Array.from({ length: count }, () => ({ files: [] as string[], seconds: 0 }));
  for (const file of files.toSorted((a, b) => secondsOf(b) - secondsOf(a))) {
    const shortest = shares.reduce((a, b) => b.seconds < a.seconds ? b : a);
    shortest.files.push(file);
    shortest.seconds += secondsOf(file);
  }
  return shares.map(({ files }) => [...files.slice(1).sort(), ...files.slice(0, 1)]);
}

function secondsOf(file: string): number {
  return secondsByFile.get(file) ?? secondsDefault;
}
