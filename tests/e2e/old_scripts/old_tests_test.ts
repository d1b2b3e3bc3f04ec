/** Runs the tests of the releases, with their manuals, against today's program and library. */
import { assert, assertNotEquals } from "@std/assert";
import { execFileSync } from "node:child_process";
import { existsSync, globSync, rmSync } from "node:fs";
import { posix } from "node:path";
import { fileURLToPath } from "node:url";
import { root } from "../../support/manual_pages.ts";
import { differences, type LastRelease, lastReleases } from "./differences.ts";
import { archiveOf, movedFiles, oldTests } from "./old_tests.ts";

for (const release of lastReleases) {
  const tests = unpackTests(release);
  for (const [file, names] of Object.entries(oldTests[release].files)) {
    await declareTests(new URL(file, tests), { names, release });
  }
}

/** Unpacks and patches the tests of a release. Returns their folder. */
function unpackTests(release: LastRelease): URL {
  const folder = new URL(`.cache/compat/${release}/`, root);
  const tests = new URL("tests/", folder);
  rmSync(folder, { recursive: true, force: true });
  Deno.mkdirSync(folder, { recursive: true });
  execFileSync("tar", ["-xzf", archiveOf(release), "-C", fileURLToPath(folder)]);
  const allowed = differences.flatMap((row) => row.release === release && row.patch ? [row.patch] : []);
  for (const [file, from, to] of [...oldTests[release].patches, ...allowed]) {
    rewrite(new URL(file, tests), (text) => {
      assertNotEquals(text.replace(from, to), text, `${file} of ${release} lacks ${from}`);
      return text.replace(from, to);
    });
  }
  for (const file of globSync("**/*.ts", { cwd: fileURLToPath(tests) })) {
    const old = new URL(file, tests);
    const resolve = (path: string) => {
      if (existsSync(new URL(path, old))) return path;
      const imported = posix.join(file, "..", path);
      return new URL(`tests/${movedFiles[imported] ?? imported}`, root).href;
    };
    rewrite(old, (text) => text.replaceAll(/(?<= from ")\.[^"]+/g, resolve));
  }
  return tests;
}

function rewrite(file: URL, change: (text: string) => string): void {
  Deno.writeTextFileSync(file, change(Deno.readTextFileSync(file)));
}

/** Imports a test file, and declares only the tests with these names. */
async function declareTests(file: URL, { names, release }: { names: RegExp; release: LastRelease }): Promise<void> {
  const { test } = Deno;
  let count = 0;
  const declare = (...args: readonly unknown[]) => {
    const parts = args.map((arg) =>
      typeof arg === "string" ? { name: arg } : typeof arg === "function" ? { fn: arg } : arg
    );
    const definition: Deno.TestDefinition = Object.assign({}, ...parts);
    if (!names.test(definition.name)) return;
    count++;
    test({ ...definition, name: `${definition.name} (${release})` });
  };
  Object.defineProperty(Deno, "test", { value: Object.assign(declare, test) });
  await import(file.href).finally(() => Object.defineProperty(Deno, "test", { value: test }));
  assert(count > 0, `${file} has no test ${names}`);
}
