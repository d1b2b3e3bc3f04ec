/** With `--json`, questions go to stderr, if that is a terminal. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { replaceMethod } from "../server/double.ts";
import { put } from "./history/trash/household.ts";
import { testAsOwner } from "./owner.ts";
import { useTerminal } from "./terminal.ts";

/** A terminal at stdin and stderr, at which the user types this text. Nothing may be asked on stdout. */
function typeAtStderr(text: string): Disposable & { readonly shown: string[] } {
  const [held, typed, shown] = [new DisposableStack(), [...Buffer.from(text)], new Array<string>()];
  const { questions } = held.use(useTerminal(true));
  held.defer(() => assertEquals(questions, []));
  held.use(replaceMethod(Deno.stderr, "isTerminal", () => () => true));
  held.use(replaceMethod(Deno.stderr, "writeSync", () => (bytes) => {
    shown.push(Buffer.from(bytes).toString());
    return bytes.length;
  }));
  held.use(replaceMethod(Deno.stdin, "readSync", () => (bytes) => {
    if (typed.length === 0) return null;
    bytes.set(typed.splice(0, 1));
    return 1;
  }));
  return Object.assign(held, { shown });
}

testAsOwner("with --json, only a yes at the terminal publishes a folder without index.html", async (owner) => {
  owner.save({ "taxes/tax.txt": "income" });
  for (const answer of ["n\n", "\n", ""]) {
    using terminal = typeAtStderr(answer);
    await assertRejects(() => owner.run("sync ~/taxes/ --json"), Error, "Nothing was synced");
    assertMatch(terminal.shown.join(), /has no index.html.*\? \[y\/N\] $/);
  }
  assertEquals(await owner.names(), []);
  using terminal = typeAtStderr("y\r\ny\n");
  await owner.run("sync ~/taxes/ --json");
  assertEquals(await owner.names(), ["www/tax.txt"]);
  await owner.run("purge www/ --json");
  assertEquals([terminal.shown.length, await owner.names()], [2, []]);
});

testAsOwner(
  "with --json and a redirected stderr, a command asks nothing, and takes that for no consent",
  async (owner) => {
    await put(owner, { "a/1": "1" });
    using terminal = useTerminal(true);
    using _ = replaceMethod(Deno.stderr, "isTerminal", () => () => false);
    for (const line of ["purge a/", "secret change"]) {
      await assertRejects(() => owner.run(`${line} --json`), Error, "--yes");
    }
    assertEquals([terminal.questions, await owner.names()], [[], ["a/1"]]);
    await owner.run("purge a/");
    assertEquals(terminal.questions.length, 1);
  },
);
