/** The table of abilities names the right first release for each: messages tell users that number. */
import { assertEquals } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { abilities, releases as namedReleases } from "../../../lib/ring/abilities.ts";
import { eventually } from "../../support/eventually.ts";
import { type Machine, waitForRing } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { type Released, releases, testReleases } from "./release.ts";

testReleases("a released server has the abilities that the table gives it, and no others", assertAbilities);

testOnMachine("today's server has all abilities of the table", (machine) => assertAbilities(machine));

async function assertAbilities(machine: Machine, released?: Released): Promise<void> {
  const index = released === undefined ? Infinity : releases.indexOf(released.release);
  const expected = Object.entries(abilities)
    .filter(([, { since }]) => namedReleases.indexOf(since) <= index)
    .map(([name]) => name);

  const secret = Secret.generate();
  await Deno.writeTextFile(machine.path("secret"), secret, { mode: 0o600 });
  const server = await machine.startServer(["--secret-file", "secret"], released);
  await waitForRing([server]);
  const client = await RingClient.connect(server.address, { secret: new Secret(secret) });
  using _ = { [Symbol.dispose]: () => client.close() };
  const readAbilities = async () => {
    const status = await client.status({ withHealth: true });
    const keepsDeleted = status.undoBytes === Number.MAX_SAFE_INTEGER;
    return Object.keys(abilities).filter((name) => name === "keepsDeleted" ? keepsDeleted : name in status);
  };
  // `page` and `deployed` appear a moment after the start.
  await eventually(async () => new Set(await readAbilities()).isSupersetOf(new Set(expected)), {
    what: `the abilities ${expected.join(", ")}`,
  });
  assertEquals(await readAbilities(), expected);
}
