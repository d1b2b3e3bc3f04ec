/** How long a server that stops waits for each kind of request, in virtual time. */
import { assertEquals } from "@std/assert";
import { LastRequests, type StopLimits } from "../../../lib/server/start/last_requests.ts";
import { replaceMethod } from "../double.ts";

/** A request, in seconds after the signal. */
interface Planned {
  readonly kind: "expected" | "other" | "download";
  readonly from: number;
  readonly to?: number;
  readonly stallsAt?: number;
}

/** Returns when the ports close, and when the server ends, in seconds. */
async function playStop(planned: readonly Planned[], shorter: Partial<StopLimits> = {}): Promise<number[]> {
  let [now, drainedAt] = [0, Infinity];
  const sleepers: (() => void)[] = [];
  using _now = replaceMethod(performance, "now", () => () => now);
  using _timer = replaceMethod(globalThis, "setTimeout", (start) =>
    Object.assign((wake: () => void) => {
      sleepers.push(wake);
      return start(() => {
        if (!sleepers.includes(wake)) return;
        now += 1000;
        for (const wake of sleepers.splice(0)) wake();
      });
    }, start));
  const webFront = {
    get openRequests() {
      return planned.filter(({ from, to = Infinity }) => from * 1000 <= Math.min(now, drainedAt) && now < to * 1000)
        .map(({ kind, from, stallsAt = Infinity }) => ({
          kind,
          begunAt: from * 1000,
          stalledMs: now - stallsAt * 1000,
        }));
    },
    confirmDownloads() {},
    endConnections() {},
    drain: () => Promise.resolve(void (drainedAt = now)),
  };
  const driver = { requestsUnderWay: 0, freshness: { siteState: "whole" } as const };
  const requests = new LastRequests({
    webFront,
    ringPort: { isBusy: false },
    driver,
    backend: { server: { accepts: "all" } },
  });
  const limits = { requestsMs: 5000, downloadsMs: 30_000, ...shorter };
  await requests.finish(limits);
  await requests.drain(limits);
  return [drainedAt / 1000, now / 1000];
}

const film: Planned = { kind: "download", from: -60 };
const crowd = Array.from({ length: 60 }, (_, from): Planned => ({ kind: "download", from, to: from + 1 }));

const cases: readonly (readonly [string, readonly Planned[], number[]])[] = [
  ["does not wait without requests", [], [0, 0]],
  ["waits for a download", [{ ...film, to: 20 }], [20, 20]],
  ["waits at most 30 s for a download", [film], [30, 30]],
  ["does not wait for a paused film", [{ ...film, stallsAt: -20 }], [0, 0]],
  ["gives up a download after 10 s without progress", [{ ...film, stallsAt: 3 }], [13, 13]],
  ["waits at most 5 s for an upload", [{ kind: "other", from: -1 }], [5, 5]],
  ["does not wait for a download that begins during an upload", [{ kind: "other", from: -1 }, { ...film, from: 1 }], [
    5,
    5,
  ]],
  ["waits for an upload that begins during a download", [{ ...film, to: 20 }, { kind: "other", from: 18, to: 23 }], [
    23,
    23,
  ]],
  ["gives uploads 5 s after the downloads", [film, { kind: "other", from: 18 }], [35, 35]],
  ["gives a later download 5 s", [{ ...film, to: 8 }, { ...film, from: 4 }], [13, 13]],
  ["ends although visitors keep coming", crowd, [2, 3]],
  ["waits for the request of a new connection", [{ kind: "expected", from: 0 }], [2, 2]],
  ["does not wait for a connection that a browser keeps in reserve", [{ kind: "expected", from: -3 }], [0, 0]],
];

for (const [name, planned, seconds] of cases) {
  Deno.test(`a stop ${name}`, async () => assertEquals(await playStop(planned), seconds));
}

Deno.test("a shorter limit also holds for later downloads", async () => {
  assertEquals(await playStop([film, { ...film, from: 2 }], { downloadsMs: 5000 }), [5, 5]);
});

Deno.test("a total limit shortens the wait for uploads", async () => {
  assertEquals(await playStop([film, { kind: "other", from: 2 }], { downloadsMs: 5000, totalMs: 6000 }), [6, 6]);
});
