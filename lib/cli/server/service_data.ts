/** Keeps the service from starting without its data: it would be an empty ring with a new secret, or a new member. */
import { resolve } from "node:path";
import { quotePath } from "../../protocol/records/name.ts";
import { ignoring } from "../../runtime/errors.ts";
import { runningFile, serviceFolder } from "../../runtime/system/service_files.ts";
import { isInUse } from "../../storage/system/data_directory.ts";
import { LocalError } from "../../sync/local_error.ts";
import { shellWord } from "../../sync/words.ts";
import { isNewcomer, type ServeCommand } from "./server_flags.ts";
import { folderOf, isServerFolder, portsWithData, readRunning } from "../connection/server_folder.ts";

export interface DataCheck {
  /** Whether the caller is the starting service. Then a server that uses the data is another process. */
  readonly isStarting?: boolean;
  /** The folder in which the service runs, if that is not the usual one. */
  readonly root?: string;
}

/**
 * Checks new settings of the service, whichever of them has changed.
 *
 * @throws {LocalError} if the service has data, and would start in a folder that has none. If its data is missing, as
 * without its disk, it may only join a ring.
 */
export function assertNoDataLeft(
  command: ServeCommand,
  { isStarting = false, root = serviceFolder }: DataCheck = {},
): void {
  const { data } = command;
  const running = unlessUnreadable(() => readRunning(root));
  if (running === undefined) return;
  const hasData = unlessUnreadable(() => isServerFolder(running));
  if (hasData && isStarting && isInUse(running)) return;
  const next = dataFolderOf(command, root);
  if (next !== undefined && isServerFolder(next)) return;
  if (!hasData) {
    if (next === undefined || isNewcomer(command)) return;
    throw new LocalError(
      `The server's files are missing in ${
        quotePath(running)
      }: mount their disk, or name their new folder with --data. ` +
        "If they are lost, add --join with an invitation to `sudo ring service --install`. " +
        `To start an empty ring, remove ${runningFile}`,
    );
  }
  const move = data === "memory" || data === undefined || next === undefined
    ? ""
    : `To move them, stop the service, and run sudo mv -T ${shellWord(running)} ${shellWord(next)} first. `;
  throw new LocalError(
    `${next === undefined ? "In memory" : `In ${quotePath(next)}`}, the server would start without its files: ` +
      `add --data ${quotePath(running)} to \`sudo ring service --install\`. ${move}` +
      `To start without them, remove ${runningFile}`,
  );
}

/** The folder in which the service keeps its data with these settings; `undefined` for `--memory`. */
export function dataFolderOf({ data, options: { port } }: ServeCommand, root = serviceFolder): string | undefined {
  return data === "memory" ? undefined : resolve(root, data?.directory ?? folderOf(port ?? portsWithData(root)[0]));
}

/** The result of `read`; `undefined` if it cannot read, as on a broken disk that is being replaced. */
export function unlessUnreadable<T>(read: () => T): T | undefined {
  return ignoring([LocalError], read);
}
