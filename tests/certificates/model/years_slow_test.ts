/** Years of certificates, under the rules in `world.ts`. */
import { assert, assertEquals } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { Random } from "../../../lib/simulator/random.ts";
import { dayMs, faults, hourMs, minuteMs } from "./authority.ts";
import { manyNames, World } from "./world.ts";

const dead = "dead.example.org";
const served = manyNames(99);
const all = [dead, ...served];

for (
  const { what, flags, restartMs } of [
    { what: "one server", flags: [all], restartMs: 400 * dayMs },
    { what: "seven servers", flags: Array.from({ length: 7 }, () => all), restartMs: 100 * dayMs },
    {
      what: "three servers with other flags",
      flags: [all.slice(0, 20), all.slice(10), all.slice(0, 70)],
      restartMs: 5 * dayMs,
    },
    { what: "a server that restarts every four hours", flags: [all], restartMs: 4 * hourMs },
  ]
) {
  Deno.test(`100 names, one of them dead, stay within the limits for 400 days: ${what}`, async () => {
    await using world = new World();
    const { authority, now: start } = world;
    authority.failing.set(dead, "dns");
    while (world.now < start + 400 * dayMs) {
      for (const [server, names] of flags.entries()) await world.start(names, { server });
      if (authority.orders.length === 0) await world.pass(6 * hourMs, { stepMs: minuteMs, served });
      await world.pass(restartMs, { served });
    }
    assertEquals(world.problems().map(({ hosts }) => hosts), [dead]);
    const { issued, orders, failedValidations } = authority;
    assert(issued.length <= 7 * new Set(flags).size, "one certificate in 60 days for each set of names");
    console.log(
      `${what}: ${issued.length} certificates, ${orders.length} orders, ${failedValidations} failed validations`,
    );
  });
}

for (let seed = 1; seed <= 10; seed++) {
  Deno.test(`a site stays up while other names, flags and secrets change (seed ${seed})`, async () => {
    await using world = new World();
    const { authority } = world;
    const random = new Random(`${seed}`);
    const [first, others] = ["club.test", manyNames(random.between(2, 20))];
    const draw = () => random.shuffle([first, ...others.filter(() => random.chance(0.8))]);
    const flags = Array.from({ length: random.between(1, 3) }, draw);
    // In every second ring, one server is missing for the quorum.
    world.minCopies = flags.length + seed % 2;
    const startAll = async () => {
      for (const [server, names] of flags.entries()) await world.start(names, { server });
    };
    if (random.chance(0.5)) world.orderAsRelease(draw());
    await startAll();
    await world.pass();
    for (let step = 0; step < 30; step++) {
      const [name = "", server] = [random.pick(others), random.integer(flags.length)];
      if (random.chance(0.3)) authority.failing.set(name, random.pick(faults) ?? "dns");
      else authority.failing.delete(name);
      if (random.chance(0.4)) await world.start(flags[server] = draw(), { server });
      authority.isDown = !authority.isDown && random.chance(0.1);
      await world.pass(random.pick([minuteMs, hourMs, dayMs, 20 * dayMs]), { stepMs: 2 * dayMs, served: [first] });
    }
    authority.isDown = false;
    world.secret = new Secret(Secret.generate());
    await startAll();
    await world.pass(2 * dayMs, { served: [first] });
    await world.pass(0, { served: others.filter((name) => !authority.failing.has(name)) });
    authority.failing.clear();
    await world.pass(2 * dayMs);
    assertEquals(flags.flatMap((_, server) => world.problems(server)), []);
  });
}
