import { assert, assertEquals } from "@std/assert";
import { globSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { needs } from "../../support/permission.ts";

const lib = fileURLToPath(new URL("../../../lib/", import.meta.url));

/** The modules whose code a module loads at its start. Imports of only types count in `files/` alone. */
function importsOf(path: string, source: string): readonly string[] {
  const statements = source.matchAll(/^(?:import|export) ([^;"]*)"(\.[^"]+\.ts)";/gm);
  return statements
    .filter(([, names = ""]) => /^files[/\\]/.test(path) || !/^type |^\{(\s*type [^,}]+,?)+\s*\} from $/.test(names))
    .map(([, , specifier = ""]) => join(dirname(path), specifier))
    .toArray();
}

/** Finds a circle by a depth-first search. Returns its modules, or none. */
function findCircle(imports: ReadonlyMap<string, readonly string[]>): readonly string[] {
  const seen = new Set<string>();
  const search = (path: string, trail: readonly string[]): readonly string[] => {
    if (trail.includes(path)) return trail.slice(trail.indexOf(path));
    if (seen.has(path)) return [];
    seen.add(path);
    return (imports.get(path) ?? []).flatMap((next) => search(next, [...trail, path]));
  };
  return [...imports.keys()].flatMap((path) => search(path, []));
}

Deno.test("a circle of imports is found, unless one of them is only of types and outside files/", () => {
  const circleWith = (source: string) => findCircle(new Map([["a.ts", ["b.ts"]], ["b.ts", importsOf("b.ts", source)]]));
  assertEquals(circleWith('import { type A, a } from "./a.ts";'), ["a.ts", "b.ts"]);
  assertEquals(circleWith('import type { A } from "./a.ts";'), []);
  assertEquals(circleWith('import { type A, type B } from "./a.ts";'), []);
  assertEquals(importsOf("files/b.ts", 'import type { A } from "./a.ts";'), [join("files", "a.ts")]);
});

Deno.test({
  name: "the modules of lib/ import each other in no circle",
  ...needs("read"),
  fn() {
    const paths = globSync("**/*.ts", { cwd: lib });
    assert(paths.length > 100);
    const imports = new Map(paths.map((path) => [path, importsOf(path, Deno.readTextFileSync(join(lib, path)))]));
    assertEquals(findCircle(imports), []);
  },
});
