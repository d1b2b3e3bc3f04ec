import { assertEquals } from "@std/assert";
import { findUpgradeNeed, isTooOld } from "../../../lib/protocol/wire/last_release.ts";

Deno.test("a server is too old if its release is before 2.0.0", () => {
  const versions = ["0.10.0", "1.4.0", "1.10.0", "2.0.0", "2.1.0", "10.0.0"];
  assertEquals(versions.filter((version) => isTooOld({ version })), ["0.10.0", "1.4.0", "1.10.0"]);
});

Deno.test("a feature that needs all servers names those of the last release", () => {
  const [nas, pi] = [{ address: "10.0.0.1:4043", name: "nas" }, { address: "10.0.0.2:4043" }];
  assertEquals(findUpgradeNeed([{ ...nas, version: "2.1.0" }, pi]), undefined);
  assertEquals(findUpgradeNeed([{ ...nas, version: "2.0.0" }, { ...pi, version: "2.1.0" }]), "upgrade nas first");
  assertEquals(findUpgradeNeed([{ ...pi, version: "2.0.0" }]), "upgrade 10.0.0.2:4043 first");
});
