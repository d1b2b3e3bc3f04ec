import { assertEquals } from "@std/assert";
import { secretUsesMax } from "../../../../lib/protocol/wire/computer_messages.ts";
import { Secret } from "../../../../lib/protocol/wire/secret.ts";
import type { Disclosures } from "../../../../lib/server/access/computers/disclosures.ts";
import { SecretUses } from "../../../../lib/server/access/computers/secret_uses.ts";
import type { Driver } from "../../../../lib/server/driver/driver.ts";
import { RingSecrets } from "../../../../lib/server/peers/ring_secrets.ts";
import { replaceMethod } from "../../double.ts";

const secret = new Secret(Secret.generate());

/** The notes of a server in a ring with a member at 10.0.0.1. */
function openUses(): SecretUses {
  const driver = { members: { all: [{ id: "a", address: "10.0.0.1:4043" }] } } as unknown as Driver;
  const secrets = new RingSecrets(secret, undefined);
  return new SecretUses({ folder: undefined, secrets, driver, disclosures: {} as Disclosures, isNew: true });
}

Deno.test("a command with the secret is noted, unless it runs on the machine of a server", () => {
  const uses = openUses();
  for (const client of ["127.0.0.1", "::1", "10.0.0.1", "10.0.0.7"]) uses.noteCommand(client);
  uses.note({ client: "10.0.0.1", program: "curl" });
  assertEquals(uses.notes.uses.map(({ client, program }) => `${program} ${client}`), [
    "ring 10.0.0.7",
    "curl 10.0.0.1",
  ]);
});

Deno.test("a client is noted once a day", () => {
  const [uses, hourMs] = [openUses(), 3_600_000];
  const noted = [1, 23, 25].map((hours) => {
    using _ = replaceMethod(Date, "now", () => () => hours * hourMs);
    uses.note({ client: "10.0.0.7", program: "curl" });
    return uses.notes.uses.map(({ at }) => at / hourMs);
  });
  assertEquals(noted, [[1], [1], [25]]);
});

Deno.test("no other server can crowd a note out", () => {
  const [uses, flood] = [openUses(), openUses()];
  uses.note({ client: "10.0.0.7", program: "curl" });
  for (let count = 0; count < 2 * secretUsesMax; count++) flood.note({ client: "10.0.0.8", program: `${count}` });
  uses.merge(flood.notes);
  assertEquals([uses.notes.uses.length, uses.notes.uses[0]?.program], [secretUsesMax, "curl"]);
});
