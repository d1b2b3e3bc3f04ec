/**
 * Real `ring` processes, for tests and measurements.
 *
 * The processes of a test run on one {@linkcode Machine}. It has its own directory, in which all commands run, and
 * its own loopback address. So the default ports are free, and rings of tests that run at the same time do not
 * connect to each other. Linux accepts connections at all addresses of 127.0.0.0/8.
 *
 * The command is the bundled program with the permissions of the executable, or the executable that
 * the environment variable `RING_EXECUTABLE` names.
 */
import { join, resolve } from "node:path";
import { runtimeFlags } from "../../lib/build/permissions.ts";
import { type Address, parseAddress } from "../../lib/ring/address.ts";
import { eventually } from "../support/eventually.ts";
import { ringProgram } from "./ring_bundle.ts";

/** How many characters are kept of a server's stdout, and of its stderr: the last ones. */
const outputLengthMax = 4 * 1024 * 1024;

/** The default timeout of a command that ends by itself, in milliseconds. It only ends a command that hangs. */
const runMsMax = 180_000;

/** The timeout for the start of a server, and for the forming of a ring, in milliseconds. */
const startMsMax = 60_000;

/** How a command ended, and what it printed. */
export interface CommandResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
  /** The bytes of stdout, which may be a binary file. */
  readonly bytes: Uint8Array;
}

/** How to run a command that ends by itself. */
export interface RunOptions {
  /** Input for stdin; none if absent. */
  readonly stdin?: string | Uint8Array<ArrayBuffer>;
  /** Environment variables in addition to those of the test. */
  readonly env?: Readonly<Record<string, string>>;
  /** The command receives SIGINT when this promise resolves, or when its stdout matches this pattern. */
  readonly until?: Promise<void> | RegExp;
  /** Whether stdout is closed early, as by `| head`. */
  readonly isUnread?: boolean;
  /** The program to run instead of {@linkcode ringCommand}, for example an older version. */
  readonly program?: readonly string[];
  /** The timeout in milliseconds, for a command that has unusually much to do. */
  readonly withinMs?: number;
}

/** How to start a server. */
export interface ServerOptions {
  /** The address at which it listens; the address of the machine by default. */
  readonly ip?: string;
  /** The program to run instead of {@linkcode ringCommand}. */
  readonly program?: readonly string[];
  /** Environment variables in addition to those of the test. */
  readonly env?: Readonly<Record<string, string>>;
}

/**
 * A simulated machine: a directory, a loopback address, and the processes that use them.
 *
 * @example
 * ```ts ignore
 * await using machine = await Machine.create();
 * const [first, second] = await machine.startRing(2);
 * await first.runClient(["--put", "a.txt"]);
 * ```
 */
export class Machine implements AsyncDisposable {
  readonly #children = new Set<Deno.ChildProcess>();
  readonly #servers: ServerProcess[] = [];

  private constructor(
    /** The working directory of all commands; removed at the end. */
    readonly directory: string,
    /** The default address of the servers. */
    readonly ip: string,
  ) {}

  /** Makes a machine with an empty directory. */
  static async create(): Promise<Machine> {
    return new Machine(await Deno.makeTempDir({ prefix: "ring-e2e-" }), randomLoopback());
  }

  /** Every server that was started here, running or not. */
  get servers(): readonly ServerProcess[] {
    return this.#servers;
  }

  /** The path of a file in the directory. */
  path(...names: readonly string[]): string {
    return join(this.directory, ...names);
  }

  /** Runs `ring server` with `args` at this machine's address. Does not wait until it is ready. */
  spawnServer(args: readonly string[] = [], { ip = this.ip, program, env }: ServerOptions = {}): ServerProcess {
    const child = this.#spawn(["server", "--ip", ip, ...args], { stdin: "null", program, env });
    const server = new ServerProcess(child, this);
    this.#servers.push(server);
    return server;
  }

  /** Runs `ring server`, and waits until it is in a ring, which may consist of this server alone. */
  async startServer(args: readonly string[] = [], options?: ServerOptions): Promise<ServerProcess> {
    const server = this.spawnServer(args, options);
    await server.waitForLine(/^ring /, { withinMs: startMsMax });
    return server;
  }

  /**
   * Starts servers at ports 4043, 4044, …, each inserted after the previous one. Returns them in the order of the
   * circle when all of them have printed the complete ring.
   */
  async startRing(count: number, args: readonly string[] = []): Promise<ServerProcess[]> {
    const servers = [await this.startServer(args)];
    while (servers.length < count) {
      const previousPort = servers.at(-1)?.port;
      servers.push(await this.startServer(["--prev-port", `${previousPort}`, ...args]));
    }
    await waitForRing(servers, { withinMs: startMsMax });
    return servers;
  }

  /**
   * Runs `ring` with `args`, and waits until it ends.
   *
   * @throws {Error} if it times out.
   */
  async run(
    args: readonly string[],
    { stdin, env, until, isUnread, program, withinMs = runMsMax }: RunOptions = {},
  ): Promise<CommandResult> {
    const child = this.#spawn(args, { stdin: stdin === undefined ? "null" : "piped", env, program });
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      sendSignal(child, "SIGKILL");
    }, withinMs);
    if (until instanceof Promise) until.then(() => sendSignal(child, "SIGINT"));
    try {
      const fed = stdin === undefined ? undefined : feed(child, stdin);
      const { code, stdout, stderr } = until instanceof RegExp
        ? await interruptAt(child, until)
        : await (isUnread ? unread(child) : child.output());
      await fed;
      if (isLate) {
        const output = `${decode(stdout).slice(-2000)}${decode(stderr).slice(-2000)}`;
        throw new Error(`ring ${args.join(" ")} timed out after ${withinMs} ms:\n${output}`);
      }
      return { code, stdout: decode(stdout), stderr: decode(stderr), bytes: stdout };
    } finally {
      clearTimeout(timer);
    }
  }

  /** Runs `ring client` with `args` at this machine's address, and the default port. */
  runClient(args: readonly string[], options?: RunOptions): Promise<CommandResult> {
    return this.run(["client", "--ip", this.ip, ...args], options);
  }

  /** Kills the processes that still run, and removes the directory. */
  async [Symbol.asyncDispose](): Promise<void> {
    // SIGKILL also ends processes that SIGSTOP has stopped.
    for (const child of this.#children) sendSignal(child, "SIGKILL");
    await Promise.all([...this.#children].map((child) => child.status));
    await Promise.all(this.#servers.map((server) => server.exited));
    await Deno.remove(this.directory, { recursive: true });
  }

  #spawn(
    args: readonly string[],
    { stdin, env, program = withCodeCache(ringCommand(args[0])) }: {
      stdin: "null" | "piped";
      env?: Readonly<Record<string, string>> | undefined;
      program?: readonly string[] | undefined;
    },
  ): Deno.ChildProcess {
    const [command = "", ...words] = program;
    const child = new Deno.Command(command, {
      args: [...words, ...args],
      cwd: this.directory,
      env: { ...env },
      stdin,
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    this.#children.add(child);
    child.status.finally(() => this.#children.delete(child));
    return child;
  }
}

type Output = Pick<Deno.CommandOutput, "code" | "stdout" | "stderr">;

/** Sends SIGINT to a process once its stdout matches `pattern`, and waits until it ends. */
async function interruptAt(child: Deno.ChildProcess, pattern: RegExp): Promise<Output> {
  let text = "";
  const [{ code }, stderr] = await Promise.all([
    child.status,
    new Response(child.stderr).bytes(),
    readText(child.stdout, (more) => {
      if (!pattern.test(text) && pattern.test(text + more)) sendSignal(child, "SIGINT");
      text += more;
    }),
  ]);
  return { code, stdout: new TextEncoder().encode(text), stderr };
}

/** Closes the stdout of a process early, and waits until it ends. */
async function unread(child: Deno.ChildProcess): Promise<Output> {
  await child.stdout.cancel();
  const [{ code }, stderr] = await Promise.all([child.status, new Response(child.stderr).bytes()]);
  return { code, stdout: new Uint8Array(), stderr };
}

/** A process of `ring server`, with its output. */
export class ServerProcess {
  /** Resolves to the exit code when the process has ended and all its output is read; 128 + n after signal n. */
  readonly exited: Promise<number>;
  readonly #child: Deno.ChildProcess;
  readonly #machine: Machine;
  #stdout = "";
  #stderr = "";
  #exitCode: number | undefined;

  /** Wraps a process that has just been started on `machine`. */
  constructor(child: Deno.ChildProcess, machine: Machine) {
    this.#child = child;
    this.#machine = machine;
    this.exited = this.#attend();
  }

  get pid(): number {
    return this.#child.pid;
  }

  /** Everything printed on stdout so far. */
  get stdout(): string {
    return this.#stdout;
  }

  /** The log so far. */
  get stderr(): string {
    return this.#stderr;
  }

  /** The lines on stdout that are complete; with `--log-format json`, their messages. */
  get lines(): readonly string[] {
    return this.#stdout.split("\n").slice(0, -1).map((line) => line.startsWith("{") ? JSON.parse(line).message : line);
  }

  /** Whether the server has printed its address. */
  get isListening(): boolean {
    return this.lines.some((line) => line.startsWith("listening "));
  }

  /**
   * The address at which the server listens.
   *
   * @throws {Error} if the server has not printed it yet.
   */
  get address(): Address {
    const line = this.lines.find((line) => line.startsWith("listening "));
    if (line === undefined) throw new Error(`A server does not listen.\n${this.transcript}`);
    return line.slice("listening ".length);
  }

  /** The port at which it listens. */
  get port(): number {
    const parsed = parseAddress(this.address);
    if (parsed === undefined) throw new Error(`A server listens at no address: ${this.address}`);
    return parsed.port;
  }

  /** The arguments with which `ring client` connects to this server. */
  get clientFlags(): readonly string[] {
    const { host = "", port } = parseAddress(this.address) ?? {};
    return ["--ip", host, "--port", `${port}`];
  }

  /** Whether the process has not ended. */
  get isRunning(): boolean {
    return this.#exitCode === undefined;
  }

  /** All output of the server, for the diagnosis of a failed test. */
  get transcript(): string {
    const state = this.isRunning ? "running" : `ended with code ${this.#exitCode}`;
    return `--- server ${this.pid}, ${state}\n${this.#stdout}${this.#stderr}`;
  }

  /**
   * The ring that the server has printed last: the addresses, beginning with this server. Empty if it has printed
   * none.
   */
  circle(): readonly Address[] {
    const line = this.lines.findLast((line) => line.startsWith("ring "));
    return line === undefined ? [] : parseRingLine(line);
  }

  /** The ports of the ring that the server has printed last, in the form `4043 -> 4045 -> (4043)`. */
  ports(): string {
    const ports = this.circle().map((address) => parseAddress(address)?.port);
    return [...ports, `(${ports[0]})`].join(" -> ");
  }

  /**
   * Waits until any line of stdout matches `pattern`, and returns it. Earlier lines count, too.
   *
   * @throws {Error} after the deadline, or if the server ends first.
   */
  async waitForLine(pattern: RegExp, { withinMs }: { withinMs?: number } = {}): Promise<string> {
    const what = `the line ${pattern}`;
    return await eventually(() => {
      const line = this.lines.find((line) => pattern.test(line));
      if (line !== undefined || this.isRunning) return line;
      throw new Error(`A server ended before it printed ${what}.\n${this.transcript}`);
    }, { what, ...(withinMs === undefined ? {} : { withinMs }) });
  }

  /** Sends a signal; nothing happens if the process has ended. */
  kill(name: "SIGHUP" | "SIGINT" | "SIGTERM" | "SIGKILL" | "SIGSTOP" | "SIGCONT"): void {
    sendSignal(this.#child, name);
  }

  /** Sends a signal that ends the process, waits until it has ended, and returns the exit code. */
  async stop(name: "SIGINT" | "SIGTERM" | "SIGKILL"): Promise<number> {
    this.kill(name);
    return await this.exited;
  }

  /** Runs `ring client` with `args` at this server. */
  runClient(args: readonly string[], options?: RunOptions): Promise<CommandResult> {
    return this.#machine.run(["client", ...this.clientFlags, ...args], options);
  }

  async #attend(): Promise<number> {
    const [{ code }] = await Promise.all([
      this.#child.status,
      readText(this.#child.stdout, (text) => this.#stdout = keepEnd(this.#stdout + text)),
      readText(this.#child.stderr, (text) => this.#stderr = keepEnd(this.#stderr + text)),
    ]);
    this.#exitCode = code;
    return code;
  }
}

/**
 * Removes the last lines from the output of a command that has changed files: they say how to undo it, and where the
 * files are.
 */
export function withoutPlace(stdout: string): string {
  return stdout.replace(/(^|\n)(?:to (?:undo this|take this back): .*\n)?https?:\/\/\S+\n$/, "$1");
}

/** Waits until each of `servers` has printed a ring of exactly these servers in this order. */
export async function waitForRing(
  servers: readonly ServerProcess[],
  options: { withinMs?: number } = {},
): Promise<void> {
  const order = servers.map((server) => server.address);
  await eventually(() => servers.every((server, index) => isSame(server.circle(), rotate(order, index))), {
    what: `the ring ${order.join(" -> ")}`,
    ...options,
  });
}

/** Waits until all `servers` have printed the same ring in any order, and returns them in that order. */
export async function waitForOneRing(
  servers: readonly ServerProcess[],
  options: { withinMs?: number } = {},
): Promise<readonly ServerProcess[]> {
  const what = `one ring of ${servers.length} servers`;
  return await eventually(() => {
    const inOrder = servers[0]?.circle().flatMap((address) =>
      servers.filter((server) =>
        server.stdout !== "" && server.address === address
      )
    ) ?? [];
    const order = inOrder.map((server) => server.address);
    const agree = inOrder.length === servers.length &&
      inOrder.every((server, index) => isSame(server.circle(), rotate(order, index)));
    return agree && inOrder;
  }, { what, ...options });
}

/**
 * Parses a line that a server prints, `ring A -> B -> (A)`, and returns the addresses.
 *
 * @throws {Error} if the line has another form.
 */
export function parseRingLine(line: string): readonly Address[] {
  const addresses = line.slice("ring ".length).split(" -> ");
  const [first] = addresses;
  const end = addresses.pop();
  const areAddresses = addresses.every((address) => parseAddress(address) !== undefined);
  if (first !== undefined && end === `(${first})` && areAddresses) return addresses;
  throw new Error(`This is no ring line: ${JSON.stringify(line)}`);
}

/** Returns the program that runs `ring`. The caller appends the arguments, beginning with `command`. */
export function ringCommand(command = "server"): readonly string[] {
  const executable = Deno.env.get("RING_EXECUTABLE");
  if (executable !== undefined) return [resolve(executable)];
  // Saves the process in which a start script asks for the flags. `tests/e2e/build/` tests that way.
  const flags = [...runtimeFlags(), ...(command === "grade" ? ["--allow-run"] : [])];
  return [Deno.execPath(), "run", "--quiet", "--no-config", ...flags, `${ringProgram()}/start.js`];
}

/**
 * Lets a program of a test use ring's cache of compiled code and Deno's, which halve the CPU time of its start.
 * Measurements start it without Deno's, as the executable does.
 */
export function withCodeCache(program: readonly string[]): readonly string[] {
  const isTest = Deno.mainModule.endsWith("_test.ts");
  const words = isTest ? program.filter((word) => word !== "--no-code-cache") : program;
  return ["/usr/bin/env", `DENO_DIR=${ringProgram()}/deno_dir`, ...words];
}

/** Sends a signal to a process. Does nothing if the process has already ended. */
export function sendSignal(child: Deno.ChildProcess, name: Deno.Signal): void {
  try {
    child.kill(name);
  } catch (error) {
    // Deno throws a TypeError if the process has ended and its status was read.
    if (!(error instanceof TypeError || error instanceof Deno.errors.NotFound)) throw error;
  }
}

/** Returns a random loopback address outside 127.0.0.0/16, which contains the default addresses. */
function randomLoopback(): string {
  const [second = 0, third = 0] = crypto.getRandomValues(new Uint8Array(2));
  return `127.${1 + second % 254}.${third}.1`;
}

/** Writes to the stdin of a process. Ignores the error if the process does not read everything. */
async function feed(child: Deno.ChildProcess, text: string | Uint8Array<ArrayBuffer>): Promise<void> {
  const bytes = typeof text === "string" ? new TextEncoder().encode(text) : text;
  try {
    await ReadableStream.from([bytes]).pipeTo(child.stdin);
  } catch (error) {
    if (!(error instanceof Deno.errors.BrokenPipe)) throw error;
  }
}

async function readText(stream: ReadableStream<Uint8Array<ArrayBuffer>>, take: (text: string) => void): Promise<void> {
  for await (const text of stream.pipeThrough(new TextDecoderStream())) take(text);
}

function decode(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}

/** Returns the end of a text: at most {@linkcode outputLengthMax} characters. */
function keepEnd(text: string): string {
  return text.slice(-outputLengthMax);
}

function rotate<T>(list: readonly T[], by: number): readonly T[] {
  return [...list.slice(by), ...list.slice(0, by)];
}

function isSame(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((text, index) => text === b[index]);
}
