/**
 * The tests of the last release that compare no sentences, and so can run as they are. As a program, this file makes
 * their archive from git: `deno run -A tests/e2e/old_scripts/old_tests.ts`.
 */
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { root } from "../../support/manual_pages.ts";
import { lastRelease, type Patch } from "./differences.ts";

/** The files below `tests/`, each with the names of the tests to run. */
export const oldTests: Readonly<Record<string, RegExp>> = {
  "manual_test.ts": /^the (parser accepts|steps for the loss)/,
  "readme_test.ts": /Python client|^curl prints|accepts certificates/,
  "library/library_test.ts": /./,
  "e2e/clients/recipes_test.ts": /the recipes site,/,
  "e2e/servers/monitoring_test.ts": /./,
  "e2e/servers/same_settings_test.ts": /./,
};

/** Further files that they read. They import today's version of all others. */
const needed = ["README.md", "docs/*.md", "tests/support/manual_pages.ts", "test_files/index.html"];

/** Follows changes of the code that is no public interface. A new expectation belongs into `differences.ts`. */
export const patches: readonly Patch[] = [
  ["manual_test.ts", "lib/sync/backup/kept_backups.ts", "lib/features/backup/kept_backups.ts"],
];

/** The archive with the manual of the release, and with these tests. */
export const archive = fileURLToPath(new URL(`${lastRelease}.tar.gz`, import.meta.url));

if (import.meta.main) {
  const paths = [...needed, ...Object.keys(oldTests).map((file) => `tests/${file}`)];
  execFileSync("git", ["archive", "--output", archive, lastRelease, ...paths], { cwd: fileURLToPath(root) });
}
