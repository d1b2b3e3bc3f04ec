/**
 * Recent answers: a short-lived cache for the answers of other servers. While this server may lack files, it has to ask
 * the others before it answers a request. The cache saves it from asking for every request.
 */
import type { Stamp } from "../../ring/stamp.ts";
import type { Problem } from "../problem.ts";
import type { Backend } from "../server_backend.ts";

/** How long an answer is valid, in milliseconds. */
const answerMsMax = 1000;

/** How many answers are kept. */
const answersMax = 1000;

/** Answers about files, by their names. */
export class RecentAnswers<Answer> {
  readonly #answers = new Map<
    string,
    { readonly at: number; readonly stamp: Stamp | undefined; readonly answer: Answer }
  >();

  readonly #backend: Pick<Backend, "look">;

  constructor(backend: Pick<Backend, "look">) {
    this.#backend = backend;
  }

  /**
   * The answer about a file. Calls `ask` if there is no recent one, or if this server has got another record of the file
   * since. Problems are not kept.
   */
  async get(name: string, ask: () => Promise<Answer | Problem>): Promise<Answer | Problem> {
    const last = this.#answers.get(name);
    const stamp = this.#backend.look(name)?.stamp;
    const isRecent = last !== undefined && performance.now() - last.at < answerMsMax;
    if (isRecent && last.stamp === stamp) return last.answer;
    const answer = await ask();
    if (isProblem(answer)) return answer;
    if (this.#answers.size >= answersMax) this.#answers.clear();
    this.#answers.set(name, { at: performance.now(), stamp, answer });
    return answer;
  }
}

function isProblem(answer: unknown): answer is Problem {
  return typeof answer === "object" && answer !== null && "detail" in answer;
}
