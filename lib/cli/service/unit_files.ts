/** Writes the files of a service, for `ring service --install`. */
import { dirname } from "node:path";
import { quotePath } from "../../protocol/records/name.ts";
import { ifFound } from "../../storage/system/data_directory.ts";
import { exists, writePrivateFile } from "../../sync/folder/write_file.ts";
import { LocalError, localFailure } from "../../sync/local_error.ts";
import { execute, systemctl } from "./systemctl.ts";
import { settingsFile } from "./systemd_units.ts";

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
    try {
      if (text === undefined) ifFound(() => Deno.removeSync(path));
      else {
        Deno.mkdirSync(dirname(path), { recursive: true });
        writePrivateFile(path, text);
        if (path !== settingsFile) Deno.chmodSync(path, 0o644);
      }
    } catch (error) {
      throw error instanceof LocalError ? error : localFailure(error, `write ${quotePath(path)}`);
    }
  }
  systemctl("daemon-reload");
}
