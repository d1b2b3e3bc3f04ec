/** One seed of each kind that `simulation_test.ts` leaves out. `simulation_slow_test.ts` plays the seeds from 1 on. */
import { seedKinds } from "../../lib/simulator/seed_kinds.ts";
import { assertHolds, quickKinds } from "./assert_holds.ts";

for (const kind of seedKinds.filter((kind) => !quickKinds.includes(kind))) {
  Deno.test(`the core passes all checks for one seed of the kind "${kind}"`, () => {
    assertHolds(0, kind);
  });
}
