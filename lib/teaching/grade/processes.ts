/**
 * A student's program as processes, one for each server, within limits of real time and memory.
 *
 * A process plays many runs, because START makes it forget everything. Starting a process takes as long as a thousand
 * lines.
 */
import { setImmediate } from "node:timers/promises";
import { format as formatBytes } from "@std/fmt/bytes";
import { Child, type Command, measureMemory } from "./child.ts";
import { decodeAnswer, LimitError, type Output, ProgramError, shorten } from "./protocol.ts";
import type { Instance, Program } from "./run.ts";

/** The interval in which the limits are checked, in milliseconds. */
const tickMs = 500;

/**
 * How long a process may take for a line after its last answer, in milliseconds. One that is out of step is still at
 * work.
 */
const surplusMs = 500;

/** The longest answer, in characters. */
export const lineLengthMax = 100_000;

/** How many lines of stderr are shown after a crash, and how many are recorded for one input. */
const crashLinesMax = 20;
const notesMax = 10;

/** The limits of a program. Times are real milliseconds. */
export interface Limits {
  /** The time for all tasks. */
  readonly totalMs: number;
  /** The time for one answer. A new process has twice as long. */
  readonly answerMs: number;
  /** The resident memory of one server, with its child processes. */
  readonly memoryBytes: number;
}

/** The processes of one program. */
export class Processes implements Program, AsyncDisposable {
  readonly #command: Command;
  readonly #limits: Limits & { readonly signal?: AbortSignal };
  readonly #timer = setInterval(() => this.#tick(), tickMs);
  #all: ServerProcess[] = [];
  #free: ServerProcess[] = [];
  /** Counts ticks instead of reading a clock, so that the time in which `ring` itself is suspended does not count. */
  #elapsedMs = 0;
  #measuring: Promise<void> | undefined;

  /** @param limits After their `signal`, all processes end, and {@linkcode take} throws its reason. */
  constructor(command: Command, limits: Limits & { readonly signal?: AbortSignal }) {
    this.#command = command;
    this.#limits = limits;
  }

  take(): Instance {
    this.#limits.signal?.throwIfAborted();
    const free = this.#free.shift();
    if (free !== undefined) return free;
    const process = new ServerProcess(this.#command);
    this.#all.push(process);
    return process;
  }

  releaseAll(): void {
    this.#free = this.#all.filter(({ isUsable }) => isUsable);
  }

  async stopAll({ waitMs = surplusMs } = {}): Promise<{ readonly hasSurplus: boolean }> {
    const all = this.#all;
    this.#all = [];
    this.#free = [];
    const results = await Promise.all(all.map((process) => process.stop(waitMs)));
    return { hasSurplus: results.some(({ hasSurplus }) => hasSurplus) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer);
    await this.stopAll({ waitMs: 0 });
    await this.#measuring;
  }

  #tick(): void {
    const { totalMs, answerMs, signal } = this.#limits;
    this.#elapsedMs += tickMs;
    for (const process of this.#all) {
      if (signal?.aborted) process.abort("was interrupted.");
      else if (this.#elapsedMs < totalMs) process.checkSilence(answerMs);
      else process.abort(`was stopped: the program has used up its ${totalMs / 1000} seconds.`);
    }
    this.#measuring ??= this.#checkMemory().finally(() => this.#measuring = undefined);
  }

  async #checkMemory(): Promise<void> {
    const { memoryBytes } = this.#limits;
    const groups = await measureMemory();
    if (typeof groups === "string") return;
    for (const process of this.#all) {
      if ((groups.get(process.id) ?? 0) <= memoryBytes) continue;
      const limit = formatBytes(memoryBytes, { binary: true });
      process.abort(`was stopped: it used more than ${limit} of memory.`);
    }
  }
}

/** One process, which answers each line with one line. */
class ServerProcess implements Instance {
  readonly #child: Child;
  /** The output that has been read, but not yet returned. */
  #unread = "";
  /** How long the current line has waited for its answer; `undefined` between lines. */
  #waitedMs: number | undefined;
  #hasAnswered = false;
  #failure: ProgramError | undefined;

  constructor(command: Command) {
    this.#child = new Child(command);
  }

  get id(): number {
    return this.#child.id;
  }

  /** Whether it can play another server. A process over a limit stays in use, so that the next run reports it. */
  get isUsable(): boolean {
    return this.#failure === undefined || this.#failure instanceof LimitError;
  }

  async ask(line: string): Promise<readonly Output[]> {
    if (this.#failure !== undefined) throw this.#failure;
    this.#child.write(`${line}\n`);
    this.#waitedMs = 0;
    try {
      const answer = decodeAnswer(await this.#readLine());
      this.#hasAnswered = true;
      return answer;
    } catch (error) {
      if (!(error instanceof ProgramError)) throw error;
      this.#failure ??= error;
      await this.#child.close();
      throw this.#failure;
    } finally {
      this.#waitedMs = undefined;
    }
  }

  async takeNotes(): Promise<readonly string[]> {
    // The notes were written before the answer, but to another pipe.
    await setImmediate();
    await setImmediate();
    return this.#child.takeStderr().slice(0, notesMax);
  }

  /** Called at every tick. Aborts the process if it has not answered in time. */
  checkSilence(answerMs: number): void {
    if (this.#waitedMs === undefined) return;
    const limitMs = this.#hasAnswered ? answerMs : 2 * answerMs;
    this.#waitedMs += tickMs;
    if (this.#waitedMs <= limitMs) return;
    this.abort(
      `printed no answer for ${limitMs / 1000} seconds of real time. Every line needs an ` +
        "answer, at least [], and stdout has to be flushed. Or is there an endless loop?",
    );
  }

  /** Kills the process because of a limit. The current line, or the next one, fails with this reason. */
  abort(reason: string): void {
    this.#failure ??= new LimitError(reason);
    void this.#child.kill();
  }

  /** Ends the process. Returns whether it has printed something after its last answer. */
  async stop(waitMs: number): Promise<{ readonly hasSurplus: boolean }> {
    const isIdle = this.#failure === undefined && this.#waitedMs === undefined;
    const timer = setTimeout(() => this.abort("was stopped."), waitMs);
    const surplus = isIdle ? this.#unread.trim() || (await this.#child.read() ?? "") : "";
    clearTimeout(timer);
    this.abort("was stopped.");
    await this.#child.close();
    return { hasSurplus: surplus.trim() !== "" };
  }

  /** Reads the next line that is not empty. */
  async #readLine(): Promise<string> {
    while (true) {
      this.#unread = this.#unread.trimStart();
      const end = this.#unread.indexOf("\n");
      if ((end === -1 ? this.#unread.length : end) > lineLengthMax) {
        throw new ProgramError(`printed a line of more than ${lineLengthMax} characters. Does a message keep growing?`);
      }
      if (end !== -1) {
        const line = this.#unread.slice(0, end).trimEnd();
        this.#unread = this.#unread.slice(end + 1);
        return line;
      }
      const more = await this.#child.read();
      if (more === undefined) throw await this.#describeEnd();
      this.#unread += more;
    }
  }

  async #describeEnd(): Promise<ProgramError> {
    // If the process has only closed its stdout, `checkSilence` ends this wait.
    const { code, signal } = await this.#child.status;
    await this.#child.kill();
    if (code === 0) {
      return new ProgramError("exited without an answer. The program has to keep reading lines.");
    }
    const stderr = this.#child.takeStderr();
    const cause = stderr.findLast((line) => /^\S.*(Error|Exception)|^(Error|panic|fatal)/.test(line));
    const how = signal === null ? `exit code ${code}` : signal;
    return new ProgramError(
      cause === undefined ? `crashed with ${how}.` : `crashed: ${shorten(cause, 160)}`,
      stderr.slice(-crashLinesMax),
    );
  }
}
