/** One seed of three kinds. `kinds_slow_test.ts` has the other kinds, and `deno task sim` plays any number. */
import { assertHolds, quickKinds } from "./assert_holds.ts";

for (const kind of quickKinds) {
  Deno.test(`the core passes all checks for one seed of the kind "${kind}"`, () => {
    assertHolds(0, kind);
  });
}
