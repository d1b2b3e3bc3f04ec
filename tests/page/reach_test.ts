import { assertEquals } from "@std/assert";
import { describeReach } from "../../lib/page/login/phone.ts";

Deno.test("the page says who can open the address of a link", () => {
  const cases = [
    ["http://localhost:4043/", "Other devices"],
    ["http://192.168.1.5:4043/", "home network"],
    ["https://nas.local/", "home network"],
    ["http://[fd00::1]/", "home network"],
    ["http://100.64.0.1/", "home network"],
    ["http://example.org/", "unencrypted"],
    ["https://example.org/", undefined],
  ] as const;
  for (const [url, due] of cases) {
    const text = describeReach(new URL(url));
    assertEquals([url, text?.match(/Other devices|home network|unencrypted/)?.[0] ?? text], [url, due]);
  }
});
