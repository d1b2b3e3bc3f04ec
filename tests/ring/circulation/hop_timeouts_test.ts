import { assertEquals } from "@std/assert";
import { hopTimeoutMs, hopTimeoutMsMax, hopTriesMax, linkRate } from "../../../lib/ring/circulation/circles.ts";
import { envelope } from "../harness.ts";
import { circleOf, idOf, type Name, nameOf } from "../sample.ts";
import { CirclesHarness, payload } from "./circles_harness.ts";

/** Hops of A, in a ring with B and C. */
class HopsHarness extends CirclesHarness {
  constructor() {
    super("B", "C");
  }

  send(to: Name, { bytes = 0 } = {}): void {
    const body = new Uint8Array(bytes);
    this.step(() => this.circles.passTo(idOf(to), circleOf("A"), { ...payload, body }));
    this.take("send");
  }

  acknowledge(hop: number, by: Name): void {
    this.step(() => this.circles.handleAck({ type: "ACK", ...envelope(by), hop }));
  }

  /** Lets time pass; returns the hops that are sent then, as receiver and number: `B1`. */
  sentAfter(milliseconds: number): string[] {
    this.step(() => this.circles.wake(), milliseconds);
    return this.takeSent("FORWARD").map(({ to, hop }) => `${nameOf(to)}${hop}`);
  }
}

Deno.test("after hopTimeoutMs the oldest hop to each member is sent again", () => {
  const harness = new HopsHarness();
  for (const to of ["B", "B", "C"] as const) harness.send(to);
  assertEquals(harness.circles.dueAt, hopTimeoutMs);
  assertEquals(harness.sentAfter(hopTimeoutMs - 1), []);
  assertEquals(harness.sentAfter(1), ["B1", "C3"]);
});

Deno.test("the timeout of a hop begins when the previous hop is acknowledged", () => {
  const harness = new HopsHarness();
  for (let n = 0; n < 3; n++) harness.send("B");
  for (const hop of [1, 2]) {
    assertEquals(harness.sentAfter(hopTimeoutMs - 1), []);
    harness.acknowledge(hop, "B");
  }
  assertEquals(harness.sentAfter(hopTimeoutMs - 1), []);
  // The first two took nearly as long, so the third may take longer than hopTimeoutMs.
  assertEquals(harness.sentAfter(hopTimeoutMs), []);
  assertEquals(harness.sentAfter(hopTimeoutMs), ["B3"]);
});

Deno.test("an early acknowledgement of a later hop does not extend the timeout of earlier hops", () => {
  const harness = new HopsHarness();
  for (let n = 0; n < 2; n++) harness.send("B");
  harness.sentAfter(hopTimeoutMs - 1);
  harness.acknowledge(2, "B");
  assertEquals(harness.sentAfter(1), ["B1"]);
});

Deno.test("when a member is skipped for one hop, it is skipped for all hops that have waited as long", () => {
  const harness = new HopsHarness();
  for (let n = 0; n < 2; n++) harness.send("B");
  assertEquals(harness.sentAfter(hopTimeoutMs), ["B1"]);
  harness.sentAfter(1);
  harness.send("B");
  assertEquals(harness.sentAfter(hopTimeoutMs - 1), ["C4", "C5"]);
});

Deno.test("hops that were sent together with a lost one are sent again together", () => {
  const harness = new HopsHarness();
  for (let n = 0; n < 3; n++) harness.send("B");
  assertEquals(harness.sentAfter(hopTimeoutMs), ["B1"]);
  harness.acknowledge(1, "B");
  assertEquals(harness.sentAfter(hopTimeoutMs - 1), []);
  assertEquals(harness.sentAfter(3 * hopTimeoutMs), ["B2", "B3"]);
});

Deno.test("the timeout of hops follows the time that earlier ones took, up to hopTimeoutMsMax", () => {
  const harness = new HopsHarness();
  const timeoutMsAfter = (ms: number, hop: number) => {
    harness.send("B");
    harness.monotonic += ms;
    harness.acknowledge(hop, "B");
    harness.send("B");
    const timeoutMs = harness.circles.dueAt - harness.monotonic;
    harness.acknowledge(hop + 1, "B");
    return timeoutMs;
  };
  assertEquals(timeoutMsAfter(1000, 1), 3000);
  assertEquals(timeoutMsAfter(60_000, 3), hopTimeoutMsMax);
});

Deno.test("a silent member is tried only once for each hop, until it acknowledges something", () => {
  const harness = new HopsHarness();
  harness.send("B");
  assertEquals(harness.sentAfter(hopTimeoutMs), ["B1"]);
  assertEquals(harness.sentAfter(hopTimeoutMs), ["C2"]);
  harness.acknowledge(2, "C");
  harness.send("B");
  assertEquals(harness.sentAfter(hopTimeoutMs), ["C4"]);
  harness.acknowledge(4, "C");
  harness.acknowledge(3, "B");
  harness.send("B");
  assertEquals(harness.sentAfter(hopTimeoutMs), ["B5"]);
  assertEquals(hopTriesMax, 2);
});

Deno.test("the timeout of a hop includes the transfer time of its body, and the member's answer time", () => {
  const harness = new HopsHarness();
  harness.send("B", { bytes: 100 * linkRate });
  assertEquals(harness.circles.dueAt, hopTimeoutMs + 100);
  const peer = harness.peers.of(idOf("B"));
  peer.noteCheckSent(1, 0);
  peer.noteCheckAnswered(1, 400);
  assertEquals(harness.circles.dueAt, 1200 + 100);
});
