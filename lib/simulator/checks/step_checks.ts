/**
 * Checks of every step of the core: its effects may not change later and must fit into JSON (`sealed`), and
 * there may not be too many of them (`bounded`).
 */
import type { Effect } from "../../ring/step.ts";
import { fail } from "../failure.ts";
import type { World } from "../world.ts";

/**
 * Freezes a value, so that a later change throws an error where it is made. A message becomes JSON on the wire:
 * so everything is refused that JSON would lose or change, like `undefined`, `NaN` or a `Map`. Bodies are sent
 * separately, and cannot be frozen.
 */
export function sealed<T>(value: T): T {
  seal(value, "it");
  return value;
}

function seal(value: unknown, key: string): void {
  switch (typeof value) {
    case "string":
    case "boolean":
      return;
    case "number":
      if (Number.isFinite(value)) return;
      break;
    case "object":
      if (value === null || Object.isFrozen(value)) return;
      if (value instanceof Uint8Array) return;
      if (!isPlain(value)) break;
      for (const key in value) seal(Reflect.get(value, key), key);
      Object.freeze(value);
      return;
  }
  fail("sealed", `The core returned a value that does not fit into JSON: ${key} is ${String(value)}`);
}

function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === Array.prototype || prototype === null;
}

/** How many steps there may be at one moment of virtual time: a core in an endless loop fails instead of hanging. */
const stepsAtOnceMax = 10_000;
/** How many effects of a core may wait for an answer. */
const unansweredMax = 1_000;

/** Limits the steps and effects of one core. */
export class Bounds {
  readonly #world: World;
  readonly #name: string;
  #unanswered = 0;
  #stepsAtOnce = 0;
  #lastStepAt = 0;

  constructor(world: World, name: string) {
    this.#world = world;
    this.#name = name;
  }

  countStep(): void {
    const { now } = this.#world;
    this.#stepsAtOnce = this.#lastStepAt === now ? this.#stepsAtOnce + 1 : 1;
    this.#lastStepAt = now;
    if (this.#stepsAtOnce > stepsAtOnceMax) fail("bounded", `${this.#name} took ${stepsAtOnceMax} steps at one moment`);
  }

  /** Counts the effects that will be answered. */
  countEffects(effects: readonly Effect[]): void {
    for (const effect of effects) if ("token" in effect) this.#unanswered++;
    if (this.#unanswered > unansweredMax) fail("bounded", `${this.#name} waits for ${this.#unanswered} effects`);
  }

  countAnswer(): void {
    this.#unanswered--;
  }
}
