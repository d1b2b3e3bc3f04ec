/**
 * Runs commands of `ring` in this process, as a shell would: with variables, and with their output collected.
 *
 * Importing this file takes over stdout, stderr and the signals of the process for good.
 */
import { Buffer } from "node:buffer";
import { main } from "../../main.ts";

/** A command that is running. */
export interface Running {
  /** All that it has printed so far, on stdout and stderr. */
  readonly output: string;
  readonly exitCode: Promise<number>;
  /** Ends it as Ctrl-C does. */
  interrupt(): void;
}

const writeStdout = Deno.stdout.writeSync.bind(Deno.stdout);

/** The output since the start of the last command. It also has the warnings of the servers. */
let output = "";

const interruptions = new Set<() => void>();

Deno.stdout.writeSync = collect;
Deno.stdout.write = (bytes) => Promise.resolve(collect(bytes));
console.error = (...parts) => output += `${parts.join(" ")}\n`;
Object.assign(Deno, {
  addSignalListener: (_: string, listener: () => void) => interruptions.add(listener),
  removeSignalListener: (_: string, listener: () => void) => interruptions.delete(listener),
});

function collect(bytes: Uint8Array): number {
  output += Buffer.from(bytes).toString();
  return bytes.length;
}

/** Starts a command. Only one may run at a time. */
export function startCommand(words: readonly string[], variables: Readonly<Record<string, string>>): Running {
  for (const [name, value] of Object.entries(variables)) Deno.env.set(name, value);
  output = "";
  interruptions.clear();
  return {
    get output() {
      return output;
    },
    exitCode: main(words),
    interrupt: () => interruptions.forEach((listener) => listener()),
  };
}

/** Writes a line to the real stdout of the process. */
export function printForParent(line: string): void {
  const bytes = Buffer.from(`${line}\n`);
  for (let written = 0; written < bytes.length;) written += writeStdout(bytes.subarray(written));
}
