/** Runs the programs of the system, for `ring service --install` and `ring upgrade`. */
import { LocalError, localFailure } from "../../sync/local_error.ts";

/** The result of a program that has ended. */
export interface Output {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a program; `undefined` if that is not possible, as it does not exist or is for another system. */
export function execute(
  program: string,
  args: readonly string[],
  options: Pick<Deno.CommandOptions, "env" | "clearEnv" | "cwd" | "uid" | "gid"> = {},
): Output | undefined {
  try {
    const command = new Deno.Command(program, { args: [...args], ...options });
    const { code, stdout, stderr } = command.outputSync();
    const decode = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
    return { code, stdout: decode(stdout), stderr: decode(stderr) };
  } catch (error) {
    if (error instanceof Deno.errors.NotCapable) {
      throw new LocalError(
        "This build of ring cannot run other programs: docs/reference/servers.md has the steps by hand",
      );
    }
    if (localFailure(error, "run it") instanceof LocalError) return undefined;
    throw error;
  }
}

/** Runs `systemctl`; returns whether that has worked. */
export function systemctl(...args: readonly string[]): boolean {
  return execute("systemctl", args)?.code === 0;
}

/** The path of the program in the package for Debian. */
export const packagedProgram = "/usr/bin/ring";

/** Whether dpkg has installed this program. */
export function isPackaged(program: string): boolean {
  return program === packagedProgram && execute("dpkg-query", ["--search", program])?.code === 0;
}
