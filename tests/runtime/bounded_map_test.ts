import { assert, assertEquals } from "@std/assert";
import { BoundedMap } from "../../lib/runtime/bounded_map.ts";

Deno.test("a full BoundedMap drops the entry that was set or read longest ago", () => {
  const map = new BoundedMap<string, number>(3);
  for (const key of ["a", "b", "c", "a", "d"]) map.set(key, 1);
  assertEquals([...map.keys()].sort(), ["a", "c", "d"]);
  map.get("c");
  map.set("e", 1);
  assertEquals([...map.keys()].sort(), ["c", "d", "e"]);
});

Deno.test("a large BoundedMap stays full, and keeps the newest entries", () => {
  const map = new BoundedMap<number, number>(10_000);
  for (let key = 0; key < 25_003; key++) assert(map.set(key, key).size <= 10_000);
  assert(map.size === 10_000 && map.has(25_003 - map.size));
});
