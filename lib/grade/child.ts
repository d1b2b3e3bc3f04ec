/**
 * Starts the processes of students: their compilers and their programs.
 *
 * Each gets a process group of its own, so that its children end with it. It gets only a few environment variables, and so
 * none of the user's secrets. This is no sandbox: the process can do everything that the user can.
 */

/** The variables that a child inherits. A shell copies them, as `ring` has no permission to read most of them. */
const inherited = ["PATH", "HOME", "LANG", "LC_ALL", "TMPDIR", "XDG_CACHE_HOME"];

/** Makes Python repeat the order of its sets, flush each line, and write no files beside the program. */
const fixed = ["PYTHONHASHSEED=0", "PYTHONUNBUFFERED=1", "PYTHONDONTWRITEBYTECODE=1"];

const script = `exec env -i ${
  [...inherited.map((name) => `\${${name}:+"${name}=$${name}"}`), ...fixed].join(" ")
} "$@"`;

/** How many characters of stderr are kept. */
const stderrLengthMax = 8_000;

/** How long to wait for the pipes of a killed child, in milliseconds. A process that has left the group can keep them open. */
const closeMsMax = 1_000;

/** A command line, and the folder in which it runs. */
export interface Command {
  readonly words: readonly string[];
  readonly directory?: string;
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

  constructor({ words, directory }: Command) {
    this.#process = new Deno.Command("/bin/sh", {
      args: ["-c", script, "sh", ...words],
      ...{ stdin: "piped", stdout: "piped", stderr: "piped", detached: true },
      ...(directory !== undefined && { cwd: directory }),
    }).spawn();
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
    try {
      Deno.kill(-this.id, "SIGKILL");
    } catch (error) {
      // The group has ended already. macOS denies signals to a group of zombies.
      const { NotFound, PermissionDenied } = Deno.errors;
      if (!(error instanceof NotFound || error instanceof PermissionDenied)) throw error;
    }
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

type GroupMemory = ReadonlyMap<number, number> | undefined;

/** Programs that are graded at the same time share a measurement, as `ps` costs as much as a hundred lines. */
let lastMeasurement: { readonly at: number; readonly memory: Promise<GroupMemory> } | undefined;
const measurementAgeMsMax = 400;

/**
 * Measures the resident memory of all process groups, in bytes by their IDs. Returns `undefined` if `ps` is not installed.
 *
 * A limit of the kernel, such as `ulimit -v`, would count the address space. Java, Go and Node reserve gigabytes of it.
 */
export function measureMemory(): Promise<GroupMemory> {
  const now = performance.now();
  if (lastMeasurement === undefined || now - lastMeasurement.at > measurementAgeMsMax) {
    lastMeasurement = { at: now, memory: runPs() };
  }
  return lastMeasurement.memory;
}

async function runPs(): Promise<GroupMemory> {
  const ps = new Deno.Command("ps", { args: ["-A", "-o", "pgid=", "-o", "rss="] });
  try {
    const table = new TextDecoder().decode((await ps.output()).stdout);
    const groups = new Map<number, number>();
    for (const [, group, kib] of table.matchAll(/^ *(\d+) +(\d+)$/gm)) {
      groups.set(Number(group), (groups.get(Number(group)) ?? 0) + 1024 * Number(kib));
    }
    return groups;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return undefined;
    throw error;
  }
}
