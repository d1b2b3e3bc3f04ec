/** Loads many test files into one process. Deno would load all modules again for each, which takes longer than most tests. */
import "../support/guard.ts";

/** Functions that import test files, by their paths. */
export type TestFiles = Readonly<Record<string, () => Promise<unknown>>>;

/** Imports the files. A file that cannot be loaded becomes a test that fails. */
export async function loadPart(files: TestFiles): Promise<void> {
  for (const [path, load] of Object.entries(files)) {
    await load().catch((error) => Deno.test(`${path} can be loaded`, () => Promise.reject(error)));
  }
}
