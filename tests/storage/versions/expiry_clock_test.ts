/** The age of versions, on machines that are stopped, suspended, or have a wrong clock. */
import { assert, assertEquals } from "@std/assert";
import { stampAt } from "../../../lib/ring/stamp.ts";
import { RecordTotals } from "../../../lib/storage/store_rules.ts";
import { clockFileBytes, ExpiryClock } from "../../../lib/storage/versions/expiry_clock.ts";
import { lastDateOf } from "../../../lib/storage/versions/last_date.ts";
import fc from "../../support/property.ts";

const dayMs = 86_400_000;
const firstDate = 20_000 * dayMs;

/** A machine with a server, and a version that has ended on its first day. */
class Machine {
  readonly file = { text: undefined as string | undefined, write: (text: string) => this.file.text = text };
  #date = firstDate;
  #monotonic = 0;
  clock = this.#start();

  get hasExpired(): boolean {
    return this.clock.dateAgo(30 * dayMs) >= firstDate;
  }

  run(days: number): this {
    this.#date += days * dayMs;
    this.#monotonic += days * dayMs;
    void this.hasExpired;
    return this;
  }

  /** Sets the clock of a running server, or suspends it. */
  jump(days: number): this {
    this.#date += days * dayMs;
    return this.run(0);
  }

  /** Kills the server, and starts it when the clock shows so many more days. */
  restart(days: number): this {
    this.#date += days * dayMs;
    this.clock = this.#start();
    return this;
  }

  /** How many days pass until the version expires, if the machine repeats a routine. */
  daysUntilExpiry(routine: (machine: Machine) => void): number {
    while (!this.hasExpired && this.#date < firstDate + 1000 * dayMs) routine(this);
    return (this.#date - firstDate) / dayMs;
  }

  #start(): ExpiryClock {
    return new ExpiryClock({ date: () => this.#date, now: () => this.#monotonic }, { file: this.file });
  }
}

Deno.test("versions expire in ordinary life", () => {
  const routines: Record<string, readonly [(machine: Machine) => void, days: number]> = {
    "always on": [(one) => one.run(1), 30],
    "restarted every three hours": [(one) => one.run(1 / 8).restart(0), 30],
    "asleep every night": [(one) => one.run(0.25).jump(0.75), 31],
    "off for most of each hour": [(one) => one.run(1 / 128).restart(3 / 128), 30],
    "on once a week": [(one) => one.run(0.125).restart(6.875), 42],
    "on once in six weeks": [(one) => one.run(0.125).restart(41.875), 168],
    "started in the past every day": [(one) => one.run(0.25).restart(-400).run(1 / 1024).jump(400.75 - 1 / 1024), 31],
  };
  for (const [name, [routine, days]] of Object.entries(routines)) {
    assertEquals(Math.round(new Machine().daysUntilExpiry(routine)), days, name);
  }
  assertEquals(new Machine().run(20).restart(42).daysUntilExpiry((one) => one.run(1)), 72);
});

Deno.test("a clock that is wrong by other years at each start ages no version", () => {
  const machine = new Machine().run(29);
  for (const days of [365, 0, 365, 3650, -700, 365, -5000, 4000]) assert(!machine.restart(days).run(0.1).hasExpired);
});

Deno.test("a version expires on time after a wrong clock was corrected", () => {
  const machine = new Machine().run(10).restart(365).run(1).restart(0).run(1).restart(-365);
  assertEquals(machine.daysUntilExpiry((one) => one.run(1)), 32);
});

Deno.test("a version that ends while the clock is behind is kept when it is right again", () => {
  const machine = new Machine().run(40).restart(-40);
  assertEquals(machine.clock.begin(), firstDate);
  assert(!machine.jump(40).run(29).hasExpired);
  assert(machine.run(1.5).hasExpired);
});

Deno.test("no version expires early through one wrong clock, however often the server restarts", () => {
  const days = (max: number) => fc.integer({ min: 0, max: 16 * max }).map((sixteenths) => sixteenths / 16);
  const life = fc.array(fc.record({ on: days(3), off: days(4) }), { maxLength: 8 });
  const wrongDays = fc.oneof(days(2), days(100), days(4000));
  fc.assert(
    fc.property(fc.tuple(life, life, life), wrongDays, fc.boolean(), (lives, wrong, isBehind) => {
      const machine = new Machine();
      let age = 0;
      for (const [index, shift] of [0, isBehind ? -wrong : wrong, isBehind ? wrong : -wrong].entries()) {
        machine.restart(shift);
        for (const { on, off } of lives[index] ?? []) {
          age += on + off;
          assert(!machine.run(on).restart(off).hasExpired || age >= 30);
        }
      }
    }),
    { numRuns: 300 },
  );
});

Deno.test("the end of a protection leaves out the time that does not count", () => {
  const { clock } = new Machine().run(2).restart(40).run(1);
  const ends = [0, 10, 42.5].map((days) => clock.dateWithAge(firstDate + days * dayMs, 7 * dayMs));
  assertEquals(ends.map((end) => (end - firstDate) / dayMs), [47, 49, 49.5]);
});

Deno.test("the record of any number of jumps fits into its file", () => {
  const machine = new Machine();
  for (let count = 0; count < 200; count++) machine.run(1 / 64).restart(1 / 32);
  assert((machine.file.text ?? "").length < clockFileBytes);
});

Deno.test("the last date of an older store is that of its last write, unless its clock was in doubt then", () => {
  const lastDay = (written: number, versionsFrom: number) => {
    const totals = new RecordTotals({ highestStamp: stampAt(written * dayMs), versionsFrom: versionsFrom * dayMs });
    return (lastDateOf(totals) ?? 0) / dayMs;
  };
  assertEquals([lastDay(100, 70), lastDay(100, 95), lastDay(465, 70)], [100, 100, 70]);
  assertEquals(lastDateOf(new RecordTotals()), undefined);
});
