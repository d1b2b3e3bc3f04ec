/** Tests that docs/performance.md and the bench know the same comparisons. */
import { assertEquals } from "@std/assert";
import { needs } from "../../support/permission.ts";
import { comparisons } from "./compare/comparisons.ts";

const page = new URL("../../../docs/performance.md", import.meta.url);

Deno.test({
  name: "docs/performance.md names every comparison, so that a reader can repeat it",
  ...needs("read"),
  fn() {
    const text = Deno.readTextFileSync(page);
    assertEquals([...comparisons.keys()].filter((name) => !text.includes(`\`${name}\``)), []);
  },
});
