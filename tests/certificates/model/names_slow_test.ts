/** Each site stands alone. `World.pass` also checks the rules in `world.ts`. */
import { assert, assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { pemBlocks } from "../../../lib/protocol/wire/credentials.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { needs } from "../../support/permission.ts";
import { TempDirectory } from "../../support/temp_directory.ts";
import { dayMs, faults, hourMs, minuteMs } from "./authority.ts";
import { manyNames, World } from "./world.ts";

const [club, bakery, shop] = ["club.test", "bakery.club.test", "shop.test"];

for (const fault of faults) {
  Deno.test(`a new name that fails (${fault}) harms no other, and is a problem until it works`, async () => {
    await using world = new World();
    world.orderAsRelease([club]);
    world.authority.failing.set(bakery, fault);
    await world.start([bakery, club]);
    await world.pass(100 * dayMs, { stepMs: 20 * dayMs, served: [club] });
    assertEquals(world.problems().map(({ hosts, failure }) => [hosts, failure !== undefined]), [[bakery, true]]);
    assertEquals(world.authority.issued.length, 2);
    world.authority.failing.clear();
    await world.pass(dayMs, { stepMs: dayMs, served: [club, bakery] });
    assertEquals(world.problems(), []);
  });
}

for (const fault of faults) {
  Deno.test(`a name that lapses (${fault}) keeps its certificate, and the others are renewed in time`, async () => {
    await using world = new World();
    world.orderAsRelease([club, bakery]);
    world.authority.failing.set(bakery, fault);
    await world.start([club, bakery]);
    await world.pass(60 * dayMs);
    assertEquals(world.problems().map(({ hosts }) => hosts), [bakery]);
    for (let day = 60; day < 100; day += 5) {
      await world.start([club, bakery]);
      await world.pass(5 * dayMs, { stepMs: 5 * dayMs, served: [club] });
      assert(world.isValid(world.shown(), club), "a client without SNI");
    }
  });
}

Deno.test("one order finds all names that fail, and the next one serves the others", async () => {
  await using world = new World();
  const names = manyNames(30);
  for (const name of names.slice(1)) world.authority.failing.set(name, "dns");
  await world.start(names);
  await world.pass(0, { served: names.slice(0, 1) });
  assertEquals(world.authority.orders.length, 2);
});

Deno.test("a name that lapses is a problem of its own beside one that never had a certificate", async () => {
  await using world = new World();
  world.orderAsRelease([club, bakery]);
  world.authority.failing.set(bakery, "dns").set(shop, "dns");
  await world.start([club, bakery, shop]);
  await world.pass();
  assertEquals(world.problems().map(({ hosts, until }) => [hosts, until !== undefined]), [[shop, false], [
    bakery,
    true,
  ]]);
});

Deno.test("a valid certificate is used whatever happens to the flags, also while the server catches up", async () => {
  await using world = new World();
  world.orderAsRelease([club, bakery]);
  world.authority.isDown = true;
  for (const isCurrent of [false, true]) {
    world.backend.isCurrent = isCurrent;
    for (const names of [[club], [shop, bakery, club], [shop], [bakery]]) {
      await world.start(names);
      await world.pass(0, { served: [club, bakery] });
    }
  }
});

Deno.test("an upgrade orders nothing before the certificate is due, and then one server orders", async () => {
  await using world = new World();
  world.orderAsRelease([club, bakery]);
  for (const server of [0, 1, 2]) await world.start([club, bakery], { server });
  await world.pass(58 * dayMs);
  assertEquals(world.authority.orders, []);
  await world.pass(dayMs);
  assertEquals(world.authority.orders, [[club, bakery]]);
  assertEquals(world.stored([club, bakery]).endPoint, world.shown(club)?.endPoint);
});

for (const count of [1, 12, 99]) {
  Deno.test(`a name after ${count} others is ordered at once, by the only server that has it`, async () => {
    await using world = new World();
    const [before, after] = [manyNames(count), manyNames(count + 1)];
    world.orderAsRelease(before);
    await world.start(before);
    await world.start(after, { server: 1 });
    await world.pass(0, { served: after });
    assertEquals(world.authority.orders, [after]);
    for (const shown of [world.shown(undefined, 1), world.stored(after)]) {
      assert(after.every((name) => world.isValid(shown, name)));
    }
  });
}

Deno.test("each server shows the certificate of its own address to clients without SNI", async () => {
  await using world = new World();
  const addresses = ["203.0.113.7", "2001:db8::7"];
  for (const [server, address] of addresses.entries()) await world.start([club, address], { server });
  await world.start([club], { server: 2 });
  for (let day = 0; day < 14; day++) {
    await world.pass(dayMs, { served: [club, ...addresses] });
    assert(addresses.every((address, server) => world.isValid(world.shown(undefined, server), address)));
  }
});

Deno.test("an address that does not fit into the certificate harms no other name", async () => {
  await using world = new World();
  const served = manyNames(25);
  world.orderAsRelease(served);
  await world.start([...served, "203.0.113.7"]);
  await world.pass(100 * dayMs, { stepMs: 20 * dayMs, served });
});

Deno.test("a name that fails keeps its key after a change of the secret", needs("read", "write"), async () => {
  using directory = new TempDirectory();
  await using world = new World();
  const [served, folder] = [[club, bakery], directory.path];
  await world.start(served, { folder });
  await world.pass();
  world.secret = new Secret(Secret.generate());
  world.authority.failing.set(bakery, "dns");
  for (const minutes of [9, 11, 1]) {
    await world.start(served, { folder });
    await world.pass(minutes * minuteMs, { served });
    assertEquals(world.authority.issued.length, minutes === 9 ? 1 : 2);
  }
  assertNotEquals(world.shown(club)?.key, world.shown(bakery)?.key);
  assertEquals(world.shown(`${bakery}.`), world.shown(bakery));
  world.authority.failing.clear();
  await world.pass(dayMs, { served });
  assertEquals(pemBlocks(Deno.readTextFileSync(`${folder}/https.key`), "PRIVATE KEY"), [world.shown(club)?.key]);
  assertEquals((Deno.statSync(`${folder}/https.key`).mode ?? 0) & 0o777, 0o600);
  assert(!world.backend.asked.some((ask) => "body" in ask && new TextDecoder().decode(ask.body).includes("PRIVATE")));
});

Deno.test("a restart retries a name at once, but only four times in an hour", async () => {
  await using world = new World();
  world.authority.failing.set(bakery, "dns");
  for (let starts = 1; starts < 10; starts++) {
    await world.start([club, bakery]);
    await world.pass(minuteMs);
    assertEquals(world.authority.failedValidations, Math.min(starts, 4));
    assertMatch(`${world.problems()[0]?.failure}`, /NXDOMAIN/);
  }
});

Deno.test("a clock that is a year ahead deletes no certificate, and does not use up the limits", async () => {
  await using world = new World();
  world.orderAsRelease([club, bakery]);
  world.authority.failing.set(bakery, "dns");
  world.aheadMs = 365 * dayMs;
  for (const names of [[club, bakery], [bakery]]) {
    await world.start(names);
    for (let count = 0; count < 10; count++) await world.look();
  }
  world.aheadMs = 0;
  world.authority.failing.clear();
  await world.start([club, bakery]);
  await world.pass(hourMs, { stepMs: minuteMs, served: [club, bakery] });
  assertEquals(world.problems(), []);
});

Deno.test("damaged files, and the claim of a server that is gone, stop no order", async () => {
  for (const text of ["null", "{", '{"times":[]}', '{"by":"gone","at":1e15}']) {
    await using world = new World();
    for (const name of [`${club}.pem`, `failed/${club}`, "ordering"]) {
      world.backend.put(`_ring/certificates/${name}`, text);
    }
    await world.start([club]);
    await world.pass(0, { served: [club] });
  }
});

Deno.test("the files of names that no server has any more are deleted", async () => {
  await using world = new World();
  world.authority.failing.set(shop, "dns");
  await world.start([club, bakery, shop]);
  await world.pass();
  await world.start([club]);
  await world.pass(130 * dayMs);
  assertMatch(
    world.backend.namesHere("_ring/certificates/", 10).join(" "),
    /^issued\/\S+ ordering servers\/0$/,
  );
});
