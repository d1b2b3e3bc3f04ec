/** Counts the work of the stores in this process, so that a test does not depend on the speed of its machine. */
import { StatementSync } from "node:sqlite";
import { LargeBodies } from "../../lib/storage/bodies/large_bodies.ts";
import { replaceMethod } from "./double.ts";

/** The work of a task. */
export interface Work {
  /** The rows that statements have returned or changed. A statement counts as one at least. */
  rows: number;
  /** The most of these rows between two turns of the event loop. */
  turnRows: number;
  rebuiltIndexes: number;
  /** How many files were created for bodies. */
  files: number;
}

/**
 * Each row adds this to the clock, in milliseconds. So a turn that ends by time has few rows on a quick machine, too.
 */
const rowMs = 0.02;

/** Counts until it is disposed of. The clock runs ahead, so it has to outlive the servers. */
export class WorkCounter implements Disposable {
  readonly #replaced = new DisposableStack();
  #work: Work = noWork();
  #rows = 0;
  #rowsBeforeTurn = 0;

  constructor() {
    const count = (statement: StatementSync, rows: number) => {
      this.#rows += Math.max(1, rows);
      this.#work.rows += Math.max(1, rows);
      this.#work.turnRows = Math.max(this.#work.turnRows, this.#rows - this.#rowsBeforeTurn);
      if (statement.sourceSQL.startsWith("REINDEX")) this.#work.rebuiltIndexes++;
    };
    for (const method of ["get", "all", "run"] as const) {
      this.#replaced.use(
        replaceMethod(
          StatementSync.prototype,
          method,
          (original) =>
            function (this: StatementSync, ...values: unknown[]) {
              const result = Reflect.apply(original, this, values);
              count(this, method === "get" ? 1 : method === "all" ? result.length : Number(result.changes));
              return result;
            },
        ),
      );
    }
    const countFile = () => this.#work.files++;
    this.#replaced.use(
      replaceMethod(LargeBodies.prototype, "create", (create) =>
        function (this: LargeBodies, ...values) {
          countFile();
          return create.apply(this, values);
        }),
    );
    const now = performance.now.bind(performance);
    this.#replaced.use(replaceMethod(performance, "now", () => () => now() + rowMs * this.#rows));
    this.#replaced.adopt(setInterval(() => this.#rowsBeforeTurn = this.#rows, 0), clearInterval);
  }

  /** Runs a task, and returns its work. */
  async of(task: () => Promise<unknown>): Promise<Work> {
    const work = this.#work = noWork();
    await task();
    this.#work = noWork();
    return work;
  }

  [Symbol.dispose](): void {
    this.#replaced.dispose();
  }
}

function noWork(): Work {
  return { rows: 0, turnRows: 0, rebuiltIndexes: 0, files: 0 };
}
