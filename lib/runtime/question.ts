/** Decides whether a command asks its user. Only a terminal gets questions: a script cannot answer them. */

/** The facts about a command that prevent questions. */
interface Asking {
  readonly yes?: boolean | undefined;
  readonly dryRun?: boolean;
  /** Whether it runs until it is stopped. It may then be in the background, unless it prints to a terminal. */
  readonly isLasting?: boolean;
}

let areForbidden = false;

/** Lets this process ask nothing, until the result is disposed of. */
export function forbidQuestions(): Disposable {
  areForbidden = true;
  return { [Symbol.dispose]: () => void (areForbidden = false) };
}

export function mayAsk({ yes, dryRun, isLasting }: Asking = {}): boolean {
  return !yes && !dryRun && !areForbidden && Deno.stdin.isTerminal() && (!isLasting || Deno.stdout.isTerminal());
}

/** Whether the user is asked, and says yes. */
export function agrees(question: string, asking?: Asking): boolean {
  return mayAsk(asking) && confirm(question);
}

/** Whether the user is asked, and says no. */
export function declines(question: string, asking?: Asking): boolean {
  return mayAsk(asking) && !confirm(question);
}
