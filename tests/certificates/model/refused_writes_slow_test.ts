/** Certificates while the ring refuses writes. `World.pass` also checks the rules in `world.ts`. */
import { assertEquals } from "@std/assert";
import { dayMs, directory, hourMs, minuteMs, testDirectory } from "./authority.ts";
import { World } from "./world.ts";

const [club, shop] = ["club.test", "shop.test"];

Deno.test("without the quorum, a server gets, renews and keeps certificates, and a returning one uses them", async () => {
  await using world = new World();
  world.minCopies = 2;
  await world.start([club]);
  await world.pass(0, { served: [club] });
  await world.start([club], { server: 1 });
  await world.killLast();
  for (let month = 0; month < 7; month++) {
    await world.start([club, shop]);
    await world.pass(30 * dayMs, { served: [club, shop] });
    assertEquals(world.problems(), []);
  }
  assertEquals(world.stored([club, shop]).certificate, world.shown(club)?.certificate);
  await world.start([club, shop], { server: 1 });
  await world.pass(dayMs, { served: [club, shop] });
  assertEquals(world.authority.issued.length, 5);
});

Deno.test("without the quorum, the live servers can change their authority", async () => {
  await using world = new World();
  world.minCopies = 3;
  for (const at of [testDirectory, directory]) {
    for (const server of [0, 1]) await world.start([club], { server, directory: at });
    await world.pass(hourMs, { served: [club] });
    assertEquals(world.issuerOf(world.shown(club)), at);
  }
});

/** A server that has got a certificate for both names, and whose disk is then full. */
async function openFullWorld(): Promise<World> {
  const world = new World();
  await world.start([club, shop]);
  await world.pass();
  world.isFull = true;
  return world;
}

Deno.test("on a full disk, a renewal waits until the certificate is about to expire, and is stored later", async () => {
  await using world = await openFullWorld();
  const served = [club, shop];
  for (let day = 0; day < 80; day += 2) {
    await world.start(served);
    await world.pass(2 * dayMs, { served });
  }
  assertEquals(world.authority.issued.length, 1);
  assertEquals(world.problems().map(({ cause, failure }) => [cause, failure]), [["ring", "No disk has space"]]);
  await world.pass(100 * dayMs, { served });
  assertEquals(world.authority.issued.length, 3);
  world.isFull = false;
  await world.pass(hourMs, { served });
  assertEquals(world.stored(served).certificate, world.shown(club)?.certificate);
});

Deno.test("on a full disk, a name that fails stays within the limits, and harms no other", async () => {
  await using world = await openFullWorld();
  world.authority.failing.set(shop, "dns");
  await world.pass(81 * dayMs, { served: [club] });
  await world.pass(6 * hourMs, { stepMs: minuteMs, served: [club] });
  await world.pass(20 * dayMs, { served: [club] });
  assertEquals(world.problems().map(({ hosts, cause }) => [hosts, cause]), [[shop, undefined]]);
});

Deno.test("a server that stores nothing, and whose clock is months ahead, orders only once", async () => {
  await using world = await openFullWorld();
  world.aheadMs = 100 * dayMs;
  await world.pass(3 * dayMs, { stepMs: hourMs });
  assertEquals(world.authority.issued.length, 2);
});

for (const [fault, cause] of [["dns", undefined], ["paused", "authority"], ["down", "authority"]] as const) {
  Deno.test(`a problem has the cause of its failure (${fault})`, async () => {
    await using world = new World();
    if (fault === "down") world.authority.isDown = true;
    else world.authority.failing.set(club, fault);
    await world.start([club]);
    await world.pass();
    assertEquals(world.problems().map((problem) => problem.cause), [cause]);
  });
}
