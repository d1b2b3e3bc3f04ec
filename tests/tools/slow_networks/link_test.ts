import { assertEquals } from "@std/assert";
import { Link, type LinkKind } from "./link.ts";

const perfect: LinkKind = { delayMs: 0, jitterMs: 0, lossPercent: 0, megabits: Infinity };

/** A packet of this many bytes takes 1 ms at 10 Mbit/s. */
const bytes = 1250;

Deno.test("a packet arrives after the time for sending its bits and the delay", () => {
  const link = new Link<string>({ ...perfect, delayMs: 80, megabits: 10 }, () => 0.5);
  assertEquals(link.arrivesAt, Infinity);
  link.send("a", { bytes, now: 100 });
  link.send("b", { bytes, now: 100 });
  assertEquals(link.arrivesAt, 181);
  assertEquals(link.receive(180), []);
  assertEquals(link.receive(181), ["a"]);
  assertEquals(link.receive(182), ["b"]);
  assertEquals(link.arrivesAt, Infinity);
});

Deno.test("a packet with a shorter delay does not overtake the one before it", () => {
  const chances = [0.5, 1, 0.5, 0].values();
  const link = new Link<string>({ ...perfect, delayMs: 80, jitterMs: 20 }, () => chances.next().value ?? 0);
  link.send("slow", { bytes, now: 0 });
  link.send("fast", { bytes, now: 10 });
  assertEquals(link.receive(99), []);
  assertEquals(link.receive(100), ["slow", "fast"]);
});

Deno.test("packets are lost at random, but still use bandwidth", () => {
  for (const { chance, arrived } of [{ chance: 0.02, arrived: 0 }, { chance: 0.03, arrived: 1 }]) {
    const link = new Link<string>({ ...perfect, lossPercent: 3, megabits: 10 }, () => chance);
    assertEquals(link.send("a", { bytes, now: 0 }), true);
    assertEquals(link.receive(1).length, arrived);
    link.send("b", { bytes, now: 0 });
    assertEquals(link.receive(2).length, arrived);
  }
});

Deno.test("a queue accepts packets for 200 ms, and at least 64 packets", () => {
  for (const { megabits, taken } of [{ megabits: 10, taken: 201 }, { megabits: 1, taken: 77 }]) {
    const link = new Link<number>({ ...perfect, megabits }, () => 0.5);
    const isTaken = Array.from({ length: 300 }, (_, index) => link.send(index, { bytes, now: 0 }));
    assertEquals(isTaken.filter(Boolean).length, taken);
    assertEquals(link.send(300, { bytes, now: 10 }), true);
  }
});
