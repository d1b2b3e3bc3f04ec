/** The address to which a server moves when its machine has lost one. */
import { assertEquals } from "@std/assert";
import { successorOf } from "../../../lib/server/peers/own_address.ts";

// deno-fmt-ignore
const cases: readonly (readonly [lost: string, interfaces: string, expected: string | undefined])[] = [
  ["192.168.1.10", "lo=127.0.0.1 eth0=192.168.1.11", "192.168.1.11"],
  ["192.168.1.10", "eth1=10.0.0.2 wlan0=192.168.1.77", "192.168.1.77"],
  ["192.168.1.10", "docker0=172.17.0.1 eth0=10.0.0.2", "10.0.0.2"],
  ["192.168.1.10", "docker0=172.17.0.1 virbr0=192.168.122.1 eth0=169.254.3.4", undefined],
  ["192.168.1.10", "eth0=203.0.113.7 eth0=fd00::2", undefined],
  ["10.8.0.2", "eth0=10.0.0.2 tun0=10.8.0.3", "10.8.0.3"],
  ["2001:db8:1::7", "eth0=fe80::7 eth0=fd00::7 eth0=192.168.1.2 eth0=2001:db8:2::7", "2001:db8:2::7"],
];

for (const [lost, line, expected] of cases) {
  Deno.test(`with ${line}, the successor of ${lost} is ${expected}`, () => {
    const interfaces = line.split(" ").map((word) => word.split("=")).map(([name = "", address = ""]) => ({
      name,
      address,
    }));
    assertEquals(successorOf(lost, interfaces), expected);
  });
}
