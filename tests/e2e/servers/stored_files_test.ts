/** A short run of `deno task fuzz --only files`. */
import { assertEquals } from "@std/assert";
import { fuzzStoredFiles } from "../../tools/fuzz/stored_files.ts";
import { testOnMachine } from "../test_on_machine.ts";

testOnMachine("mutated rules, photos and internal files stop no server, also at its next start", async () => {
  assertEquals(await fuzzStoredFiles({ seed: "1", frames: 30, print() {} }), []);
});
