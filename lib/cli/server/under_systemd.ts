/**
 * The part of a server that runs under systemd: says when it is ready, and that it is not hanging (sd_notify(3)). Also
 * notes where its data is, and that it has left the ring. Without systemd, all this does nothing.
 */
import { logger } from "../../log.ts";
import { leftFile, ownSocket, runningFile, serviceFolder } from "../../system/service_files.ts";
import { ifFound } from "../../storage/data_directory.ts";

/** How often systemd is told that the server runs, in milliseconds, unless its watchdog needs that more often. */
const aliveMs = 10_000;

const log = logger("server");

/** Whether this process is the service of the machine, also by the unit of an older release. */
function isService(): boolean {
  return Deno.build.os === "linux" && ifFound(() => Deno.cwd()) === serviceFolder;
}

/** Whether the output of this process goes to the journal, which other users may read. */
export function writesToJournal(): boolean {
  return Deno.env.get("JOURNAL_STREAM") !== undefined && !Deno.stderr.isTerminal() && isService();
}

/** The contact of one server with systemd. */
export class Systemd implements Disposable {
  /** The files that the server has to keep access to. */
  readonly files: readonly string[];
  readonly #target = Deno.env.get("NOTIFY_SOCKET") ?? "";
  readonly #socket: Deno.DatagramConn | undefined;
  readonly #isService = isService();
  #timer: ReturnType<typeof setInterval> | undefined;

  constructor() {
    this.#socket = this.#target.startsWith("/") ? openSocket() : undefined;
    this.files = [...this.#socket ? [this.#target] : [], ...this.#isService ? [runningFile, leftFile] : []];
  }

  /** Tells the commands of root where the server's data is. */
  noteData(folder: string): void {
    this.#write(runningFile, `${folder}\n`);
  }

  /** Ends the start of the service. From now on, systemd restarts a server that stops sending. */
  noteReady(): void {
    if (this.#socket === undefined || this.#timer !== undefined) return;
    const watchdogMs = Number(Deno.env.get("WATCHDOG_USEC")) / 1000 || Infinity;
    this.#timer = setInterval(() => this.#send("WATCHDOG=1"), Math.min(aliveMs, watchdogMs / 4));
    this.#send("READY=1");
  }

  /** Keeps the server from returning to its ring at the next boot. */
  noteLeft(): void {
    if (this.#socket === undefined || !this.#isService) return;
    this.#write(leftFile, "");
    log.info("This server stays away, also after a reboot. To bring it back: sudo ring service --install");
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    this.#socket?.close();
  }

  #send(text: string): void {
    this.#socket?.send(new TextEncoder().encode(text), { transport: "unixpacket", path: this.#target })
      .catch((error) => log.warn(`Cannot send to systemd: ${String(error)}`));
  }

  #write(path: string, text: string): void {
    try {
      if (this.#isService) Deno.writeTextFileSync(path, text);
    } catch (error) {
      log.warn(`Cannot write ${path}: ${String(error)}`);
    }
  }
}

function openSocket(): Deno.DatagramConn | undefined {
  try {
    ifFound(() => Deno.removeSync(ownSocket));
    const socket = Deno.listenDatagram({ transport: "unixpacket", path: ownSocket });
    Deno.removeSync(ownSocket);
    return socket;
  } catch (error) {
    log.warn(`Cannot send to systemd: ${String(error)}`);
    return undefined;
  }
}
