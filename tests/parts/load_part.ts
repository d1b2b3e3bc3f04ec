/**
 * Loads many test files into one process. Deno would load all modules again for each file, which takes longer than most
 * tests. So `deno test` runs the numbered files of this folder, and each loads its share of the quick test files.
 */
import "../support/guard.ts";

/** Functions that import test files, by their paths. */
export type TestFiles = Readonly<Record<string, () => Promise<unknown>>>;

/** The number of those files: more than there are cores, because tests often wait. */
export const partCount = 6;

/**
 * Imports every sixth file. A file that cannot be loaded becomes a test that fails.
 *
 * @param part From 1 to {@linkcode partCount}.
 */
export async function loadPart(files: TestFiles, part: number): Promise<void> {
  const share = Object.entries(files).filter((_, index) => index % partCount === part - 1);
  for (const [path, load] of share) {
    await load().catch((error) => Deno.test(`${path} can be loaded`, () => Promise.reject(error)));
  }
}
