/** `.ci/stores`: runs the tests of mounted folders against each real store that is installed. */
import { isInstalled, startRealStore, storeNames } from "./real_stores.ts";

const files = ["tests/features/buckets/mounts_slow_test.ts", "tests/features/buckets/store_habits_slow_test.ts"];

for (const name of storeNames) {
  if (Deno.args.length > 0 && !Deno.args.includes(name)) continue;
  console.info(isInstalled(name) ? name : `${name} is not installed`);
  if (!isInstalled(name)) continue;
  await using store = await startRealStore(name);
  const { success } = await new Deno.Command(Deno.execPath(), {
    args: ["test", "-A", "--no-check", "--reporter=dot", ...files],
    env: { TEST_STORE: JSON.stringify({ name, ...store }) },
  }).spawn().status;
  if (!success) Deno.exitCode = 1;
}
