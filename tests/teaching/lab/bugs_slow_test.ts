/** The planted bugs of the lab, and the promises that they break. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { bugs } from "../../../lib/teaching/lab/bugs.ts";
import { freshRing } from "../../../lib/teaching/lab/experiment.ts";
import { promiseOf, promises } from "../../../lib/teaching/lab/promises.ts";
import { Run } from "../../../lib/teaching/lab/run.ts";
import { needs } from "../../support/permission.ts";

const simulator = new URL("../../../lib/simulator/", import.meta.url);

/** Longer than any bug needs to break a promise, in milliseconds. */
const longMs = 40_000;

for (const { key, name, shownBy } of bugs) {
  Deno.test(`the bug "${name}" breaks a promise, and the same actions without it do not`, () => {
    const experiment = { ...freshRing(), actions: shownBy };
    const run = new Run({ ...experiment, bug: key });
    run.advance(longMs);
    assert(run.broken !== undefined && promiseOf(run.broken.check) !== undefined);
    const withoutBug = new Run(experiment);
    withoutBug.advance(longMs);
    assertEquals(withoutBug.broken, undefined);
  });
}

Deno.test("a ring that loses tombstones keeps running until a deleted file comes back", () => {
  const bug = bugs.find(({ key }) => key === "tombstones");
  const run = new Run({ ...freshRing(), bug: "tombstones", actions: bug?.shownBy ?? [] });
  const holders = () => run.world.servers.filter(({ disk }) => disk.look("index.html")).length;
  run.advance(7000);
  assertEquals([run.broken, holders()], [undefined, 1]);
  run.advance(longMs);
  assertEquals([run.broken?.check, holders()], ["deleted", 2]);
  assertMatch(run.broken?.message ?? "", /^The deleted file "index.html" is back: /);
});

Deno.test({
  name: "every check of the simulator belongs to one promise",
  ...needs("read"),
  fn: async () => {
    const names = new Set<string>();
    for (const folder of ["", "checks/", "network/"]) {
      for await (const { name } of Deno.readDir(new URL(folder, simulator))) {
        if (!name.endsWith(".ts")) continue;
        const text = await Deno.readTextFile(new URL(folder + name, simulator));
        const calls = text.matchAll(/(?:\bfail|Failure)\(\s*"(\w+)"/g);
        for (const [, check = ""] of calls) names.add(check);
      }
    }
    assert(names.size > 15, [...names].join());
    for (const name of names) {
      assertEquals(promises.filter(({ checks }) => checks.includes(name)).length, 1, name);
    }
  },
});
