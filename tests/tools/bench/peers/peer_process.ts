/** A process of a program with which ring is compared. */
import { sendSignal } from "../../../e2e/ring_process.ts";
import { eventually } from "../../../support/eventually.ts";

/** The maximum number of characters of output that are kept for error messages. */
const outputLengthMax = 1024 * 1024;

/** The options of a process. */
export interface PeerOptions {
  readonly args: readonly string[];
  /** The directory in which it runs. */
  readonly cwd: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** A running process, which is killed when it is disposed of. */
export class PeerProcess implements AsyncDisposable {
  readonly #child: Deno.ChildProcess;
  readonly #ended: Promise<unknown>;
  #output = "";
  #isRunning = true;

  private constructor(child: Deno.ChildProcess, readonly name: string) {
    this.#child = child;
    const take = (text: string) => {
      this.#output = (this.#output + text).slice(-outputLengthMax);
    };
    const status = child.status.then(() => this.#isRunning = false);
    this.#ended = Promise.all([status, readText(child.stdout, take), readText(child.stderr, take)]);
  }

  /** Starts `program`. Does not wait until it is ready. */
  static spawn(program: string, { args, cwd, env = {} }: PeerOptions): PeerProcess {
    const options = { cwd, env, stdin: "null", stdout: "piped", stderr: "piped" } as const;
    return new PeerProcess(new Deno.Command(program, { args: [...args], ...options }).spawn(), program);
  }

  /**
   * Starts `program`, and waits until it accepts connections.
   *
   * @throws {Error} if the program ends first, or after the deadline.
   */
  static async listening(
    program: string,
    { ip, port, ...options }: PeerOptions & { readonly ip: string; readonly port: number },
  ): Promise<PeerProcess> {
    await using started = new AsyncDisposableStack();
    const process = started.use(PeerProcess.spawn(program, options));
    await eventually(() => {
      process.assertRunning();
      return canConnect(ip, port);
    }, { what: program });
    started.move();
    return process;
  }

  get pid(): number {
    return this.#child.pid;
  }

  /** Everything that the process has printed on stdout and stderr. */
  get output(): string {
    return this.#output;
  }

  /**
   * Asserts that the process still runs.
   *
   * @throws {Error} if the process has ended.
   */
  assertRunning(): void {
    if (!this.#isRunning) throw new Error(`${this.name} has ended:\n${this.#output}`);
  }

  /** Sends a signal; nothing happens if the process has ended. */
  kill(signal: "SIGKILL" | "SIGSTOP"): void {
    sendSignal(this.#child, signal);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.kill("SIGKILL");
    await this.#ended;
  }
}

/** Returns `count` different free ports. */
export function freePorts(hostname: string, count: number): readonly number[] {
  using stack = new DisposableStack();
  return Array.from({ length: count }, () => {
    return stack.use(Deno.listen({ hostname, port: 0 })).addr.port;
  });
}

/** Whether a program listens at this port. */
async function canConnect(hostname: string, port: number): Promise<boolean> {
  try {
    (await Deno.connect({ hostname, port })).close();
    return true;
  } catch (error) {
    if (error instanceof Deno.errors.ConnectionRefused) return false;
    throw error;
  }
}

async function readText(stream: ReadableStream<Uint8Array<ArrayBuffer>>, take: (text: string) => void): Promise<void> {
  for await (const text of stream.pipeThrough(new TextDecoderStream())) take(text);
}
