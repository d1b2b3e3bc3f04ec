/** A part of the quick tests: some test files, and the process that runs them. */
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { ignoring } from "../../lib/runtime/errors.ts";
import { makeEnvironment } from "./environment.ts";
import type { PartResult } from "./report.ts";
import { root, type Share, sourceOfPart } from "./test_files.ts";

const isWindows = Deno.build.os === "windows";

const permissions = ["read", "write", "net=127.0.0.0/8,localhost", "env", "run", "sys"];
const testFlags = [
  ...["--no-check", "--no-prompt", "--frozen", `--config=${join(root, "deno.json")}`],
  ...permissions.map((name) => `--allow-${name}`),
  // Collects garbage earlier than V8 would on a large machine. The last two flags save CPU time.
  "--v8-flags=--max-semi-space-size=8,--heap-growing-percent=50,--single-threaded-gc,--no-flush-bytecode",
];

/** Settings of a {@linkcode Part}. */
export interface PartOptions {
  /** The folder for all files of the process. It need not exist. */
  readonly home: string;
  readonly denoDir: string;
  /** Further flags for `deno test`. */
  readonly flags: readonly string[];
}

/** A running `deno test`. */
export class Part {
  /** Its stdout so far. */
  output = "";
  readonly result: Promise<PartResult>;
  readonly #child: Deno.ChildProcess;
  #isKilled = false;

  constructor(share: Share, { home, denoDir, flags }: PartOptions) {
    const env = makeEnvironment(home, denoDir);
    const module = join(home, "part.js");
    Deno.writeTextFileSync(module, sourceOfPart(share.files, (path) => pathToFileURL(resolve(root, path)).href));
    const child = this.#child = new Deno.Command(Deno.execPath(), {
      args: ["test", ...testFlags, ...flags, module],
      // In the project's folder, commands would find the user's `ring-data/`.
      cwd: home,
      clearEnv: true,
      env,
      // Makes a process group, so that `kill` also reaches the servers that tests have started.
      detached: !isWindows,
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    const ended = child.status.finally(() => this.kill());
    this.result = Promise.all([ended, new Response(child.stderr).text(), this.#read(child.stdout)])
      .then(([status, errors]) => ({ ...share, status, output: this.output + errors }));
  }

  /** Ends the process, and all processes that it has started. */
  kill(): void {
    // After the first time, another program may have the process ID.
    if (this.#isKilled) return;
    this.#isKilled = true;
    const { pid } = this.#child;
    // macOS denies a signal to a group whose processes have all ended.
    ignoring([Deno.errors.NotFound, Deno.errors.PermissionDenied], () => Deno.kill(isWindows ? pid : -pid, "SIGKILL"));
  }

  async #read(stream: ReadableStream<Uint8Array<ArrayBuffer>>): Promise<void> {
    for await (const text of stream.pipeThrough(new TextDecoderStream())) this.output += text;
  }
}
