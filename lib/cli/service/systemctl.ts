/** Runs the programs of the system, and writes the files of a service, for `ring service --install` and `ring upgrade`. */
import { dirname } from "node:path";
import { ifFound } from "../../storage/system/data_directory.ts";
import { quotePath } from "../../protocol/records/name.ts";
import { exists, writePrivateFile } from "../../sync/folder/write_file.ts";
import { attempt, LocalError, localFailure } from "../../sync/local_error.ts";
import { settingsFile } from "./systemd_units.ts";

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

/** The texts of files by their paths; `undefined` for one that does not exist. */
export type Files = ReadonlyMap<string, string | undefined>;

/** @throws {LocalError} unless this process can install a service. */
export function assertSystemd(): void {
  if (!exists("/run/systemd/system")) {
    throw new LocalError(
      "--install needs systemd, which does not run here. Leave out --install to print the unit file instead",
    );
  }
  if (execute("id", ["-u"])?.stdout.trim() !== "0") throw new LocalError("--install needs root: add sudo");
}

/** Writes or removes files, and lets systemd read its units again. */
export function writeFiles(files: Files): void {
  for (const [path, text] of files) {
    attempt(`write ${quotePath(path)}`, () => {
      if (text === undefined) return ifFound(() => Deno.removeSync(path));
      Deno.mkdirSync(dirname(path), { recursive: true });
      writePrivateFile(path, text);
      if (path !== settingsFile) Deno.chmodSync(path, 0o644);
    });
  }
  systemctl("daemon-reload");
}
