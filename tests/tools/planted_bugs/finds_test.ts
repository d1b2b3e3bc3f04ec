import { assertEquals } from "@std/assert";
import { plantedBugs } from "../../histories/planted_bugs.ts";
import { mutants } from "../../simulator/mutants/mutants.ts";
import { needs } from "../../support/permission.ts";
import { readFinds } from "./finds.ts";

Deno.test("every planted bug has a stored find: `deno task planted --save NAME` adds it", needs("read"), () => {
  const names = [...plantedBugs, ...mutants].map(({ name }) => name);
  assertEquals([...readFinds().keys()].sort(), names.sort());
});
