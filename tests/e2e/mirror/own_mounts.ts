/**
 * File systems that only the processes of one test see. They are unmounted when the test ends, even if it is killed.
 */
import { needs } from "../../support/permission.ts";
import { Machine } from "../ring_process.ts";
import { needsProgram } from "../web_front.ts";

/** A mount namespace. */
export class OwnMounts implements AsyncDisposable {
  readonly #child: Deno.ChildProcess;
  readonly #directory: string;

  private constructor(child: Deno.ChildProcess, directory: string) {
    this.#child = child;
    this.#directory = directory;
  }

  /**
   * Runs a shell script that mounts file systems in the directory of a machine.
   *
   * @throws {Error} if the script fails.
   */
  static async open({ directory }: Machine, script: string): Promise<OwnMounts> {
    // With process IDs of its own, the daemon of a FUSE file system ends with the shell.
    const child = new Deno.Command("unshare", {
      args: [
        ...["--mount", "--pid", "--fork", "--kill-child", "sh", "-ec"],
        `{ ${script}; } >/dev/null </dev/null; echo ready; cat`,
      ],
      cwd: directory,
      stdin: "piped",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    const errors = new Response(child.stderr).text();
    const reader = child.stdout.getReader();
    const { done } = await reader.read();
    await reader.cancel();
    const mounts = new OwnMounts(child, directory);
    if (!done) return mounts;
    await mounts[Symbol.asyncDispose]();
    throw new Error(`Cannot mount a file system: ${await errors}`);
  }

  /** A command that runs a program with these file systems, in the directory of the machine. */
  get wrapper(): readonly string[] {
    return ["nsenter", "--target", `${this.#child.pid}`, "--mount", "env", "-C", this.#directory];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#child.stdin.close();
    await this.#child.status;
  }
}

/** The options for a test that runs this script of mounts, and needs these programs. If it cannot, prints why. */
export async function needsMounts(script: string, ...programs: readonly string[]): Promise<{ ignore: boolean }> {
  const isAllowed = Deno.build.os === "linux" && !needs("run", "read", "write").ignore;
  if (!isAllowed || needsProgram("unshare", "nsenter", ...programs).ignore) return { ignore: true };
  await using machine = await Machine.create();
  try {
    await using _ = await OwnMounts.open(machine, script);
    return { ignore: false };
  } catch (error) {
    console.info(`A test of mirrors is ignored: ${error}`);
    return { ignore: true };
  }
}
