import { assertEquals, assertNotEquals, assertThrows } from "@std/assert";
import { needs } from "../../support/permission.ts";
import { applyMutant, type Mutant } from "./mutant.ts";
import { mutants } from "./mutants.ts";

const mutant: Mutant = { name: "less is more", file: "a.ts", find: "a < b", replace: "a > b" };

Deno.test("applyMutant() replaces a text that occurs once", () => {
  assertEquals(applyMutant(mutant, "return a < b;"), "return a > b;");
});

Deno.test("applyMutant() also applies the additional patches of a mutant", () => {
  const both = { ...mutant, also: [{ find: "b;", replace: "c;" }] };
  assertEquals(applyMutant(both, "return a < b;"), "return a > c;");
});

Deno.test("applyMutant() finds a text in another layout", () => {
  const [oneLine, broken] = ["f(a, b)", "f(\n  a,\n  b,\n)"];
  assertEquals(applyMutant({ ...mutant, find: oneLine, replace: "g()" }, `${broken};`), "g();");
  assertEquals(applyMutant({ ...mutant, find: broken, replace: "g()" }, `${oneLine};`), "g();");
});

for (const text of ["return a;", "a < b || a < b"]) {
  Deno.test(`applyMutant() refuses to plant a bug in "${text}"`, () => {
    assertThrows(() => applyMutant(mutant, text), Error, 'Cannot plant "less is more" in a.ts');
  });
}

Deno.test({
  name: "every mutant can be planted",
  ...needs("read"),
  fn: () => {
    for (const mutant of mutants) {
      const file = new URL(`../../../${mutant.file}`, import.meta.url);
      assertNotEquals(applyMutant(mutant, Deno.readTextFileSync(file)), mutant.find);
    }
  },
});

Deno.test("every mutant has a unique name, and changes the code", () => {
  assertEquals(new Set(mutants.map(({ name }) => name)).size, mutants.length);
  assertEquals(mutants.filter(({ find, replace }) => find === replace), []);
});
