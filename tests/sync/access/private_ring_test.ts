import { assertEquals, assertStringIncludes } from "@std/assert";
import type { StatusAnswer } from "../../../lib/protocol/requests.ts";
import { hideAddress } from "../../../lib/ring/address.ts";
import { describePrivacy } from "../../../lib/sync/access/private_ring.ts";

Deno.test("describePrivacy() names a hidden server by its address in its own network", () => {
  const address = hideAddress("192.168.1.10:4043", "c2f54653");
  const cases: Partial<StatusAnswer>[] = [{ address }, { withPrivateFlag: [], older: [address] }];
  for (const facts of cases) {
    const text = [...describePrivacy({ isPrivate: true, ...facts } as StatusAnswer)].join("\n");
    assertStringIncludes(text, "192.168.1.10:4043");
    assertEquals(text.includes(".hidden"), false);
  }
});
