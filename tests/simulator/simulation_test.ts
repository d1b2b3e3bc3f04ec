/** One seed of each kind. `simulation_slow_test.ts` plays the seeds from 1 on, and `deno task sim` any number. */
import { seedKinds } from "../../lib/simulator/seed_kinds.ts";
import { assertHolds } from "./assert_holds.ts";

for (const kind of seedKinds) {
  Deno.test(`the core passes all checks for one seed of the kind "${kind}"`, () => {
    assertHolds(0, kind);
  });
}
