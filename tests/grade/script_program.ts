/** Runs a JavaScript program that is built on the template inside the test's process, which is many times as fast. */
import { grade, type GradeOptions, type Result } from "../../lib/grade/grade.ts";
import { decodeAnswer, ProgramError } from "../../lib/grade/protocol.ts";
import type { Instance, Program } from "../../lib/grade/run.ts";
import { tasks } from "../../lib/grade/tasks.ts";
import solution from "./solutions/node.js" with { type: "text" };

export { solution };

/** A program whose instances are closures. */
export function scriptProgram(source: string): Program {
  const main = new Function("process", "console", source);
  const all: Instance[] = [];
  let taken = 0;
  return {
    take: () => all[taken++] ??= start(main),
    releaseAll: () => taken = 0,
    stopAll() {
      all.length = 0;
      return Promise.resolve({ hasSurplus: false });
    },
  };
}

/** Grades a program with the defaults of the command. */
export function gradeScript(
  source: string,
  options: Partial<GradeOptions> = {},
): Promise<Result[]> {
  const defaults = { tasks, seed: "ring", runs: 10, shrinks: true };
  return Array.fromAsync(grade(scriptProgram(source), { ...defaults, ...options }));
}

/** Replaces a text that occurs exactly once. */
export function edit(source: string, [from, to]: readonly [string, string]): string {
  const parts = source.split(from);
  if (parts.length !== 2) throw new Error(`The program has ${parts.length - 1} times: ${from}`);
  return parts.join(to);
}

// deno-lint-ignore ban-types
function start(main: Function): Instance {
  let onData = (_text: string) => {};
  let printed = "";
  const notes: string[] = [];
  const stdin = {
    setEncoding: () => stdin,
    on: (_event: string, listener: typeof onData) => onData = listener,
  };
  const stdout = { write: (text: string) => printed = text };
  main({ stdin, stdout }, { error: (text: string) => notes.push(text) });
  return {
    ask(line) {
      try {
        onData(`${line}\n`);
      } catch (error) {
        throw new ProgramError(`crashed: ${error}`);
      }
      return Promise.resolve(decodeAnswer(printed));
    },
    takeNotes: () => Promise.resolve(notes.splice(0)),
  };
}
