/**
 * Checks of servers that answer for their first files while they are joining.
 *
 * - Such a server has done for these files all that an `alive` one has to do: `pulls`, `returns` and `reads`.
 * - `serving`: it goes on answering for them unless it may have missed a write to one. So no write ends that state,
 *   whether or not it fits, unless it is a change whose list cannot be read.
 */
import { isLive, type Member } from "../../ring/membership/member.ts";
import { writeMovingMsMax } from "../../ring/replication/writes.ts";
import type { Effect, Input, Token } from "../../ring/step.ts";
import { fail } from "../failure.ts";
import type { Process } from "../process.ts";
import type { Server } from "../server.ts";
import type { World } from "../world.ts";

/** The state of a process before a step. A pause has ended `hasFirstFiles` by then. */
export interface BeforeStep {
  readonly hasFirstFiles: boolean;
  readonly members: readonly Member[];
}

/** The events of one process that may end its first files. */
interface Account {
  /** The unanswered `check` effects that read a refused change. */
  readonly open: Set<Token>;
  /** When one of them last failed. */
  unreadAt: number;
  /** When a search last brought a record. */
  foundAt: number;
}

/** Checks the first files of all servers. */
export class FirstFileChecks {
  readonly #world: World;
  readonly #accounts = new Map<Process, Account>();
  /** The processes that had the first files after their last step. */
  readonly #serving = new Set<Process>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Checks a step whose effects are performed. */
  handleStep(server: Server, step: { input: Input; effects: readonly Effect[]; before: BeforeStep }): void {
    const { process, name } = server;
    if (process === undefined) return;
    const { hasFirstFiles, isAlive, members } = process;
    const { pulls, returns, history } = this.#world.checks;
    this.#noteWrites(process, step);
    if (!hasFirstFiles) {
      if (this.#serving.delete(process)) pulls.handleFirstLapsed(process);
      // A step can show a slow process how long a timer has been overdue.
      const isDelayed = process.isSlow || process.disturbedAt === this.#world.now;
      if (step.before.hasFirstFiles && !isDelayed && !this.#hasReason(process, step)) {
        fail("serving", `${name} stops answering for the site, although it has missed no write to it`);
      }
      return;
    }
    const hasBegun = !this.#serving.has(process);
    this.#serving.add(process);
    if (isAlive) return;
    returns.handleAlive(server, members, { isFirst: true });
    if (hasBegun) pulls.handleFirstFiles(server, members);
    if (hasBegun || step.input.type === "first") history.assertCaughtUp(server, members);
  }

  #noteWrites(process: Process, { input, effects }: { input: Input; effects: readonly Effect[] }): void {
    const account = this.#accountOf(process);
    for (const effect of effects) if (effect.type === "check" && effect.refused) account.open.add(effect.token);
    if (foundNameIn(input) !== undefined) account.foundAt = this.#world.now;
    if (input.type !== "checked" || !account.open.delete(input.token)) return;
    if (input.records === undefined) account.unreadAt = this.#world.now;
  }

  /** Whether a step shows that a process may have missed a write to a first file. */
  #hasReason(process: Process, { input, before }: { input: Input; before: BeforeStep }): boolean {
    const { now, firstPaths } = this.#world;
    const isFirst = (name: string) => firstPaths.includes(name);
    // The creator of a change may learn only from its timeout that others have it.
    const hasFailed = now - this.#accountOf(process).unreadAt <= writeMovingMsMax;
    const known = new Set(before.members.filter(isLive).map(({ id }) => id));
    const hasEntry = process.members.some((member) => isLive(member) && !known.has(member.id));
    if (hasFailed || hasEntry || input.type === "first") return true;
    if (input.type === "damaged") return input.names.some(isFirst);
    // A pull has met a newer first file, or a search has.
    if (input.type === "looked") return process.hasDueRecords || this.#accountOf(process).foundAt === now;
    if (input.type !== "message") return false;
    const { message } = input;
    const isGone = "members" in message && message.members?.some((one) => one.id === process.id && !isLive(one));
    // A member that has just returned shows a file that this server lacks.
    const found = foundNameIn(input);
    const isFound = found !== undefined && (isFirst(found) || before.members[0]?.status === "alive");
    return message.type === "MISSED" || isGone === true || isFound;
  }

  #accountOf(process: Process): Account {
    const account = this.#accounts.get(process) ?? { open: new Set(), unreadAt: -Infinity, foundAt: -Infinity };
    this.#accounts.set(process, account);
    return account;
  }
}

/** The name of a record that a FIND brings. */
function foundNameIn(input: Input): string | undefined {
  const errand = input.type === "message" && input.message.type === "FORWARD" ? input.message.errand : undefined;
  return errand?.type === "FIND" ? errand.found?.record.name : undefined;
}
