/** Hidden servers behind a real firewall and a masquerading router, in network namespaces. Needs root. */
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { isHidden, localAddressOf } from "../../../lib/ring/address.ts";
import { eventually } from "../../support/eventually.ts";
import { needsOwnNetwork } from "../../support/own_network.ts";
import { runCommand } from "../../tools/chaos/command.ts";
import { homeIp, Homes, rentedIp } from "../../tools/chaos/homes.ts";
import { openNetwork } from "../../tools/chaos/network.ts";
import { ringCommand, withCodeCache } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram } from "../web_front.ts";

/** The address of the second rented machine, in the internet of {@linkcode Homes}. */
const secondIp = "172.31.2.1";

const env = { RING_SECRET: Secret.generate() };

testOnMachine(
  "a server that has joined with a closed port stops hiding, and replaces the first one",
  async (machine) => {
    await using network = await openNetwork(3, { isLoopback: false, isReachable: false });
    await using homes = await Homes.open(network, 2);
    await runCommand([...network.prefix(2), "ip", "addr", "add", `${secondIp}/16`, "dev", "eth0"]);
    const setFirewall = (rules: string) => runCommand([...network.prefix(2), "nft", "-f", "-"], `${rules}\n`);
    const places = {
      first: { ip: rentedIp, prefix: homes.prefix(0) },
      home: { ip: homeIp, prefix: homes.prefix(1) },
      second: { ip: secondIp, prefix: network.prefix(2) },
    };
    type Place = keyof typeof places;
    const at = (place: Place) => ({ env, program: [...places[place].prefix, ...withCodeCache(ringCommand())] });
    const start = (place: Place, ...flags: string[]) =>
      machine.startServer(["--data", place, "--port", "4043", ...flags], { ...at(place), ip: places[place].ip });
    const run = (place: Place, ...words: string[]) => machine.run([...words, "--ip", places[place].ip], at(place));
    /** Waits until home lists these servers as alive, and returns the IDs of all members. */
    const untilListed = async (expected: readonly string[]) => {
      let members: { id: string; address: string; status: string }[] = [];
      await eventually(async () => {
        ({ members = [] } = JSON.parse((await run("home", "status", "--json")).stdout || "{}"));
        const listed = members.filter(({ status }) => status === "alive")
          .map(({ address }) => `${localAddressOf(address).split(":")[0]}${isHidden(address) ? " hidden" : ""}`);
        return `${listed.toSorted()}` === `${expected.toSorted()}`;
      }, { what: `${expected}` });
      return members.map(({ id }) => id).toSorted();
    };

    await setFirewall("table inet wall { chain in { type filter hook input priority 0; tcp dport 4043 drop; }; }");
    const first = await start("first");
    const [home, second] = await Promise.all([
      start("home", "--prev-ip", rentedIp),
      start("second", "--prev-ip", rentedIp),
    ]);
    const ids = await untilListed([rentedIp, `${homeIp} hidden`, `${secondIp} hidden`]);
    assertMatch((await run("first", "leave")).stderr, /last server that these hidden servers can connect to[^]*--yes/);
    await run("first", "leave", "--yes");
    await first.exited;

    await start("first");
    await setFirewall("delete table inet wall");
    await Promise.all([home.stop("SIGTERM"), second.stop("SIGTERM")]);
    await start("second");
    await start("home");
    assertEquals(await untilListed([rentedIp, `${homeIp} hidden`, secondIp]), ids);

    const left = await run("first", "leave");
    assertEquals(left.code, 0, left.stderr);
    assertNotMatch(left.stderr, /last server/);
    await untilListed([`${homeIp} hidden`, secondIp]);
    Deno.writeTextFileSync(machine.path("a.txt"), "a");
    await eventually(async () => /2 copies/.test((await run("second", "put", "a.txt")).stdout), { what: "two copies" });
  },
  { ignore: needsProgram("nft").ignore || Deno.uid() !== 0 || (await needsOwnNetwork()).ignore },
);
