import { assert, assertEquals } from "@std/assert";
import { EventQueue } from "../../../lib/simulator/event_queue.ts";
import { FairQueue, Links } from "../../../lib/simulator/network/links.ts";
import { Random } from "../../../lib/simulator/random.ts";

const [a, b, c] = ["10.0.0.1:4043", "10.0.0.2:4043", "10.0.0.3:4043"] as const;

/** Links that can be cut, and a way to let time pass. */
function build({ seed = "links", resends = 6 } = {}) {
  const events = new EventQueue();
  const state = { now: 0, isCut: false, bytesSent: 0 };
  const links = new Links({
    random: new Random(seed),
    now: () => state.now,
    schedule: (delayMs, run) => events.push(state.now + delayMs, run),
    isCut: () => state.isCut,
    resends,
    onSent: (bytes) => state.bytesSent += bytes,
  });
  return { links, state, settle };

  function settle(until = Infinity): void {
    while (events.nextAt !== undefined && events.nextAt <= until) {
      const event = events.pop();
      state.now = event?.at ?? state.now;
      event?.run();
    }
    if (until < Infinity) state.now = until;
  }
}

Deno.test("Links have one delay for each pair of hosts, the same in both directions except for jitter", () => {
  const { links } = build();
  const leastOf = (from: string, to: string) => Math.min(...Array.from({ length: 200 }, () => links.delayMs(from, to)));
  assertEquals(leastOf(a, b), leastOf(b, a));
  assert(leastOf(a, b) !== leastOf(a, c), "two pairs have the same delay");
});

Deno.test("Links take longer for more bytes, and the data of a stream arrives in order", () => {
  const { links, state, settle } = build();
  const stream = links.open({ from: a, to: b });
  const arrived: number[] = [];
  for (const bytes of [1_000_000, 10, 10]) stream.send(bytes, () => arrived.push(state.now));
  settle();
  const [first = 0, second = 0, third = 0] = arrived;
  assert(first >= 80, "a megabyte takes at least 80 ms at 100 Mbit/s");
  assert(first <= second && second <= third, arrived.join());
  assertEquals([state.bytesSent, stream.bytesWaiting], [1_000_020, 0]);
});

Deno.test("Links send data again, in order, that was sent while they were cut", () => {
  const { links, state, settle } = build();
  const stream = links.open({ from: a, to: b });
  const arrived: number[] = [];
  state.isCut = true;
  for (const number of [1, 2, 3]) stream.send(100, () => arrived.push(number));
  settle(5_000);
  stream.send(100, () => arrived.push(4));
  assertEquals(arrived, []);
  state.isCut = false;
  settle();
  assertEquals(arrived, [1, 2, 3, 4]);
});

Deno.test("Links break a stream after too many attempts, if it has a callback for that", () => {
  const { links, state, settle } = build({ resends: 3 });
  const outcomes: string[] = [];
  const fragile = links.open({ from: a, to: b, onBroken: () => outcomes.push("broken") });
  const lasting = links.open({ from: a, to: b });
  state.isCut = true;
  fragile.send(100, () => outcomes.push("fragile arrives"));
  lasting.send(100, () => outcomes.push("lasting arrives"));
  settle(5_000);
  state.isCut = false;
  settle();
  assertEquals(outcomes, ["broken", "lasting arrives"]);
});

/** A queue that sends 10 bytes a millisecond, with a record of sent data, and a way to let time pass. */
function buildQueue() {
  const events = new EventQueue();
  const left: string[] = [];
  let now = 0;
  const queue = new FairQueue({
    bytesPerMs: 10,
    now: () => now,
    schedule: (delayMs, run) => events.push(now + delayMs, run),
  });
  return { queue, left, send, settle };

  function send(stream: object, bytes: number, name: string): void {
    queue.send(stream, bytes, () => left.push(`${name} ${now}`));
  }

  function settle(until = Infinity): void {
    while (events.nextAt !== undefined && events.nextAt <= until) {
      const event = events.pop();
      now = event?.at ?? now;
      event?.run();
    }
    if (until < Infinity) now = until;
  }
}

const [one, other] = [{}, {}];

Deno.test("FairQueue sends bytes at its rate, and the data of one stream in order", () => {
  const { left, send, settle } = buildQueue();
  send(one, 100, "first");
  send(one, 15, "second");
  send(one, 1, "third");
  settle();
  assertEquals(left, ["first 10", "second 12", "third 12"]);
});

Deno.test("FairQueue shares its rate between streams, so that a small one need not wait for a large one", () => {
  const { left, send, settle } = buildQueue();
  send(one, 1_000, "much");
  send(other, 10, "little");
  settle();
  assertEquals(left, ["little 2", "much 101"]);
});

Deno.test("FairQueue sends a stream faster after another one was dropped", () => {
  const { queue, left, send, settle } = buildQueue();
  send(one, 1_000, "kept");
  send(other, 1_000, "dropped");
  settle(100);
  queue.drop(other);
  settle();
  assertEquals(left, ["kept 150"]);
});
