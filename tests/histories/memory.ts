/**
 * Lets a player remember results. After each step thirty requests check the same passwords, and read the same records.
 * All of this only saves time: the product gets the same results as without it.
 *
 * Importing this file changes `node:sqlite` for good. `shortcuts.ts` names more functions of the product.
 */
import { DatabaseSync, type SQLInputValue, type StatementSync } from "node:sqlite";

/** How many results are remembered for one function. Then all are forgotten. */
const resultsMax = 2000;

/** Wraps a function whose result depends only on the key of its arguments. */
export function remember<This, Args extends unknown[], Result>(
  compute: (this: This, ...args: Args) => Result,
  keyOf: (this: This, ...args: Args) => unknown,
): (this: This, ...args: Args) => Result {
  const results = new Map<unknown, Result>();
  return function (...args) {
    const key = keyOf.apply(this, args);
    const known = results.get(key);
    if (known !== undefined) return known;
    const result = compute.apply(this, args);
    if (results.size === resultsMax) results.clear();
    results.set(key, result);
    return result;
  };
}

/** The results of queries, by their database. Every other statement clears them. */
const resultsByDatabase = new WeakMap<DatabaseSync, Map<string, unknown>>();

let queryCount = 0;

const { prepare, exec, close } = DatabaseSync.prototype;

DatabaseSync.prototype.prepare = function (text) {
  const statement = prepare.call(this, text);
  const results = resultsByDatabase.getOrInsertComputed(this, () => new Map());
  const isQuery = /^\s*(SELECT|WITH)\b/.test(text) && !/\b(INSERT|UPDATE|DELETE)\b/.test(text);
  const { get, all, run } = statement;
  const wrap = <Result>(method: (this: StatementSync, ...values: SQLInputValue[]) => Result) => {
    const id = `${queryCount++}`;
    return (...values: SQLInputValue[]) => {
      const compute = () => method.apply(statement, values);
      if (isQuery) return results.getOrInsertComputed(values.reduce(addValue, id), compute);
      results.clear();
      return compute();
    };
  };
  return Object.assign(statement, { get: wrap(get), all: wrap(all), run: wrap(run) });
};

DatabaseSync.prototype.exec = function (text) {
  resultsByDatabase.get(this)?.clear();
  exec.call(this, text);
};

DatabaseSync.prototype.close = function () {
  resultsByDatabase.get(this)?.clear();
  close.call(this);
};

function addValue(key: string, value: SQLInputValue): string {
  if (typeof value === "string") return `${key} ${value.length}:${value}`;
  if (value instanceof Uint8Array) return `${key} x${value.toHex()}`;
  return `${key} ${typeof value === "object" ? JSON.stringify(value) : value}`;
}
