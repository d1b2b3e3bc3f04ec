/** A question goes to stdout, so a command with `--json` acts as in a script. */
import { assertEquals, assertRejects } from "@std/assert";
import { put } from "./bin/household.ts";
import { testAsOwner } from "./owner.ts";
import { useTerminal } from "./terminal.ts";

testAsOwner("a command with --json asks nothing at a terminal, and takes that for no consent", async (owner) => {
  await put(owner, { "a/1": "1" });
  using terminal = useTerminal(true);
  for (const line of ["purge a/", "secret change"]) {
    await assertRejects(() => owner.run(`${line} --json`), Error, "--yes");
  }
  assertEquals([terminal.questions, await owner.names()], [[], ["a/1"]]);
  await owner.run("purge a/");
  assertEquals(terminal.questions.length, 1);
});
