import { assertEquals } from "@std/assert";
import plugin from "./names.ts";

const cases: readonly [file: string, source: string, faults: number][] = [
  ["lib/files/access/key.ts", "name.normalize();", 1],
  ["lib/files/access/key.ts", 'record?.name.normalize("NFD");', 1],
  ["lib/files/access/key.ts", "toName(path);", 0],
  ["lib/protocol/records/name.ts", "path.normalize();", 0],
  ["lib/files/site/basic_auth.ts", "password.normalize();", 0],
  ["tests/files/change_test.ts", "name.normalize();", 0],
];

Deno.test("only the module of names normalizes paths", () => {
  for (const [file, source, faults] of cases) {
    assertEquals(Deno.lint.runPlugin(plugin, file, source).length, faults, `${source} in ${file}`);
  }
});
