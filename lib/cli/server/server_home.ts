/**
 * The home of a server: the folder with its data, and the port that belongs to it.
 *
 * A server that is started again without `--port` gets the port that it had. If another program uses that port, the
 * server does not take another port: there it would be a new server without files. It waits, as its last process may
 * still be stopping, and then reports which program uses the port.
 */
import { dirname, isAbsolute } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { optional } from "../../protocol/field.ts";
import { quotePath } from "../../protocol/records/name.ts";
import { logger } from "../../runtime/log.ts";
import { system } from "../../runtime/system/system.ts";
import { ServerError } from "../../server/options.ts";
import { isInUse, lockDirectory } from "../../storage/system/data_directory.ts";
import { StoreInUseError } from "../../storage/store.ts";
import { assertDiskMounted } from "../../sync/folder/known_disks.ts";
import { exists } from "../../sync/folder/write_file.ts";
import { isNewcomer, type ServeCommand } from "./server_flags.ts";
import { folderOf, isServerFolder, portsWithData, readSettings } from "../connection/server_folder.ts";
import { isStopping, stopMsMax } from "./stopping.ts";

/** How long a server waits for its port and its folder, in milliseconds, besides the wait for a marked stop. */
const waitMsMax = 10_000;

/** The time between two tries, in milliseconds. */
const retryMs = 200;

/** How often to check whether the last process has ended, in milliseconds. Visitors wait from its end on. */
const lookMs = 20;

const log = logger("server");

/** A folder with data, and the port of its server if that is known. */
interface Home {
  readonly folder: string;
  readonly port?: number;
}

/**
 * Calls `start` with the port of the server's home, if it has one. Tries again while that is in use.
 *
 * @throws {ServerError} if another program has its port or its folder.
 * @throws {LocalError} if the disk of its folder is not mounted.
 */
export async function tryAtHome<Started>(
  command: ServeCommand,
  start: (command: ServeCommand) => Promise<Started>,
  waitMs = waitMsMax,
): Promise<Started> {
  const { data } = command;
  if (data !== "memory") assertDiskMounted(data?.directory ?? dirname(folderOf()));
  warnIfDiskMayLack(command);
  let giveUpAt = performance.now() + waitMs;
  let hasAwaitedStop = false;
  // Explains the wait only if a person may be at the terminal.
  for (let isNoted = !Deno.stderr.isTerminal();; isNoted = true) {
    // Looks again each time: of two servers that start at once, the other one may have taken this home.
    const home = findHome(command);
    if (home !== undefined && !hasAwaitedStop && isStopping(home.folder)) {
      await waitForStop(home.folder);
      hasAwaitedStop = true;
      giveUpAt = performance.now() + waitMs;
      continue;
    }
    const options = {
      ...command.options,
      ...(home === undefined ? { portsInUse: portsInUse(command) } : optional("port", home.port)),
    };
    try {
      return await start({ ...command, options });
    } catch (error) {
      if (home === undefined || !isTaken(error)) throw error;
      if (performance.now() >= giveUpAt) throw explain(error, home);
      if (!isNoted) log.warn(`${error.message}; retrying for ${waitMs / 1000} s`);
    }
    await delay(retryMs);
  }
}

/** Waits until the last process of this server has ended, or has taken too long. */
async function waitForStop(folder: string): Promise<void> {
  log.info(`The last server in ${quotePath(folder)} is stopping; waiting for up to ${stopMsMax / 1000} s`);
  const giveUpAt = performance.now() + stopMsMax;
  while (isStopping(folder) && performance.now() < giveUpAt) await delay(lookMs);
}

/**
 * Adds the name and the certificate with which a server ran last time, unless the command has others. A certificate
 * belongs to an address: a command with `--ip` has only the certificate that it names.
 */
export function withSavedFlags(command: ServeCommand): ServeCommand {
  const { folder } = findHome(command) ?? {};
  const { name, ip, tls } = folder === undefined ? {} : readSettings(folder);
  const named = { ...command, options: { ...optional("name", name), ...command.options } };
  if (tls === undefined || ip === undefined || command.tls !== undefined) return named;
  if (command.options.ip === undefined) return { ...named, tls };
  log.warn(
    `This server had the certificate ${tls.certificate}, and runs without one now. If the other ` +
      "servers still have theirs, stop it, and add --tls-cert, --tls-key and --tls-ca as before",
  );
  return named;
}

/** Warns if a new ring begins in a folder whose parent is missing, too. */
function warnIfDiskMayLack(command: ServeCommand): void {
  const { directory = "" } = command.data === "memory" ? {} : command.data ?? {};
  if (!isAbsolute(directory) || isNewcomer(command) || exists(dirname(directory))) return;
  log.warn(
    `There is no folder ${quotePath(dirname(directory))}, so this server starts a new, empty ring ` +
      "there. If it had files, stop it, and mount their disk",
  );
}

/** Finds the home of a server; `undefined` if it is a new one. */
export function findHome(command: ServeCommand): Home | undefined {
  const { data, options: { port }, previousIp, previousPort } = command;
  if (data === "memory") return undefined;
  const folder = data?.directory ?? (port === undefined ? undefined : folderOf(port));
  if (folder !== undefined) {
    if (!isServerFolder(folder)) return undefined;
    return { folder, ...optional("port", port ?? readSettings(folder).port) };
  }
  // The server to join is a different one, so this server cannot use its folder.
  let ports = portsWithData().filter((port) => previousIp !== undefined || port !== previousPort);
  const isAvailable = (port: number) => isStopping(folderOf(port)) || !isInUse(folderOf(port));
  // Beside other servers, the folder of a failed join would start a separate ring.
  const used = ports.filter((port) => isNewcomer(command) || !isFromFailedStart(folderOf(port)));
  if (used.length > 0) ports = used;
  const own = ports.find(isAvailable) ?? (isNewcomer(command) ? undefined : ports[0]);
  return own === undefined ? undefined : { folder: folderOf(own), port: own };
}

/**
 * Whether the server of a folder has never been in a ring, and has no invitation to try again. Every release that
 * writes `health.json` saves the port as soon as it is in a ring.
 */
function isFromFailedStart(folder: string): boolean {
  return exists(`${folder}/health.json`) && !exists(`${folder}/port`) && !exists(`${folder}/via`);
}

/**
 * The ports whose default folders are used by running servers, perhaps at another IP address. A new server skips these
 * ports, as it needs another folder.
 */
function portsInUse({ data }: ServeCommand): readonly number[] {
  return data === undefined ? portsWithData().filter((port) => isInUse(folderOf(port))) : [];
}

/** Whether a server cannot start because another program has its port or its folder. */
function isTaken(error: unknown): error is ServerError {
  if (!(error instanceof ServerError)) return false;
  const { cause } = error;
  return cause instanceof StoreInUseError || cause instanceof Deno.errors.AddrInUse ||
    (cause instanceof Error && "code" in cause && cause.code === "EADDRINUSE");
}

/** Returns an error that explains how to find the program that uses the port or the folder. */
function explain(error: ServerError, { folder, port }: Home): ServerError {
  try {
    lockDirectory(folder).close();
  } catch (cause) {
    if (!(cause instanceof StoreInUseError)) throw cause;
    const hint = port === undefined ? "" : `; to start another server in the same ring, add --prev-port ${port}`;
    return new ServerError("store", `${cause.message}${hint}`, { cause });
  }
  // Only the ring's port has an error of this class. That of a port for HTTP names its own flag.
  if (!(error.cause instanceof Deno.errors.AddrInUse)) return error;
  const remedy = `stop the program that has it, which \`${system.portsCommand}\` shows, or add --port PORT ` +
    `--data ${quotePath(folder)}`;
  return new ServerError(error.kind, `${error.message}: ${remedy}`, { cause: error.cause });
}
