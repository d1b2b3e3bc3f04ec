/** Tests that the pages about benchmarks and the bench know the same comparisons. */
import { assertEquals } from "@std/assert";
import { needs } from "../../support/permission.ts";
import { comparisons } from "./compare/comparisons.ts";

const pages = ["../../../docs/performance.md", "README.md"].map((path) => new URL(path, import.meta.url));

Deno.test({
  name: "docs/performance.md or the README names every comparison, so that a reader can repeat it",
  ...needs("read"),
  fn() {
    const text = pages.map((page) => Deno.readTextFileSync(page)).join();
    assertEquals([...comparisons.keys()].filter((name) => !text.includes(`\`${name}\``)), []);
  },
});
