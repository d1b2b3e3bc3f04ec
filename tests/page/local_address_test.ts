import { assertEquals } from "@std/assert";
import { localAddressOf } from "../../lib/page/servers/local_address.ts";
import { hideAddress } from "../../lib/ring/address.ts";

Deno.test("localAddressOf() of the web UI shows the address at which a hidden server listens", () => {
  for (const address of ["192.168.1.10:4043", "[fd00::1]:4043", "[::1]:1", "nas.local:4044", "my_old_nas:4043"]) {
    assertEquals(localAddressOf(hideAddress(address, "c2f54653".repeat(4))), address);
    assertEquals(localAddressOf(address), address);
  }
});
