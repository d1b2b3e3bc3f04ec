/**
 * The processes of students: their compilers and their programs. `lib/runtime/system/processes.ts` starts and ends
 * them.
 */
import { type Command, type Memory, programs } from "../../runtime/system/processes.ts";

export type { Command };

/** Makes Python repeat the order of its sets, flush each line, and write no files beside the program. */
const fixed = ["PYTHONHASHSEED=0", "PYTHONUNBUFFERED=1", "PYTHONDONTWRITEBYTECODE=1"];

/** How many characters of stderr are kept. */
const stderrLengthMax = 8_000;

/**
 * How long to wait for the pipes of a killed child, in milliseconds. A process that has left the group can keep them
 * open.
 */
const closeMsMax = 1_000;

/** A program cannot be started. The message is one sentence. */
export class SetupError extends Error {
  override readonly name = "SetupError";

  /** @param details The errors of the compiler. */
  constructor(message: string, readonly details: readonly string[] = []) {
    super(message);
  }
}

/** A process with its children. */
export class Child {
  readonly #process: Deno.ChildProcess;
  readonly #stdin: WritableStreamDefaultWriter<Uint8Array>;
  readonly #stdout: ReadableStreamBYOBReader;
  readonly #stderr: ReadableStreamDefaultReader<string>;
  readonly #stderrEnded: Promise<void>;
  /** Removes a byte order mark at the beginning. */
  readonly #decoder = new TextDecoder();
  /** Reading into the same buffer takes a third of the CPU time of a default reader. */
  #buffer = new ArrayBuffer(16_384);
  #stderrText = "";
  #killed: Promise<Deno.CommandStatus> | undefined;

  /** @throws {SetupError} if the system refuses to start the command. */
  constructor(command: Command) {
    try {
      this.#process = programs.spawn({ ...command, words: [...fixed, ...command.words] });
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      const isMissing = error instanceof Deno.errors.NotFound;
      throw new SetupError(
        `${command.words[0]} ${isMissing ? "is not installed" : `does not start: ${error.message}`}.`,
      );
    }
    this.#stdin = this.#process.stdin.getWriter();
    this.#stdout = this.#process.stdout.getReader({ mode: "byob" });
    this.#stderr = this.#process.stderr.pipeThrough(new TextDecoderStream()).getReader();
    this.#stderrEnded = this.#collectStderr();
  }

  /** The ID of the process, and of its group. */
  get id(): number {
    return this.#process.pid;
  }

  /** Resolves when the process has ended. */
  get status(): Promise<Deno.CommandStatus> {
    return this.#process.status;
  }

  /** Writes to stdin. Ignores errors: they mean that the process has ended, which {@linkcode read} reports. */
  write(text: string): void {
    this.#stdin.write(new TextEncoder().encode(text)).catch(() => {});
  }

  /** Returns the next part of stdout, or `undefined` at its end. */
  async read(): Promise<string | undefined> {
    const { value, done } = await this.#stdout.read(new Uint8Array(this.#buffer));
    this.#buffer = value?.buffer ?? new ArrayBuffer(1);
    return done ? undefined : this.#decoder.decode(value, { stream: true });
  }

  /** Returns the last lines of stderr since the last call, without the empty ones. */
  takeStderr(): readonly string[] {
    const lines = this.#stderrText.split(/\r?\n/).filter((line) => line.trim() !== "");
    this.#stderrText = "";
    return lines;
  }

  /** Kills the process and its children. Afterwards {@linkcode read} returns what they have written, and then ends. */
  kill(): Promise<Deno.CommandStatus> {
    return this.#killed ??= this.#kill();
  }

  /** Kills the process and its children, and closes the pipes. */
  async close(): Promise<void> {
    await this.kill();
    await Promise.allSettled([this.#stdout.cancel(), this.#stdin.abort()]);
  }

  async #kill(): Promise<Deno.CommandStatus> {
    await programs.kill(this.#process);
    const cancel = () => Promise.allSettled([this.#stdout.cancel(), this.#stderr.cancel()]);
    const timer = setTimeout(cancel, closeMsMax);
    await this.#stderrEnded;
    clearTimeout(timer);
    return await this.status;
  }

  async #collectStderr(): Promise<void> {
    for (let part = await this.#stderr.read(); !part.done; part = await this.#stderr.read()) {
      this.#stderrText = (this.#stderrText + part.value).slice(-stderrLengthMax);
    }
  }
}

/** Programs that are graded at the same time share a measurement, as `ps` costs as much as a hundred lines. */
let lastMeasurement: { readonly at: number; readonly memory: Promise<Memory> } | undefined;
const measurementAgeMsMax = 400;

/** Measures the memory of all processes. */
export function measureMemory(): Promise<Memory> {
  const now = performance.now();
  if (lastMeasurement === undefined || now - lastMeasurement.at > measurementAgeMsMax) {
    lastMeasurement = { at: now, memory: programs.measureMemory() };
  }
  return lastMeasurement.memory;
}
