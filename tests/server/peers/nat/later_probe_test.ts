/** The probe of a hidden member. `tests/histories/steps/opened_firewall.ts` has the rules for whole rings. */
import { assertEquals } from "@std/assert";
import { isAsReachable } from "../../../../lib/protocol/wire/entrances.ts";
import { hideAddress } from "../../../../lib/ring/address.ts";
import type { Member } from "../../../../lib/ring/membership/member.ts";
import { Dialler } from "../../../../lib/server/peers/dialler.ts";
import { isReachedByAll } from "../../../../lib/server/peers/nat/probe.ts";
import { keepHiddenChoice } from "../../../../lib/server/peers/own_address.ts";
import { testInDirectory } from "../../../storage/in_directory.ts";
import { testWithNet } from "../../../support/permission.ts";
import { ask, Homes, secret, untilWhole } from "./homes.ts";

const id = "a".repeat(32);

/** The result of the first round of a probe, with this list of members. Every ticket counts as arrived. */
function probeOnce(local: string, members: readonly Member[]): Promise<boolean> {
  const end = new AbortController();
  let rounds = 0;
  return isReachedByAll({
    self: { id, address: hideAddress(local, id) },
    members() {
      if (rounds++ > 0) end.abort();
      return members;
    },
    dialler: new Dialler({ party: { secret, id } }),
    switchboard: { expectProbe: () => Promise.resolve(true) },
    signal: end.signal,
  });
}

testWithNet("a probe needs a member, and also those that the server has not heard of", async () => {
  await using homes = new Homes();
  const first = await homes.start({});
  const servers = [first, await homes.start({ previous: first.door })];
  await untilWhole(servers);
  const { members } = await ask(first.door, (client) => client.status());
  const others = members.map((member) => ({ ...member, id: "b".repeat(32) }));
  const lists = [members, members.slice(0, 1), [], others];
  assertEquals(await Promise.all(lists.map((list) => probeOnce(first.door, list))), [true, false, false, false]);
});

Deno.test("a private address stays hidden beside a public one, and loopback beside both", async () => {
  const addresses = ["127.0.0.1:4043", "192.168.1.10:4043", "nas.local:4043", "203.0.113.7:4043", "ring.example.org:1"];
  const table = addresses.map((one) => addresses.map((other) => Number(isAsReachable(hideAddress(one, id), other))));
  assertEquals(table.map((row) => row.join("")), ["10000", "11100", "11100", "11111", "11111"]);
  const member = {
    id: "b".repeat(32),
    address: "203.0.113.7:4043",
    status: "alive",
    incarnation: 1,
    position: "00",
  } as const;
  let dials = 0;
  const end = new AbortController();
  const isReached = await isReachedByAll({
    self: { id, address: hideAddress("192.168.1.10:4043", id) },
    members: () => [member],
    dialler: {
      dial() {
        dials++;
        end.abort();
        return Promise.reject(new Error("no network"));
      },
    },
    switchboard: { expectProbe: () => Promise.resolve(true) },
    signal: end.signal,
  });
  assertEquals([isReached, dials], [false, 0]);
});

testInDirectory("the choice to hide lasts while the server is hidden, and never hides it", (folder) => {
  const start = (isTold: boolean, wasHidden: boolean) => keepHiddenChoice(folder, { isTold, wasHidden });
  assertEquals([start(false, true), start(true, true), start(false, true)], [false, true, true]);
  assertEquals([start(false, false), start(false, true)], [false, false]);
});
