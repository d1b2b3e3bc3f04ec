/** Says once what `deno test` without flags has left out. */
import { assertEquals } from "@std/assert";
import config from "../../deno.json" with { type: "json" };
import { hasNoPermission } from "./permission.ts";

const task = "test";
const isPlain = hasNoPermission();

Deno.test("the task that runs the ignored tests exists", () => {
  assertEquals(task in config.tasks, true);
  if (!isPlain) return;
  console.info(
    "The ignored tests need files, loopback addresses or other programs, and `deno test` " +
      `has no permission for these. To run them, type: deno task ${task}`,
  );
});
