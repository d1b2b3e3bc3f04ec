/**
 * Writes `quick_files.ts`, which `deno task test` does before it runs them. `deno test` without flags needs this list,
 * because it may not read folders. With `--check`, only fails if the list is out of date.
 */
import { globSync } from "node:fs";
import { fileURLToPath } from "node:url";
import config from "../../deno.json" with { type: "json" };

const cwd = fileURLToPath(new URL("../", import.meta.url));
const paths = globSync("**/*_test.ts", { cwd, exclude: ["e2e/**", "**/*_slow_test.ts"] }).map((path) =>
  path.replaceAll("\\", "/")
) // The files that `deno.json` names have processes of their own.
  .filter((path) => !config.test.include.includes(`tests/${path}`)).sort();
const text = `\
// deno-fmt-ignore-file
/** The quick test files that \`parts/\` loads. Do not edit: \`deno task test:list\` writes this file. */
export const quickFiles = {
${paths.map((path) => `  "${path}": () => import("../${path}"),`).join("\n")}
};
`;

const list = new URL("./quick_files.ts", import.meta.url);
if (Deno.readTextFileSync(list) !== text) {
  if (Deno.args.includes("--check")) {
    console.error("tests/parts/quick_files.ts is out of date. Run `deno task test:list`, and commit it.");
    Deno.exit(1);
  }
  Deno.writeTextFileSync(list, text);
}
