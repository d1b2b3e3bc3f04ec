/** The time by which versions expire, after the clock has jumped. */
import { assertEquals } from "@std/assert";
import { evenMsDefault, ExpiryClock } from "../../lib/storage/versions/expiry_clock.ts";

const dayMs = 86_400_000;

/** A machine whose clock can be set, and whose server can restart. */
class Machine {
  date = 1000 * dayMs;
  #monotonic = 0;
  #saved = "";
  #clock = this.#start();

  /** Lets days pass, and returns how many days the expiry clock is behind then. */
  lagAfter(days: number): number {
    void this.#clock.time;
    this.date += days * dayMs + evenMsDefault;
    this.#monotonic += days * dayMs + evenMsDefault;
    return (this.date - this.#clock.time) / dayMs;
  }

  restart(): void {
    this.#clock = this.#start();
  }

  #start(): ExpiryClock {
    const file = { read: () => this.#saved, write: (text: string) => this.#saved = text };
    return new ExpiryClock({ date: () => this.date, now: () => this.#monotonic }, file);
  }
}

Deno.test("a jump ahead ages no version for 30 days, also after a restart", () => {
  const machine = new Machine();
  machine.date += 40 * dayMs;
  assertEquals(machine.lagAfter(0), 40);
  machine.restart();
  assertEquals([machine.lagAfter(29), machine.lagAfter(1)], [40, 0]);
});

Deno.test("a jump that is taken back, a night's sleep and the time of a stopped server delay nothing", () => {
  const machine = new Machine();
  for (const days of [400, -400, 0.5]) {
    machine.date += days * dayMs;
    machine.lagAfter(0);
  }
  assertEquals(machine.lagAfter(0), 0);
  machine.date += 40 * dayMs;
  machine.restart();
  assertEquals(machine.lagAfter(0), 0);
});
