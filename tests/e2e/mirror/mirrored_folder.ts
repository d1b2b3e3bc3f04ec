/** Folders with a process of `ring mirror`, for tests and measurements. */
import { assert } from "@std/assert";
import { dirname, relative } from "node:path";
import { RingClient } from "../../../lib/client/client.ts";
import { eventually } from "../../support/eventually.ts";
import { type Machine, ringCommand, sendSignal, type ServerProcess, withCodeCache } from "../ring_process.ts";

/** The content of each file; `undefined` deletes it. */
export type Texts = Readonly<Record<string, string | undefined>>;

/** How to start a mirror. */
export interface MirrorOptions {
  readonly flags?: readonly string[];
  /** A command that runs the program, such as `env`. */
  readonly wrapper?: readonly string[];
  /** The program to run instead of `ringCommand`, for example an older version. */
  readonly program?: readonly string[];
  /** Starts it in another folder, so that it does not find the data of the servers, as on another machine. */
  readonly isFar?: boolean;
}

/** A folder, and the process that keeps it equal with a ring. */
export class MirroredFolder implements AsyncDisposable {
  #child: Deno.ChildProcess | undefined;
  #output = "";
  #read: Promise<unknown> = Promise.resolve();

  constructor(readonly machine: Machine, readonly name: string, readonly options: MirrorOptions = {}) {}

  /** Makes a mirror in the folder `name`, and starts it. */
  static async start(
    machine: Machine,
    name: string,
    { server, ...options }: MirrorOptions & { readonly server: ServerProcess },
  ): Promise<MirroredFolder> {
    await using stack = new AsyncDisposableStack();
    const folder = stack.use(new MirroredFolder(machine, name, options));
    await folder.start(server);
    stack.move();
    return folder;
  }

  /** Starts the process, and waits until it has reached the ring. */
  async start(server: Pick<ServerProcess, "clientFlags">): Promise<void> {
    const { flags = [], wrapper = [], isFar = false } = this.options;
    const cwd = this.machine.path(isFar ? "far" : "");
    await Deno.mkdir(cwd, { recursive: true });
    const command = this.options.program ?? withCodeCache(ringCommand("mirror"));
    const [program = "", ...words] = [...wrapper, ...command];
    this.#output = "";
    this.#child = new Deno.Command(program, {
      args: [...words, "mirror", relative(cwd, this.path("")), ...server.clientFlags, ...flags],
      cwd,
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    const { stdout, stderr } = this.#child;
    const read = async (stream: ReadableStream<Uint8Array<ArrayBuffer>>) => {
      for await (const text of stream.pipeThrough(new TextDecoderStream())) this.#output += text;
    };
    this.#read = Promise.all([read(stdout), read(stderr)]);
    await this.says(/mirroring /);
  }

  get pid(): number {
    return this.#child?.pid ?? NaN;
  }

  /** Everything that the process has printed. */
  get output(): string {
    return this.#output;
  }

  /** Waits until the process has printed this, and returns the match. */
  says(text: RegExp): Promise<RegExpExecArray> {
    return this.until(() => text.exec(this.#output) ?? undefined, `${text}`);
  }

  /** Waits until the process has compared both sides, and made them equal. */
  async isEqual(): Promise<void> {
    await this.says(/equal with the ring/);
  }

  /** Waits like `eventually`. After the deadline, the error has the last output. */
  async until<Result>(
    probe: () => Result | undefined | false | Promise<Result | undefined | false>,
    what: string,
  ): Promise<Result> {
    try {
      return await eventually(probe, { what, withinMs: 120_000 });
    } catch (cause) {
      throw new Error(`The mirror of ${this.name} says:\n${this.#output.slice(-4000)}`, { cause });
    }
  }

  signal(signal: "SIGSTOP" | "SIGCONT"): void {
    if (this.#child !== undefined) sendSignal(this.#child, signal);
  }

  /** Ends the process, and returns its exit code. */
  async stop(signal: Deno.Signal = "SIGINT"): Promise<number> {
    const child = this.#child;
    this.#child = undefined;
    if (child === undefined) return 0;
    sendSignal(child, signal);
    await this.#read;
    return (await child.status).code;
  }

  /** Saves files, all in one go. */
  save(texts: Texts): void {
    for (const [name, text] of Object.entries(texts)) {
      if (text === undefined) Deno.removeSync(this.path(name), { recursive: true });
      else {
        Deno.mkdirSync(dirname(this.path(name)), { recursive: true });
        Deno.writeTextFileSync(this.path(name), text);
      }
    }
  }

  /** Runs a shell script in the folder, as the process sees it. Returns its output. */
  async run(script: string): Promise<string> {
    const [program = "", ...args] = [...this.options.wrapper ?? [], ...[
      "sh",
      "-ec",
      `cd "$0"; ${script}`,
      this.path(""),
    ]];
    const { success, stdout, stderr } = await new Deno.Command(program, { args }).output();
    assert(success, `${script}: ${new TextDecoder().decode(stderr)}`);
    return new TextDecoder().decode(stdout);
  }

  path(name: string): string {
    return this.machine.path(this.name, name);
  }

  /** The text of a file; `undefined` if there is none. */
  read(name: string): string | undefined {
    try {
      return Deno.readTextFileSync(this.path(name));
    } catch (error) {
      if (error instanceof Deno.errors.IsADirectory) return "a folder";
      if (error instanceof Deno.errors.NotFound) return undefined;
      if (error instanceof Deno.errors.NotADirectory) return undefined;
      throw error;
    }
  }

  /** The permissions of a file. */
  modeOf(name: string): number {
    return (Deno.statSync(this.path(name)).mode ?? 0) & 0o777;
  }

  /** Waits until the folder has these texts. */
  async gets(texts: Texts): Promise<void> {
    await this.until(
      () => Object.entries(texts).every(([name, text]) => this.read(name) === text),
      JSON.stringify(texts).slice(0, 200),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop("SIGKILL");
  }
}

/** Some files in a folder, each with another text. */
export function manyTexts(folder: string, count: number, mark = ""): Record<string, string> {
  return Object.fromEntries(Array.from({ length: count }, (_, index) => [`${folder}/${index}.txt`, `${mark}${index}`]));
}

/** The number of commands of mirrors in the log of the ring. */
export function countCommands(server: ServerProcess): Promise<number> {
  return ask(server, async (client) => {
    const commands = await Array.fromAsync(client.log());
    return commands.filter(({ what }) => what?.startsWith("mirror ")).length;
  });
}

/** The texts of all versions of a file, the newest first, without deletions. */
export function versionsOf(server: ServerProcess, name: string): Promise<string[]> {
  return ask(server, async (client) => {
    const texts: string[] = [];
    for (const { stamp, deleted } of await Array.fromAsync(client.versions(name))) {
      if (deleted) continue;
      const { body } = await client.get(name, { stamp });
      texts.push(await new Response(ReadableStream.from(body)).text());
    }
    return texts;
  });
}

async function ask<Result>(
  { address }: ServerProcess,
  request: (client: RingClient) => Promise<Result>,
): Promise<Result> {
  const client = await RingClient.connect(address, { timeoutMs: 20_000 });
  try {
    return await request(client);
  } finally {
    client.close();
  }
}
