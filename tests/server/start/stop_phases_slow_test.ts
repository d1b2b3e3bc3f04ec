/** The requests that a server accepts in each phase of its stop. */
import { assertEquals } from "@std/assert";
import { Driver } from "../../../lib/server/driver/driver.ts";
import { LastRequests } from "../../../lib/server/start/last_requests.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { ask } from "../../web/exchange.ts";
import { s3Client } from "../../features/s3/s3_client.ts";
import { portOf } from "../../features/s3/s3_ring.ts";
import { replaceMethod } from "../double.ts";
import { untilAlive } from "../ring.ts";
import { openClub, startSecond, untilStatus, withoutBodies } from "../access/club.ts";

/** Holds a stop before one of its steps, until the result is disposed of. `reached` resolves when it is there. */
function holdBefore(step: "finish" | "drain"): Disposable & { readonly reached: Promise<void> } {
  const [held, reached, released] = [
    new DisposableStack(),
    Promise.withResolvers<void>(),
    Promise.withResolvers<void>(),
  ];
  held.defer(released.resolve);
  held.use(replaceMethod(LastRequests.prototype, step, (original) =>
    async function (this: LastRequests, limits) {
      reached.resolve();
      await released.promise;
      await original.call(this, limits);
    }));
  return Object.assign(held, { reached: reached.promise });
}

testAsOwner(
  "while its downloads run, a server stores files at every protocol, and sends mirrors away",
  async (owner) => {
    await untilAlive((await startSecond(owner)).address, 2, owner.secret);
    const s3 = s3Client(portOf(owner.ring), { secretKey: owner.secret?.reveal() ?? "" });
    using wire = await owner.ring.connect();
    const pagePort = Number(new URL((await owner.context().status()).page ?? "").port);
    using stop = holdBefore("finish");
    void owner.ring.server().stop();
    await stop.reached;
    const headers = { Authorization: `Bearer ${owner.secret?.reveal()}` };
    const answers = [
      await wire.put("www/a", new Uint8Array(1)),
      await ask(pagePort, { method: "PUT", target: "/www/b", body: "b", headers }),
      await s3({ method: "PUT", target: "/www/c", body: "c" }),
      await wire.ask({ type: "WATCH", prefix: "", after: "" }),
      await ask(portOf(owner.ring), "/_ring/ready"),
    ];
    assertEquals(answers.map(({ status }) => status), [201, 201, 200, 503, 503]);
    owner.address = owner.ring.server(1).address;
    assertEquals(await owner.names(), ["www/a", "www/b", "www/c"]);
  },
);

/** Stops the second server, and visits it when it has announced its leave. */
async function assertServesAfterLeave(owner: Owner, path: string): Promise<void> {
  await untilStatus(await startSecond(owner), [path, 200]);
  let hasLeft = false;
  using _ = replaceMethod(Driver.prototype, "leave", (leave) =>
    function (this: Driver) {
      hasLeft = true;
      leave.call(this);
    });
  using stop = holdBefore("drain");
  void owner.ring.server(1).stop();
  await stop.reached;
  const port = portOf(owner.ring, 1);
  const statuses = { "/": 200, "/about": 200, "/hall.jpg": 200, "/old": 301, "/none": 404, "/Members/list.html": 401 };
  for (const [path, status] of Object.entries(statuses)) assertEquals((await ask(port, path)).status, status, path);
  const statusFor = async (Authorization: string) =>
    (await ask(port, { target: "/Members/list.html", headers: { Authorization } })).status;
  assertEquals(await statusFor(`Basic ${btoa("ada:password")}`), 200);
  assertEquals([hasLeft, await statusFor(`Bearer ${owner.secret?.reveal()}`)], [true, 503]);
}

for (const [which, test] of [["with", testAsOwner], ["without", testWithoutSite]] as const) {
  test(`${which} a site folder, a server answers visitors while it leaves`, async (owner) => {
    await openClub(owner);
    await assertServesAfterLeave(owner, "/_ring/ready");
  }, { server: { separatesPage: () => true } });
}

testAsOwner("a server that lacks private files answers visitors while it leaves", async (owner) => {
  await openClub(owner);
  using _ = withoutBodies(/^Pictures/);
  await assertServesAfterLeave(owner, "/_ring/serving");
});
