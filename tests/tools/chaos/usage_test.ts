import { assertEquals, assertStringIncludes } from "@std/assert";
import { excessOf, greatest } from "./usage.ts";

const mebibyte = 1024 * 1024;
const warm = { memory: 90 * mebibyte, descriptors: 30 };

Deno.test("excessOf() accepts a process that has grown only a little", () => {
  assertEquals(excessOf({ warm, peak: warm }), undefined);
  assertEquals(excessOf({ warm, peak: { memory: 100 * mebibyte, descriptors: 40 } }), undefined);
});

Deno.test("excessOf() reports a process whose memory has grown", () => {
  const peak = { ...warm, memory: 300 * mebibyte };
  assertStringIncludes(excessOf({ warm, peak }) ?? "", "grew from 90 MiB to 300 MiB");
});

Deno.test("excessOf() reports a process with too many open files", () => {
  const peak = { ...warm, descriptors: 500 };
  assertStringIncludes(excessOf({ warm, peak }) ?? "", "had 500 open descriptors");
});

Deno.test("greatest() returns the maximum of each value", () => {
  assertEquals(greatest({ memory: 1, descriptors: 4 }, { memory: 2, descriptors: 3 }), { memory: 2, descriptors: 4 });
});
