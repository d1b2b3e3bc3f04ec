import { assertEquals } from "@std/assert";
import { systemClock } from "../../../lib/runtime/clock.ts";
import { ExpiryClock } from "../../../lib/storage/versions/expiry_clock.ts";
import type { KeptVersions } from "../../../lib/storage/versions/version_choice.ts";
import { VersionGauge } from "../../../lib/storage/versions/version_gauge.ts";
import { replaceMethod } from "../../server/double.ts";
import { eventually } from "../../support/eventually.ts";
import { recordOf } from "../sample.ts";

const stepMs = 30;
const versionBytes = 1e9;

/** The versions that a renamed folder has left: three steps of a census. */
const versions = Array.from({ length: 1200 }, (_, number) => ({
  record: recordOf(`${1000 + number}`, { body: Uint8Array.of(1) }),
  ended: 1,
}));

const cases = [
  { name: "a census for the status leaves most of the time to requests", keepAtLeastMs: 0, restMs: 10 * stepMs },
  { name: "a census for --keep-at-least does not rest", keepAtLeastMs: 1000, restMs: 0 },
];

for (const { name, keepAtLeastMs, restMs } of cases) {
  Deno.test(name, async () => {
    let now = 0;
    const rests: number[] = [];
    using _ = replaceMethod(systemClock, "sleep", () => (ms) => Promise.resolve(void rests.push(ms)));
    const kept: KeptVersions = {
      lastCopies: undefined,
      expiry: new ExpiryClock({ date: () => 2 }),
      keepAtLeastMs,
      page({ after, limit }) {
        now += stepMs;
        return versions.filter(({ record }) => record.name > after).slice(0, limit);
      },
      edges: { hasFirstContent: () => false },
      recordsOf: () => [],
      has: () => true,
      look: () => undefined,
      useOf: () => ({ user: "file", versions: 1, bytes: 1 }),
      isHeld: () => false,
      dependentsOf: () => [],
    };
    const gauge = new VersionGauge({ kept, versionBytes: () => versionBytes, digest: () => 0n, now: () => now });
    await eventually(() => gauge.bytes < versionBytes);
    assertEquals(rests, [restMs, restMs]);
  });
}
