/** Asks the user of a command. Only a terminal gets questions; `lib/sync/consent.ts` has the rule for scripts. */
import { writeAllSync } from "./write_all.ts";

/** The facts about a command that prevent questions. */
interface Asking {
  readonly yes?: boolean | undefined;
  /** Whether it runs until it is stopped. It may then be in the background, unless it prints to a terminal. */
  readonly isLasting?: boolean;
}

const lineFeed = 0x0a;

/** Present while questions go to stderr. It is called before each one. */
let introduce: (() => void) | undefined;

/**
 * Keeps stdout free of questions until the result is disposed of. `printContext` prints the lines that the user needs
 * for an answer, if the command has held them back.
 */
export function askOnStderr(printContext: () => void): Disposable {
  introduce = printContext;
  return { [Symbol.dispose]: () => introduce = undefined };
}

export function mayAsk({ yes, isLasting }: Asking = {}): boolean {
  return !yes && Deno.stdin.isTerminal() && (!isLasting || Deno.stdout.isTerminal()) &&
    (introduce === undefined || Deno.stderr.isTerminal());
}

/** Asks a question whose default answer is no. The caller checks {@linkcode mayAsk}. */
export function askYesNo(question: string): boolean {
  return introduce === undefined ? confirm(question) : /^y(es)?$/i.test(askLine(`${question} [y/N]`)?.trim() ?? "");
}

/** Asks for a line of text; `null` at the end of the input. The caller checks {@linkcode mayAsk}. */
export function askLine(question: string): string | null {
  // The runtime's functions write to stdout.
  if (introduce === undefined) return prompt(question);
  introduce();
  const text = new TextEncoder().encode(`${question} `);
  writeAllSync(Deno.stderr, text);
  const answer: number[] = [];
  for (const byte = new Uint8Array(1); Deno.stdin.readSync(byte); answer.push(...byte)) {
    if (byte[0] === lineFeed) return new TextDecoder().decode(Uint8Array.from(answer)).trimEnd();
  }
  return null;
}

/** Whether the user is asked, and says yes. */
export function agrees(question: string, asking?: Asking): boolean {
  return mayAsk(asking) && askYesNo(question);
}
