/** The values of `--domain` from one start to the next. */
import { assertEquals } from "@std/assert";
import { followAddress, joinDomains } from "../../../lib/cli/server/address_domains.ts";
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

Deno.test("a new --domain drops no host name, and replaces only an IP address of its family", () => {
  // The former values, the given ones, and the result.
  const cases = [
    ["", "a.org", "a.org"],
    ["a.org", "b.org=b/", "a.org b.org=b/"],
    ["a.org b.org=b/", "c.org B.org.=new/", "a.org B.org.=new/ c.org"],
    ["a.org b.org", "b.org a.org", "b.org a.org"],
    ["a.org", "a.org A.org", "a.org A.org"],
    ["xn--bcker-gra.example=a/", "bäcker.example", "bäcker.example"],
    ["192.0.2.1", "192.0.2.2", "192.0.2.2"],
    ["192.0.2.1 a.org", "192.0.2.2", "a.org 192.0.2.2"],
    ["192.0.2.1 2001:db8::1", "192.0.2.2", "192.0.2.2 2001:db8::1"],
    ["192.0.2.1 192.0.2.2", "192.0.2.2", "192.0.2.2 192.0.2.1"],
    ["192.0.2.1", "a.org", "a.org 192.0.2.1"],
  ] as const;
  for (const [former, given, expected] of cases) {
    const joined = joinDomains(former.match(/\S+/g) ?? [], given.split(" "));
    assertEquals(joined.join(" "), expected, `${former} + ${given}`);
  }
});

Deno.test({
  name: "an install adds to the saved domains, and a saved address follows the server unless it is named",
  ...needs("read", "env"),
  fn() {
    const install = (domains: string, line: string) => {
      const saved = `RING_IP="192.0.2.1"\nRING_DOMAIN="${domains}"\nRING_AGREE="true"\nRING_MEMORY="true"\n`;
      return parseSettings(chooseSettings(saved, line.split(" "))).get("RING_DOMAIN");
    };
    assertEquals(install("192.0.2.1", "--ip 192.0.2.2"), "192.0.2.2");
    assertEquals(install("192.0.2.1", "--ip 192.0.2.2 --domain 192.0.2.1"), "192.0.2.1");
    assertEquals(install("192.0.2.1", "--name attic"), "192.0.2.1");
    assertEquals(install("a.org", "--domain b.org=b/"), "a.org b.org=b/");
    assertEquals(install("a.org", "--no-domain"), "false");
    assertEquals(install("false", "--domain b.org"), "b.org");
  },
});
