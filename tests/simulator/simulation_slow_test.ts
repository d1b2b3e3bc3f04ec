import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { plantedBugs } from "../../lib/simulator/planted_bug.ts";
import { type SeedKind, seedKinds } from "../../lib/simulator/seed_kinds.ts";
import { simulate } from "../../lib/simulator/simulation.ts";
import { assertHolds, untraced } from "./assert_holds.ts";
import { isNew, seedsBetween } from "./seeds.ts";

/** How many seeds are run here. `.ci/run --all` goes on from there. */
const plainSeeds = 20;
/** The same for clients that change the same files. */
const contestSeeds = 5;
/** How many seeds are run with servers in different places. */
const linkSeeds = 20;
/** How many seeds are run with an old disk. */
const oldDiskSeeds = 50;
/** How many seeds it may take to find a planted bug. */
const seedsToFindMax = 100;

function assertAllHold(kind: SeedKind, last: number): void {
  for (const { seed } of seedsBetween(1, last, { kind }).filter(isNew)) assertHolds(seed, kind);
}

Deno.test("two runs of one seed give the same trace", () => {
  const hashes = () => seedKinds.map((kind) => simulate(1, { kind }).hash);
  assertEquals(hashes(), hashes());
  assertNotEquals(simulate(1).hash, simulate(2).hash);
});

Deno.test(`the core passes all checks for the seeds 1 to ${plainSeeds}`, () => {
  assertAllHold("plain", plainSeeds);
});

Deno.test(`the core passes all checks with servers in different places, for the seeds 1 to ${linkSeeds}`, () => {
  assertAllHold("links", linkSeeds);
});

Deno.test(`conditional writes pass all checks, for the seeds 1 to ${contestSeeds}`, () => {
  assertAllHold("contest", contestSeeds);
});

Deno.test(`versions that are added before others pass all checks, for the seeds 1 to ${contestSeeds}`, () => {
  assertAllHold("losers", contestSeeds);
  const { statistics } = simulate(1, { kind: "losers" });
  const count = new Map(statistics.reached).get("a version is added before another one");
  assertNotEquals(count, 0);
});

Deno.test(`rings with hidden servers pass all checks, for the seeds 1 to ${contestSeeds}`, () => {
  assertAllHold("hidden", contestSeeds);
});

Deno.test(`no client gets a lock that another one holds, for the seeds 1 to ${contestSeeds}`, () => {
  assertAllHold("locks", contestSeeds);
});

Deno.test("no deleted file comes back with an old disk, in the seeds that have one", () => {
  let count = 0;
  for (let seed = 1; seed <= oldDiskSeeds; seed++) {
    const { failure, statistics } = simulate(seed, { faults: [], hasOldDisk: true, ...untraced });
    if (failure !== undefined) throw new Error(`Seed ${seed} fails: ${failure.message}`);
    count += new Map(statistics.faults).get("old disk") ?? 0;
  }
  assert(count > 0, "no seed has had an old disk");
});

for (const { name, check, createCore } of plantedBugs) {
  Deno.test(`the simulator finds a planted bug: ${name}`, () => {
    const found = new Set<string>();
    for (let seed = 1; seed <= seedsToFindMax && !found.has(check); seed++) {
      const { failure } = simulate(seed, { createCore, ...untraced });
      if (failure !== undefined) found.add(failure.check);
    }
    assert(found.has(check), `${seedsToFindMax} seeds failed only in: ${[...found].join()}`);
  });
}
