import { assertRejects, assertThrows } from "@std/assert";
import { OutputClosedError, printLine, writeOutput } from "../../lib/cli/output.ts";
import { LocalError } from "../../lib/sync/local_error.ts";
import { replaceMethod } from "../server/double.ts";

const failures: readonly [what: string, make: () => Error][] = [
  ["a closed pipe", () => new Deno.errors.BrokenPipe("Broken pipe")],
  // The error of Deno 2.9.
  ["a closed terminal", () => Object.assign(new Error("os error 5"), { code: "EIO" })],
];
for (const [what, make] of failures) {
  Deno.test(`writing to ${what} throws an OutputClosedError`, async () => {
    using _sync = replaceMethod(Deno.stdout, "writeSync", () => () => {
      throw make();
    });
    using _async = replaceMethod(Deno.stdout, "write", () => () => Promise.reject(make()));
    assertThrows(() => printLine("ring"), OutputClosedError);
    await assertRejects(() => writeOutput(new Uint8Array(1)), OutputClosedError);
  });
}

Deno.test("a full disk or quota is reported in a readable sentence", () => {
  for (const reason of ["No space left on device (os error 28)", "Disk quota exceeded (os error 122)"]) {
    using _ = replaceMethod(Deno.stdout, "writeSync", () => () => {
      throw new Error(reason);
    });
    const sentence = `Cannot write to stdout: ${reason.charAt(0).toLowerCase()}${reason.slice(1)}`;
    assertThrows(() => printLine("ring"), LocalError, sentence.replace(/ \(.*/, ""));
  }
});
