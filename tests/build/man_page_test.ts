/** The man page has every command and flag. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { makeManPage } from "../../lib/build/man_page.ts";
import { commandGroups } from "../../lib/cli/overview.ts";
import { helpOn } from "../../lib/cli/ring_command.ts";

Deno.test("the man page has every command and every flag of the help", async () => {
  const page = (await makeManPage()).replaceAll("\\-", "-");
  for (const name of Object.values(commandGroups).flat()) {
    assertStringIncludes(page, `.SS ring ${name}\n`);
    for (const [flag] of (await helpOn(name)).matchAll(/--[a-z-]+/g)) {
      assertStringIncludes(page, flag);
    }
  }
});

Deno.test("no text of the help becomes a request of roff", async () => {
  const requests = new Set((await makeManPage()).match(/^[.']\S*/gm));
  assertEquals([...requests].sort(), [".PP", ".SH", ".SS", ".TH", ".TP", ".fi", ".nf"]);
});
