/**
 * Faults of one server that all servers of a process would share otherwise: a kill, a wrong clock, and a line on which
 * it cannot catch up.
 *
 * Importing this file wraps methods of the driver and of the core for good.
 */
import { Node } from "../../lib/ring/node.ts";
import type { Input, Now } from "../../lib/ring/step.ts";
import { Driver } from "../../lib/server/driver.ts";

/** The things that do not reach a server which catches up: all records, or only the large bodies. */
export type Stall = "records" | "bodies";

/** The reason why a killed server has ended. */
export class KilledError extends Error {
  override readonly name = "KilledError";
}

/** The faults of the server that starts next. */
let starting: Faults | undefined;

const faultsOf = new WeakMap<Node, Faults>();

/** The faults of one server. They outlast its restarts. */
export class Faults {
  /** How far the clock of its core is ahead, in milliseconds. */
  clockMs = 0;
  stall: Stall | undefined;
  #driver: Driver | undefined;
  #held: Input[] = [];

  /** Call this when the server is about to start its driver. */
  applyToNextStart(): void {
    setStarting(this);
  }

  /** Ends the server at once. */
  kill(): void {
    this.#driver?.fail(new KilledError());
  }

  /** Ends the stall, and delivers what it has held back. */
  release(): void {
    this.stall = undefined;
    for (const input of this.#held.splice(0)) this.#driver?.handle(input);
  }

  /** Whether the stall holds back an input of the driver. */
  holds(driver: Driver, input: Input): boolean {
    if (input.type === "start") [this.#driver, this.#held] = [driver, []];
    const isPage = input.type === "message" && input.message.type === "PAGE";
    const isLargeBody = input.type === "fetched" && input.ok && input.body === undefined;
    const isHeld = this.stall === "records" ? isPage : this.stall === "bodies" && isLargeBody;
    if (isHeld) this.#held.push(input);
    return isHeld;
  }
}

function setStarting(faults: Faults): void {
  starting = faults;
}

const { handle } = Driver.prototype;

Driver.prototype.handle = function (input) {
  if (input.type === "start" && starting !== undefined) faultsOf.set(this.node, starting);
  if (!faultsOf.get(this.node)?.holds(this, input)) handle.call(this, input);
};

function shifted(node: Node, now: Now): Now {
  const ms = faultsOf.get(node)?.clockMs;
  return ms ? { ...now, wall: now.wall + ms } : now;
}

const { step, isCurrentAt, completenessAt } = Node.prototype;

Node.prototype.step = function (input, now) {
  return step.call(this, input, shifted(this, now));
};

Node.prototype.isCurrentAt = function (now) {
  return isCurrentAt.call(this, shifted(this, now));
};

Node.prototype.completenessAt = function (now) {
  return completenessAt.call(this, shifted(this, now));
};
