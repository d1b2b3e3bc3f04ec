/** The list of the tests with real processes that CI plays for each commit. */
import { assertEquals } from "@std/assert";
import { existsSync } from "node:fs";
import { commands } from "../../../lib/cli/commands.ts";
import { readPage, root } from "../../support/manual_pages.ts";
import { needs } from "../../support/permission.ts";

Deno.test(".ci/e2e_sample.txt names an existing test for each command", needs("read"), () => {
  const rows = readPage(".ci/e2e_sample.txt").match(/^tests\/.*/gm)?.map((line) => line.split(/ +/)) ?? [];
  assertEquals(rows.filter(([path = ""]) => !existsSync(new URL(path, root))), []);
  assertEquals(rows.flatMap(([, ...names]) => names).sort(), commands.map(({ name }) => name).sort());
});
