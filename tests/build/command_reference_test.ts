import { assertEquals, assertStringIncludes } from "@std/assert";
import { makeReference, referenceUrl } from "../../lib/build/command_reference.ts";
import { manualOf } from "../../lib/cli/command.ts";
import { commands } from "../../lib/cli/commands.ts";
import { flagText } from "../../lib/cli/flags/help.ts";
import { flagsOf } from "../../lib/cli/flags/parse_flags.ts";
import { needsLinux } from "../support/system.ts";

const onLinux = needsLinux("the default addresses in the manual", "read");

Deno.test("the reference of commands is up to date: otherwise type `deno task reference`", onLinux, async () => {
  assertEquals(await Deno.readTextFile(referenceUrl), await makeReference());
});

Deno.test("the reference has each flag in the section of its command, or among the common ones", async () => {
  const [common = "", ...sections] = (await makeReference()).split(/^### (?=ring )/m);
  for (const row of commands) {
    const own = sections.find((section) => section.startsWith(`ring ${row.name}\n`));
    for (const flag of flagsOf(await manualOf(row, commands))) {
      assertStringIncludes(common + own, `| \`${flagText(flag).trim()}\` |`, row.name);
    }
  }
});
