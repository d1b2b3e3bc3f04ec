/** A `--domain` that is the server's address, when the server gets another one. */
import { assertEquals } from "@std/assert";
import { followAddress } from "../../../lib/cli/server/address_domains.ts";
import { chooseSettings, parseSettings } from "../../../lib/cli/service/install_service.ts";
import { needs } from "../../support/permission.ts";

Deno.test("a domain follows only if it was the server's address, and the new one is of its kind", () => {
  // The domains, `--ip` and `--advertise` before and after, and the result.
  const cases = [
    ["192.0.2.1=shop/ a.org", "192.0.2.1", "192.0.2.2", "192.0.2.2=shop/ a.org"],
    ["[2001:DB8::1]", "2001:db8::1", "2001:db8::2", "2001:db8::2"],
    ["192.0.2.1 192.0.2.2", "192.0.2.1", "192.0.2.2", "192.0.2.2"],
    ["192.0.2.1", "10.0.0.1 192.0.2.1:4043", "10.0.0.1 192.0.2.2", "192.0.2.2"],
    ["192.0.2.1", "192.0.2.1", "10.0.0.1 192.0.2.2", "192.0.2.2"],
    ["192.0.2.1", "10.0.0.1 192.0.2.1", "10.0.0.2 192.0.2.1", "192.0.2.1"],
    ["192.0.2.1", "192.0.2.1", "0.0.0.0 a.org", "192.0.2.1"],
    ["192.0.2.1", "192.0.2.1", "10.0.0.1", "192.0.2.1"],
    ["192.0.2.9 a.org", "192.0.2.1 a.org", "192.0.2.2 b.org", "192.0.2.9 a.org"],
  ] as const;
  const addressesIn = (text: string) => ({ ip: text.split(" ")[0], advertise: text.split(" ")[1] });
  for (const [domains, before, after, expected] of cases) {
    const followed = followAddress(domains.split(" "), { before: addressesIn(before), after: addressesIn(after) });
    assertEquals(followed.join(" "), expected, `${domains}: ${before} -> ${after}`);
  }
});

Deno.test({
  name: "an install with a new address changes the saved domain, unless it names the domains",
  ...needs("read", "env"),
  fn() {
    const saved = 'RING_IP="192.0.2.1"\nRING_DOMAIN="192.0.2.1"\nRING_AGREE="true"\nRING_MEMORY="true"\n';
    const install = (line: string) => {
      const { settings, warning } = chooseSettings(saved, line.split(" "));
      return [parseSettings(settings).get("RING_DOMAIN"), warning];
    };
    assertEquals(install("--ip 192.0.2.2"), ["192.0.2.2", "The service no longer has --domain 192.0.2.1"]);
    assertEquals(install("--ip 192.0.2.2 --domain 192.0.2.1"), ["192.0.2.1", undefined]);
    assertEquals(install("--name attic"), ["192.0.2.1", undefined]);
  },
});
