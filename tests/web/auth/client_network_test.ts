import { assertEquals } from "@std/assert";
import type { Socket } from "node:net";
import { isFromInternet } from "../../../lib/web/auth/authorization.ts";

const cases: [string, Record<string, string>, boolean][] = [
  ["127.0.0.1", {}, false],
  ["::1", {}, false],
  ["192.168.1.20", {}, false],
  ["::ffff:10.0.0.1", {}, false],
  ["fe80::1%eth0", {}, false],
  ["fd12::1", {}, false],
  ["203.0.113.7", {}, true],
  ["::ffff:203.0.113.7", {}, true],
  ["2001:db8::1", {}, true],
  ["127.0.0.1", { "x-forwarded-for": "192.168.1.20" }, false],
  ["127.0.0.1", { "x-forwarded-for": "203.0.113.7, 10.0.0.1" }, true],
  ["127.0.0.1", { "x-real-ip": "203.0.113.7" }, true],
  ["127.0.0.1", { "forwarded": 'for="[2001:db8::1]:4711";proto=https' }, true],
  ["127.0.0.1", { "forwarded": "for=unknown" }, false],
  ["203.0.113.7", { "x-forwarded-for": "127.0.0.1" }, true],
];
for (const [remoteAddress, headers, expected] of cases) {
  Deno.test(`isFromInternet() for ${remoteAddress} ${JSON.stringify(headers)}`, () => {
    assertEquals(isFromInternet({ headers, socket: { remoteAddress } as Socket }), expected);
  });
}
