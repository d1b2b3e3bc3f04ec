import { assertEquals } from "@std/assert";
import {
  addressLengthMax,
  findLocalAddress,
  formatAddress,
  hiddenIdOf,
  hideAddress,
  isHidden,
  localAddressOf,
  parseAddress,
} from "../../lib/ring/address.ts";
import fc from "../support/property.ts";

Deno.test("parseAddress() reads host and port", () => {
  const cases: readonly [string, { host: string; port: number }][] = [
    ["127.0.1.1:4043", { host: "127.0.1.1", port: 4043 }],
    ["localhost:1", { host: "localhost", port: 1 }],
    ["ws-1.example.com:65535", { host: "ws-1.example.com", port: 65535 }],
    ["[::1]:4043", { host: "::1", port: 4043 }],
    ["[::ffff:10.0.0.1]:80", { host: "::ffff:10.0.0.1", port: 80 }],
  ];
  for (const [text, expected] of cases) {
    assertEquals(parseAddress(text), expected, text);
    assertEquals(formatAddress(expected), text);
  }
});

Deno.test("parseAddress() returns undefined for anything else", () => {
  const bad = [
    "",
    "localhost",
    "localhost:",
    ":4043",
    "localhost:0",
    "localhost:65536",
    "localhost:123456",
    "localhost:-1",
    "localhost: 80",
    "local host:80",
    "::1:4043",
    "[]:4043",
    "[localhost]:4043",
    "host/path:80",
    "http://host:80",
    "host:80\n",
  ];
  for (const text of bad) assertEquals(parseAddress(text), undefined, JSON.stringify(text));
});

Deno.test("parseAddress() reads at most addressLengthMax characters", () => {
  const longest = `${"a".repeat(addressLengthMax - 3)}:80`;
  assertEquals(parseAddress(longest)?.port, 80);
  assertEquals(parseAddress(`a${longest}`), undefined);
});

Deno.test("parseAddress() reads what formatAddress() writes", () => {
  const host = fc.oneof(fc.ipV4(), fc.ipV6(), fc.domain());
  const port = fc.integer({ min: 1, max: 65535 });
  fc.assert(fc.property(host, port, (host, port) => {
    fc.pre(host.length + 6 <= addressLengthMax);
    assertEquals(parseAddress(formatAddress({ host, port })), { host, port });
  }));
});

Deno.test("findLocalAddress() finds the address that the other machines of a ring cannot reach", () => {
  const [local, here, there] = ["127.0.1.1:4043", "10.0.0.1:4043", "10.0.0.2:4043"];
  assertEquals(findLocalAddress([local, here, there], here), local);
  assertEquals(findLocalAddress([here, there], here), undefined);
  assertEquals(findLocalAddress([local, "[::1]:4043", "10.0.0.1:4044"], here), undefined);
  assertEquals(findLocalAddress([local, there], local), undefined);
});

Deno.test("the address of a hidden server is a valid one, and contains its local address and its ID", () => {
  const id = "3f9a2c1b".repeat(4);
  assertEquals(hideAddress("192.168.1.10:4043", id), "192.168.1.10.3f9a2c1b.hidden:4043");
  for (const local of ["192.168.1.10:4043", "[fd00::1]:1", "[::1]:2", "my_old_nas.local:4043"]) {
    const address = hideAddress(local, id);
    assertEquals(parseAddress(address)?.port, parseAddress(local)?.port);
    assertEquals([isHidden(address), isHidden(local)], [true, false]);
    assertEquals([localAddressOf(address), localAddressOf(local)], [local, local]);
    assertEquals(hiddenIdOf(address), "3f9a2c1b");
  }
});
