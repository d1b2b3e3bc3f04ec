/** Uploads of a joined laptop whose server stops meanwhile, beside a second server. */
import { assertEquals, assertRejects } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { restartMsMax } from "../../../lib/client/restarts.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import { replaceMethod } from "../../server/double.ts";
import { TestClock } from "../../support/test_clock.ts";
import { addServer } from "../access/household.ts";
import { Laptop } from "../access/laptop.ts";
import { type Owner, testAsOwner } from "../owner.ts";

const names = Array.from({ length: 12 }, (_, index) => `photos/${index + 10}.jpg`);

/** Adds the second server, the photos, and a laptop that knows both servers. */
async function prepare(owner: Owner): Promise<Laptop> {
  await addServer(owner);
  owner.save(Object.fromEntries(names.map((name) => [name, name.padEnd(100_000)])));
  const laptop = await Laptop.join(owner, "laptop");
  await laptop.type("status");
  return laptop;
}

/** Calls `act` before or after the third PUT. */
function atThirdPut(moment: "before" | "after", act: (client: RingClient) => Promise<void>): Disposable {
  let count = 0;
  return replaceMethod(RingClient.prototype, "put", (put) =>
    async function (this: RingClient, ...args) {
      const isThird = ++count === 3;
      if (isThird && moment === "before") await act(this);
      const answer = await put.apply(this, args);
      if (isThird && moment === "after") await act(this);
      return answer;
    });
}

for (const line of ["put ~/photos", `put ${names.map((name) => `~/${name}`).join(" ")} --to photos/`]) {
  const title = line.length > 20 ? "put of single files" : "put of a folder";
  testAsOwner(`${title} goes on at the second server when the first one stops`, async (owner) => {
    const laptop = await prepare(owner);
    using _ = atThirdPut("before", async (client) => {
      const [stopping, staying] = owner.ring.servers.toSorted((one) => one.address === client.address ? -1 : 1);
      owner.address = staying?.address;
      await stopping?.stop();
    });
    await laptop.type(line);
    assertEquals(await owner.names(), names);
  });

  testAsOwner(`${title} repeats a file whose answer was lost`, async (owner) => {
    const laptop = await prepare(owner);
    using _ = atThirdPut("after", (client) => {
      client.close();
      throw new RingError("unknown", "The answer was lost");
    });
    await laptop.type(line);
    assertEquals(await owner.names(), names);
  });
}

testAsOwner("a put waits for a server that restarts, if it reaches no other one", async (owner) => {
  const laptop = await prepare(owner);
  let refusals = 0;
  using _ = atThirdPut("before", (client) => Promise.resolve(void ([refusals] = [8, client.close()])));
  using __ = replaceMethod(
    RingClient,
    "connect",
    (connect) => (...args) =>
      refusals-- > 0 ? Promise.reject(new RingError("unavailable", "Refused")) : connect(...args),
  );
  await laptop.type("put ~/photos");
  assertEquals(await owner.names(), names);
});

testAsOwner("a put fails and names a file if no server comes back", async (owner) => {
  const laptop = await prepare(owner);
  using clock = new TestClock();
  let isOff = false;
  using _ = atThirdPut("before", (client) => Promise.resolve(void ([isOff] = [true, client.close()])));
  using __ = replaceMethod(RingClient, "connect", (connect) => (...args) => {
    if (!isOff) return connect(...args);
    clock.advance(restartMsMax / 10);
    return Promise.reject(new RingError("unavailable", "Refused"));
  });
  await assertRejects(() => laptop.type("put ~/photos"), Error, "photos/");
});
