/**
 * Checks of servers that answer for their first files while they are joining.
 *
 * - Such a server has done for these files all that an `alive` one has to do: `pulls`, `returns` and `reads`.
 * - `serving`: it goes on answering for them unless it may have missed a write to one. So no private write ends that
 *   state, whether or not it fits. The same holds when a private write ends the status `alive`.
 */
import { changeName, type FileRecord } from "../../ring/file_record.ts";
import { isLive, type Member } from "../../ring/membership/member.ts";
import { writeMovingMsMax } from "../../ring/replication/writes.ts";
import type { Effect, Input, Token } from "../../ring/step.ts";
import { assertCheck } from "../failure.ts";
import type { Process } from "../process.ts";
import type { Server } from "../server.ts";
import type { World } from "../world.ts";

/** The state of a process before a step. A pause has ended `hasFirstFiles` by then. */
export interface BeforeStep {
  readonly hasFirstFiles: boolean;
  readonly members: readonly Member[];
}

/** The writes of one process. */
interface Account {
  /** The effects that are not answered yet. */
  readonly open: Map<Token, Effect>;
  /** The names in the changes that it has compared with its disk, by the hashes of their lists. */
  readonly lists: Map<string, ReadonlySet<string>>;
  /** The writes that it could not store. Their creator may learn that only when they time out. */
  readonly failed: { readonly record: FileRecord; readonly at: number }[];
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
      assertCheck(
        !step.before.hasFirstFiles || isDelayed || this.#hasReason(process, step),
        "serving",
        () => `${name} stops answering for the site, although it has missed no write to it`,
      );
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
    const { open, lists, failed } = this.#accountOf(process);
    for (const effect of effects) if ("token" in effect) open.set(effect.token, effect);
    // The core does not keep the names of a change, so it cannot compare them with further places.
    if (input.type === "first") lists.clear();
    if (!("token" in input) || input.type === "moving") return;
    const [effect, at] = [open.get(input.token), this.#world.now];
    open.delete(input.token);
    if (effect?.type === "check" && input.type === "checked" && input.names && input.changed.length === 0) {
      lists.set(effect.list.sha256, input.names);
    } else if (effect?.type === "write" && input.type === "written") {
      if (["full", "bodyMissing"].includes(input.outcome.outcome)) failed.push({ record: effect.write.record, at });
    }
  }

  /** Whether a step shows that a process may have missed a write to a first file. */
  #hasReason(process: Process, { input, before }: { input: Input; before: BeforeStep }): boolean {
    const { now, firstPlaces } = this.#world;
    const { lists, failed } = this.#accountOf(process);
    const isFirst = (name: string) => firstPlaces.includes(name);
    const hasFailed = failed.some(({ record: { name, sha256 }, at }) =>
      now - at <= writeMovingMsMax &&
      (name === changeName ? [...lists.get(sha256) ?? firstPlaces] : [name]).some(isFirst)
    );
    const known = new Set(before.members.filter(isLive).map(({ id }) => id));
    const hasEntry = process.members.some((member) => isLive(member) && !known.has(member.id));
    if (hasFailed || hasEntry || input.type === "first") return true;
    if (input.type === "damaged") return input.names.some(isFirst);
    if (input.type !== "message") return false;
    const { message } = input;
    const isGone = "members" in message && message.members?.some((one) => one.id === process.id && !isLive(one));
    // A member that has just returned shows a file that this server lacks.
    const isFound = message.type === "FORWARD" && message.errand.type === "FIND" &&
      message.errand.found !== undefined &&
      (isFirst(message.errand.item) || before.members[0]?.status === "alive");
    return message.type === "MISSED" || isGone === true || isFound;
  }

  #accountOf(process: Process): Account {
    const account = this.#accounts.get(process) ?? { open: new Map(), lists: new Map(), failed: [] };
    this.#accounts.set(process, account);
    return account;
  }
}
