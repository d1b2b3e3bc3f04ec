/** Runs the tests of the last release, with its manual, against today's program and library. */
import { assert, assertNotEquals } from "@std/assert";
import { execFileSync } from "node:child_process";
import { existsSync, globSync, rmSync } from "node:fs";
import { posix } from "node:path";
import { fileURLToPath } from "node:url";
import { root } from "../../support/manual_pages.ts";
import { differences, lastRelease } from "./differences.ts";
import { archive, oldTests, patches } from "./old_tests.ts";

const unpacked = unpackTests();
for (const [file, names] of Object.entries(oldTests)) await declareTests(new URL(file, unpacked), names);

/** Unpacks and patches the tests of the release. Returns their folder. */
function unpackTests(): URL {
  const folder = new URL(`.cache/compat/${lastRelease}/`, root);
  const tests = new URL("tests/", folder);
  rmSync(folder, { recursive: true, force: true });
  Deno.mkdirSync(folder, { recursive: true });
  execFileSync("tar", ["-xzf", archive, "-C", fileURLToPath(folder)]);
  const allowed = differences.flatMap(({ patch }) => patch ? [patch] : []);
  for (const [file, from, to] of [...patches, ...allowed]) {
    rewrite(new URL(file, tests), (text) => {
      assertNotEquals(text.replace(from, to), text, `${file} of ${lastRelease} lacks ${from}`);
      return text.replace(from, to);
    });
  }
  for (const file of globSync("**/*.ts", { cwd: fileURLToPath(tests) })) {
    const old = new URL(file, tests);
    const resolve = (path: string) => {
      if (existsSync(new URL(path, old))) return path;
      return new URL(`tests/${posix.join(file, "..", path)}`, root).href;
    };
    rewrite(old, (text) => text.replaceAll(/(?<= from ")\.[^"]+/g, resolve));
  }
  return tests;
}

function rewrite(file: URL, change: (text: string) => string): void {
  Deno.writeTextFileSync(file, change(Deno.readTextFileSync(file)));
}

/** Imports a test file, and declares only the tests with these names. */
async function declareTests(file: URL, names: RegExp): Promise<void> {
  const { test } = Deno;
  let count = 0;
  const declare = (...args: readonly unknown[]) => {
    const parts = args.map((arg) =>
      typeof arg === "string" ? { name: arg } : typeof arg === "function" ? { fn: arg } : arg
    );
    const definition: Deno.TestDefinition = Object.assign({}, ...parts);
    if (!names.test(definition.name)) return;
    count++;
    test({ ...definition, name: `${definition.name} (${lastRelease})` });
  };
  Object.defineProperty(Deno, "test", { value: Object.assign(declare, test) });
  await import(file.href).finally(() => Object.defineProperty(Deno, "test", { value: test }));
  assert(count > 0, `${file} has no test ${names}`);
}
