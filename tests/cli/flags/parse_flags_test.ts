import { assertEquals } from "@std/assert";
import { nearest } from "../../../lib/cli/flags/parse_flags.ts";

const names = ["put", "get", "log", "list", "status", "verify", "locks", "port", "timeout", "quiet", "verbose"];

const cases: [string, string | undefined][] = [
  ["gte", "get"],
  ["prot", "port"],
  ["tiemout", "timeout"],
  ["stauts", "status"],
  ["LIST", "list"],
  ["lst", "list"],
  ["verb", "verbose"],
  ["port-number", "port"],
  ["getaways", undefined],
  ["ls", undefined],
  ["xyzzy", undefined],
  ["q", undefined],
  ["", undefined],
  ["x".repeat(1000), undefined],
];
for (const [typed, meant] of cases) {
  Deno.test(`nearest() suggests ${meant} for ${JSON.stringify(typed.slice(0, 20))}`, () => {
    assertEquals(nearest(typed, names), meant);
  });
}

Deno.test("nearest() prefers a flag with one other letter to a shorter flag", () => {
  assertEquals(nearest("keep-montly", ["keep", "keep-monthly"]), "keep-monthly");
});

Deno.test("nearest() suggests nothing if there are no candidates", () => {
  assertEquals(nearest("get", []), undefined);
});

Deno.test("the first letters of a flag suggest that flag, and not a longer one that begins with it", () => {
  assertEquals(nearest("sit", ["site-url", "site"]), "site");
});
