/** Changes of `--acme`, and early renewals. `World.pass` also checks the rules in `world.ts`. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { Random } from "../../../lib/simulator/random.ts";
import { dayMs, directory as real, hourMs, minuteMs, testDirectory as test } from "./authority.ts";
import { World } from "./world.ts";

const [club, bakery] = ["club.test", "bakery.test"];
const served = [club];

/** Restarts one server after the other, each with its authority. */
async function startWith(world: World, directories: readonly string[]): Promise<void> {
  for (const [server, directory] of directories.entries()) {
    await world.start(served, { server, directory });
    await world.pass(minuteMs, { served });
  }
}

function issuers({ authority }: World): string[] {
  return authority.issued.map(({ directory }) => directory);
}

Deno.test("a certificate is replaced once all servers name another authority, even by one with an earlier date", async () => {
  await using world = new World();
  await startWith(world, [test, test]);
  await startWith(world, [real]);
  assertEquals(issuers(world), [test]);
  for (let count = 0; count < 2; count++) await startWith(world, [real, real]);
  assertEquals([issuers(world), world.problems()], [[test, real], []]);
  assertEquals(world.issuerOf(world.stored(served)), real);
});

Deno.test("a certificate stays in use while the new authority fails, which is a problem", async () => {
  await using world = new World();
  await startWith(world, [test]);
  world.authority.isDown = true;
  await startWith(world, [real]);
  assertMatch(`${world.problems()[0]?.failure}`, /503/);
  world.authority.isDown = false;
  await world.pass(hourMs, { served });
  assertEquals([issuers(world), world.problems()], [[test, real], []]);
});

Deno.test("the unknown authority of an older release's certificate orders nothing", async () => {
  await using world = new World();
  world.orderAsRelease(served);
  await startWith(world, [test, test]);
  assertEquals(world.authority.orders, []);
});

Deno.test("a server with a test authority takes over no name, neither with a new name nor at a renewal", async () => {
  await using world = new World();
  await startWith(world, [real, real]);
  await world.start([club, bakery], { directory: test });
  await world.pass(200 * dayMs, { stepMs: 2 * dayMs, served: [club, bakery] });
  assert(world.authority.issued.every(({ names, directory }) => names.includes(club) === (directory === real)));
});

Deno.test("a dead server keeps its authority until it is forgotten, or the certificate is about to end", async () => {
  for (const isForgotten of [true, false]) {
    await using world = new World();
    await startWith(world, [test, test]);
    await world.killLast();
    await startWith(world, [real]);
    assertEquals(issuers(world), [test]);
    if (isForgotten) world.setMember("1", "forgotten");
    await world.pass(isForgotten ? 0 : 100 * dayMs, { stepMs: 2 * dayMs, served });
    assertEquals(issuers(world), [test, real]);
  }
});

Deno.test("a renewal window that stays in the past is followed at once, and then every second day", async () => {
  await using world = new World();
  world.authority.wantsRenewals = true;
  for (let count = 0; count < 5; count++) await startWith(world, [real, real]);
  assertEquals(world.authority.issued.length, 2);
  await world.pass(21 * dayMs, { served });
  assertEquals(world.authority.issued.length, 12);
});

for (let seed = 1; seed <= 5; seed++) {
  Deno.test(`a site stays up while its servers change their authorities and names (seed ${seed})`, async () => {
    await using world = new World();
    const random = new Random(`${seed}`);
    await startWith(world, [test, test, test]);
    for (let step = 0; step < 30; step++) {
      const flags = { server: random.integer(3), directory: random.chance(0.6) ? real : test };
      await world.start(random.chance(0.5) ? served : [club, bakery], flags);
      await world.pass(random.pick([minuteMs, dayMs, 20 * dayMs]), { stepMs: 2 * dayMs, served });
    }
  });
}
