/**
 * The part of a server that runs under systemd: says when it is ready, and that it is not hanging (sd_notify(3)). Also
 * notes where its data is, and that it has left the ring. Without systemd, all this does nothing.
 */
import { logger } from "../../runtime/log.ts";
import { readVariable } from "../../runtime/permissions.ts";
import { leftFile, ownSocket, runningFile, serviceFolder } from "../../runtime/system/service_files.ts";
import { ServerError } from "../../server/options.ts";
import { ifFound } from "../../storage/system/data_directory.ts";
import { codeOf } from "../../storage/system/disk_error.ts";
import { LocalError } from "../../sync/local_error.ts";

/** How often systemd is told that the server runs, in milliseconds, unless its watchdog needs that more often. */
const aliveMs = 10_000;

const log = logger("server");

/** Whether this process is the service of the machine, whatever its unit says. */
export function isService(): boolean {
  return Deno.build.os === "linux" && ifFound(() => Deno.cwd()) === serviceFolder;
}

/** Whether the output of this process goes to the journal, which other users may read. */
export function writesToJournal(): boolean {
  return readVariable("JOURNAL_STREAM") !== undefined && !Deno.stderr.isTerminal() && isService();
}

/** Adds the remedy to an error of the service about a file that its user may not read, or its unit may not write. */
export function explainForService(error: unknown): unknown {
  const isAboutFile = error instanceof LocalError || (error instanceof ServerError && error.kind !== "address");
  if (!isAboutFile || !isService()) return error;
  for (let { cause } = error; cause instanceof Error; { cause } = cause) {
    const remedy = remedies.get(codeOf(cause) ?? "");
    if (remedy !== undefined) return new LocalError(`${error.message}. ${remedy}`, { cause: error });
  }
  return error;
}

/** The remedies, by the codes of the system's errors. */
const remedies: ReadonlyMap<string, string> = new Map([
  [
    "EACCES",
    "The service runs as the user ring, who needs access to it, and to each folder above it. " +
    "Folders in /home and /media/USER are closed to that user: choose a place such as /etc, /srv or /mnt",
  ],
  [
    "EROFS",
    "The service may only write to the folders that were in its settings when it was installed: " +
    "run `sudo ring service --install` again",
  ],
]);

/** The contact of one server with systemd. */
export class Systemd implements Disposable {
  /** The files that the server has to keep access to. */
  readonly files: readonly string[];
  readonly #target = readVariable("NOTIFY_SOCKET") ?? "";
  readonly #socket: Deno.DatagramConn | undefined;
  readonly #isService = isService();
  #isReady = false;
  #sent: Promise<unknown> = Promise.resolve();
  #timer: ReturnType<typeof setInterval> | undefined;

  constructor() {
    this.#socket = this.#target.startsWith("/") ? openSocket() : undefined;
    this.files = [...this.#socket ? [this.#target] : [], ...this.#isService ? [runningFile, leftFile] : []];
  }

  /** Whether this process is the service of the machine, and waited for by systemd. */
  get isService(): boolean {
    return this.#isService && this.#socket !== undefined;
  }

  /** Says in `systemctl status` what the server waits for, until it is ready. */
  reportWaiting(text: string): void {
    this.#send(`STATUS=${text}`);
  }

  /**
   * Ends the start of the service, and tells the commands of root where its data is. From now on, systemd restarts a
   * server that stops sending.
   */
  reportReady(folder: string | undefined): void {
    if (this.#isReady) return;
    this.#isReady = true;
    if (folder !== undefined) this.#write(runningFile, `${folder}\n`);
    if (this.#socket === undefined) return;
    const watchdogMs = Number(readVariable("WATCHDOG_USEC")) / 1000 || Infinity;
    this.#timer = setInterval(() => this.#send("WATCHDOG=1"), Math.min(aliveMs, watchdogMs / 4));
    this.#send("READY=1\nSTATUS=");
  }

  /** Keeps the server from returning to its ring at the next boot. */
  reportLeft(): void {
    if (!this.isService) return;
    this.#write(leftFile, "");
    log.info("This server stays stopped, also after a reboot. To bring it back: sudo ring service --install");
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    this.#socket?.close();
  }

  #send(text: string): void {
    // The socket refuses a second message while one is under way.
    this.#sent = this.#sent
      .then(() => this.#socket?.send(new TextEncoder().encode(text), { transport: "unixpacket", path: this.#target }))
      .catch(warnOfSending);
  }

  #write(path: string, text: string): void {
    try {
      if (this.#isService) Deno.writeTextFileSync(path, text);
    } catch (error) {
      const effect = path === leftFile
        ? "This server will return to its ring at the next boot, unless you run `sudo systemctl disable ring`"
        : "The server keeps running, but commands with sudo may not find it. Check the disk, and restart the service";
      log.warn(`Cannot write ${path}: ${String(error)}. ${effect}`);
    }
  }
}

function warnOfSending(error: unknown): void {
  log.warn(
    `Cannot tell systemd that this server is running: ${String(error)}. If this lasts, systemd may restart the ` +
      "server: check the service with `systemctl status`",
  );
}

function openSocket(): Deno.DatagramConn | undefined {
  try {
    ifFound(() => Deno.removeSync(ownSocket));
    const socket = Deno.listenDatagram({ transport: "unixpacket", path: ownSocket });
    Deno.removeSync(ownSocket);
    return socket;
  } catch (error) {
    warnOfSending(error);
    return undefined;
  }
}
