/**
 * The tests of the releases that compare no sentences, and so can run as they are. As a program, this file makes their
 * archives from git: `deno run -A tests/e2e/old_scripts/old_tests.ts`.
 */
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { root } from "../../support/manual_pages.ts";
import { type LastRelease, lastReleases, type Patch } from "./differences.ts";

interface OldTests {
  /** The files below `tests/`, each with the names of the tests to run. */
  readonly files: Readonly<Record<string, RegExp>>;
  /** Further files that they read. They import today's version of all others. */
  readonly needed: readonly string[];
  /** Follows changes of the code that is no public interface. A new expectation belongs into `differences.ts`. */
  readonly patches: readonly Patch[];
}

const since110: OldTests = {
  files: {
    "manual_test.ts": /^the (parser accepts|steps for the loss)/,
    "readme_test.ts": /Python client|^curl prints|accepts certificates/,
    "library/library_test.ts": /./,
    "e2e/clients/recipes_test.ts": /the recipes site,/,
    "e2e/servers/monitoring_test.ts": /./,
    "e2e/servers/same_settings_test.ts": /./,
  },
  needed: ["tests/support/manual_pages.ts", "test_files/index.html"],
  patches: [
    ["e2e/servers/monitoring_test.ts", '.includes("was stopped")', ' !== ""'],
  ],
};

export const oldTests: Readonly<Record<LastRelease, OldTests>> = {
  "31be1fd9": {
    files: {
      "manual_test.ts": /^the parser accepts/,
      "e2e/build/package_test.ts": /^the library/,
      "e2e/clients/recipes_test.ts": /./,
      "e2e/monitoring_test.ts": /./,
    },
    needed: [],
    patches: [
      ["manual_test.ts", /(import .*\/lib\/cli\/.*\n)+/, 'import { parseWords } from "./cli/parse.ts";\n'],
      ["manual_test.ts", /if \(name === "secret".*?\n}/s, "assert(await parseWords([name, ...args]));\n}"],
      // Keeps only the step about the library, and installs only that.
      [
        "e2e/build/package_test.ts",
        /testOnMachine\(.*(await t.step\("and a library.*?\n {2}}\);).*"npm"\)\);/s,
        `import { installLibrary } from "../old_scripts/install_library.ts";
        testOnMachine("the library works", async (machine, t) => {
          await installLibrary(machine.path("npm/lib"));
          $1
        }, needsProgram("node"));`,
      ],
    ],
  },
  "bc8057f2": {
    files: {
      "exports_test.ts": /./,
      "manual_test.ts": /^the (parser accepts|steps for the loss)/,
      "readme_test.ts": /Python client|^curl prints|accepts certificates/,
      "library/library_test.ts": /./,
      "e2e/library/library_test.ts": /changes no global object/,
      "e2e/clients/recipes_test.ts": /the recipes site,/,
      "e2e/clients/restic_test.ts": /manual's flags/,
      "e2e/monitoring_test.ts": /./,
      "e2e/same_settings_test.ts": /./,
    },
    needed: ["tests/manual_pages.ts", "test_files/index.html"],
    patches: [
      ["e2e/monitoring_test.ts", '.includes("was stopped")', ' !== ""'],
      [
        "e2e/clients/restic_test.ts",
        /assertStringIncludes\(await (\w+)\.text\(\).*/g,
        "assertEquals(Math.floor($1.status / 100), 4, await $1.text());",
      ],
    ],
  },
  "c5a9f00d": {
    files: {
      "manual_test.ts": /^the (parser accepts|steps for the loss)/,
      "readme_test.ts": /Python client|^curl prints|accepts certificates/,
      "library/library_test.ts": /./,
      "e2e/clients/recipes_test.ts": /the recipes site,/,
      "e2e/monitoring_test.ts": /./,
      "e2e/same_settings_test.ts": /./,
    },
    needed: ["tests/manual_pages.ts", "test_files/index.html"],
    patches: [
      ["e2e/monitoring_test.ts", '.includes("was stopped")', ' !== ""'],
    ],
  },
  "95fd062a": since110,
  "bf8c8f81": since110,
  "068f894a": since110,
};

/** The files that old tests import, and that have moved: their paths below `tests/`, then and today. */
export const movedFiles: Readonly<Record<string, string>> = {
  "eventually.ts": "support/eventually.ts",
  "free_port.ts": "support/free_port.ts",
  "own_network.ts": "support/own_network.ts",
  "permission.ts": "support/permission.ts",
  "tls/authority.ts": "support/certificate_authority.ts",
};

/** The archive with the manual of a release, and with these tests. */
export function archiveOf(release: LastRelease): string {
  return fileURLToPath(new URL(`${release}.tar.gz`, import.meta.url));
}

for (const release of import.meta.main ? lastReleases : []) {
  const { files, needed } = oldTests[release];
  const paths = ["README.md", "docs/*.md", ...needed, ...Object.keys(files).map((file) => `tests/${file}`)];
  execFileSync("git", ["archive", "--output", archiveOf(release), release, ...paths], { cwd: fileURLToPath(root) });
}
