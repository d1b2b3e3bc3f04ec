/** A terminal for commands that run in the process of a test. */

/** Answers the questions of a terminal, and collects them. */
export function useTerminal(answer: boolean): Disposable & { readonly questions: string[] } {
  const [{ confirm }, { isTerminal }, questions] = [globalThis, Deno.stdin, [] as string[]];
  globalThis.confirm = (question = "") => questions.push(question) > 0 && answer;
  Deno.stdin.isTerminal = () => true;
  return {
    questions,
    [Symbol.dispose]() {
      globalThis.confirm = confirm;
      Deno.stdin.isTerminal = isTerminal;
    },
  };
}
