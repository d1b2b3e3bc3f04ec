/** Which side stops when servers are too old. `tests/e2e/older_releases/too_old_test.ts` plays it with real ones. */
import { assertEquals } from "@std/assert";
import type { StatusAnswer } from "../../../lib/protocol/requests.ts";
import { hideAddress } from "../../../lib/ring/address.ts";
import { findReasonToYield, siteRankOf } from "../../../lib/server/peers/gate.ts";

const [wasRunning, cameLater] = [2000, 500];

const cases: [what: string, olds: [rank: number, uptimeMs: number][], isSettled: boolean, yields: boolean][] = [
  ["one that was off", [[1, cameLater]], false, false],
  ["one that was running", [[1, wasRunning]], true, true],
  ["one that was off, and has the only domain", [[2, cameLater]], true, true],
  ["a hidden one that was running, right after the upgrade", [[0, wasRunning]], false, true],
  ["a hidden one that was running, long after the upgrade", [[0, wasRunning]], true, false],
  ["one that was off, and one that was running", [[1, cameLater], [0, wasRunning]], false, true],
];
for (const [what, olds, isSettled, yields] of cases) {
  Deno.test(`a server that visitors reach ${yields ? "yields to" : "stops"} ${what}`, () => {
    const servers = olds.map(([rank, uptimeMs]) => ({ rank, uptimeMs }));
    assertEquals(findReasonToYield(servers, { rank: 1, upgradeAgeMs: 1000, isSettled }) !== undefined, yields);
  });
}

Deno.test("a domain or --site-url ranks above a plain address, and that above a hidden server", () => {
  const [id, plain, web] = ["a".repeat(32), "127.0.0.2:4043", "http://127.0.0.2:8043/"];
  const rankOf = (address: string, url?: string) => {
    const member = { id, address, incarnation: 1, status: "alive", position: "80", ...(url && { web }) } as const;
    const totals = { files: 0, bytes: 0, digest: "" };
    const status: StatusAnswer = {
      type: "STATUS",
      status: 200,
      version: "1.2.0",
      id,
      address,
      members: [member],
      ...totals,
    };
    return siteRankOf({ ...status, ...(url && { sites: [{ url, folder: "" }] }) });
  };
  const hidden = hideAddress(plain, id);
  assertEquals([rankOf(plain), rankOf(hidden, web), rankOf(plain, web)], [0, 0, 1]);
  assertEquals([rankOf(plain, "https://example.org/"), rankOf(hidden, "https://example.org/")], [2, 2]);
});
