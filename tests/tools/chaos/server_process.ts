/**
 * A server of the chaos test: its address, its disk, and its current process, if one runs.
 *
 * The output of all its processes goes into one log file. A process that ends although nobody has stopped it is a bug
 * of ring, and is reported.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { makeInvitation } from "../../../lib/client/invitation.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { ringCommand, sendSignal } from "../../e2e/ring_process.ts";
import type { DataDisk } from "./data_disk.ts";
import { rentedIp } from "./homes.ts";
import { pause } from "./pause.ts";

/**
 * The timeout until a server listens, in milliseconds. It is long, because the machine may be busy: a start takes half
 * a second of CPU time.
 */
const listenMsMax = 60_000;

/** The timeout until a server has stopped, in milliseconds: 5 s, and more because the machine may be busy. */
const stopMsMax = 20_000;

/** The lowest port. */
const portFirst = 4043;

/** Signs of a bug in a log: stack traces, internal errors and panics. */
const traces: readonly RegExp[] = [/^\s+at .+:\d+:\d+\)?$/m, /internal error/i, /panicked at/];

/** Where and how a server runs. */
export interface ServerPlace {
  /** The index of the server, from 0. The names of servers count from 1. */
  readonly index: number;
  readonly ip: string;
  readonly disk: DataDisk;
  /** The directory for its log. */
  readonly directory: string;
  /** The command prefix, for example to enter a network namespace. */
  readonly prefix: readonly string[];
  /** Environment variables in addition to those of this process. */
  readonly environment: Readonly<Record<string, string>>;
  /** Arguments for every start. */
  readonly args: readonly string[];
  /** In a ring with homes: finds the first server. That ring is started as its users do, and has a secret. */
  readonly rented?: () => ServerProcess | undefined;
  /** Called with a message when this server breaks a guarantee. */
  readonly onViolation: (text: string) => void;
}

/** How to start a process. */
export interface StartOptions {
  /** The server after which the new process joins the ring. */
  readonly previous?: ServerProcess | undefined;
  /** Whether it listens at another port than before. */
  readonly hasNewPort?: boolean;
}

interface Running {
  readonly child: Deno.ChildProcess;
  readonly ended: Promise<Deno.CommandStatus>;
  listensSince?: number;
  /** Whether the test has stopped the process. */
  isDoomed: boolean;
}

/** A server, whether a process runs or not. */
export class ServerProcess {
  readonly #place: ServerPlace;
  #running: Running | undefined;
  #port = portFirst;
  #isStopped = false;
  #output = "";
  /** The secret and the invitation that this server has printed, if it has started a ring with homes. */
  #founded: { readonly secret: Secret; readonly invitation: string } | undefined;
  #starts = 0;

  constructor(place: ServerPlace) {
    this.#place = place;
  }

  /** The name of the server in logs. */
  get name(): string {
    return `server ${this.index + 1}`;
  }

  get index(): number {
    return this.#place.index;
  }

  /** The IP address, which belongs only to this server. */
  get ip(): string {
    return this.#place.ip;
  }

  /** The address at which the server listens, or listened last. */
  get address(): string {
    return `${this.ip}:${this.#port}`;
  }

  /** The address of the server in the list of members. */
  get listedAddress(): string {
    return this.#place.rented ? /^ring (\S+)/m.exec(this.#output)?.[1] ?? "" : this.address;
  }

  /** The options that a client needs to be admitted. */
  get access(): { readonly secret?: Secret } {
    const rented = this.#place.rented?.();
    const founded = rented && rented.#founded;
    return founded === undefined ? {} : { secret: founded.secret };
  }

  /** The URL for HTTP and S3; `undefined` before a process has printed it. */
  get web(): string | undefined {
    return /^web (\S+)$/m.exec(this.#output)?.[1]?.replace(/\/\/[^:]+/, `//${this.ip}`);
  }

  get disk(): DataDisk {
    return this.#place.disk;
  }

  /** The ID of the running process, if there is one. */
  get pid(): number | undefined {
    return this.#running?.child.pid;
  }

  /** When the running process began to listen, on the clock of `performance.now()`. */
  get listensSince(): number | undefined {
    return this.#running?.listensSince;
  }

  /** Whether a process runs, and is not stopped by SIGSTOP. */
  get isUp(): boolean {
    return this.#running !== undefined && !this.#running.isDoomed && !this.#isStopped;
  }

  /** The path of the log file. */
  get logFile(): string {
    return join(this.#place.directory, `server-${this.index + 1}.log`);
  }

  /** Starts a process, and waits until it listens or has ended. */
  async start({ previous, hasNewPort = false }: StartOptions = {}): Promise<void> {
    if (this.#running !== undefined) return;
    const rented = this.#place.rented?.();
    if (hasNewPort && rented === undefined) {
      this.#port = portFirst + (this.#port - portFirst + 1) % 100;
    }
    const [command = "", ...args] = [
      ...this.#place.prefix,
      ...ringCommand(),
      ...["server", "--data", this.disk.data],
      ...rented === undefined
        ? ["--ip", this.ip, "--port", `${this.#port}`, "--insecure", ...previousFlags(previous?.address)]
        : this.#flagsWithHomes(rented),
      ...this.#place.args,
    ];
    const child = new Deno.Command(command, {
      args,
      cwd: this.#place.directory,
      env: { ...this.#place.environment },
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    this.#output = "";
    const running: Running = { child, ended: this.#attend(child), isDoomed: false };
    this.#running = running;
    const isFounder = rented === this && this.#founded === undefined;
    const awaited = isFounder ? "--join " : "listening ";
    const listens = () => this.#running !== running || this.#output.includes(awaited);
    const end = performance.now() + listenMsMax;
    while (!listens() && performance.now() < end) await pause(20);
    running.listensSince = performance.now();
    this.#starts++;
    if (isFounder) {
      const secret = new Secret(Deno.readTextFileSync(join(this.disk.data, "secret")).trim());
      this.#founded = { secret, invitation: /--join (\S+)/.exec(this.#output)?.[1] ?? "" };
    }
    if (listens()) return;
    this.#place.onViolation(`${this.name} has not listened in ${listenMsMax / 1000} s`);
  }

  /** Kills the process, and waits until it has ended. */
  async kill(): Promise<void> {
    await this.#end("SIGKILL");
  }

  /** Sends SIGTERM, and waits until the process has left the ring and ended. */
  async terminate(): Promise<void> {
    const late = setTimeout(() => {
      this.#place.onViolation(`${this.name} has not stopped ${stopMsMax / 1000} s after SIGTERM`);
      if (this.#running !== undefined) sendSignal(this.#running.child, "SIGKILL");
    }, stopMsMax);
    const status = await this.#end("SIGTERM");
    clearTimeout(late);
    if (status === undefined || status.code === 0 || status.signal === "SIGKILL") return;
    this.#place.onViolation(`${this.name} ended with exit code ${status.code} after SIGTERM`);
  }

  /** Pauses the process with SIGSTOP. */
  stop(): void {
    if (this.#running === undefined) return;
    this.#isStopped = true;
    sendSignal(this.#running.child, "SIGSTOP");
  }

  /** Continues the paused process. */
  continue(): void {
    if (this.#running === undefined || !this.#isStopped) return;
    sendSignal(this.#running.child, "SIGCONT");
    this.#isStopped = false;
  }

  /** Returns lines of the log that show a bug, such as stack traces. */
  async findTraces(): Promise<readonly string[]> {
    const text = await Deno.readTextFile(this.logFile).catch(ignoreNotFound);
    return traces.flatMap((pattern) => pattern.exec(text)?.[0] ?? []);
  }

  /** The flags of a server in a ring with homes. It needs none once it has data. */
  #flagsWithHomes(rented: ServerProcess): readonly string[] {
    const founded = rented.#founded;
    if (founded === undefined) return ["--ip", rentedIp, "--site", "/"];
    if (this.#starts === 0) return ["--join", founded.invitation];
    if (existsSync(join(this.disk.data, "secret"))) return [];
    // The printed invitation may have ended.
    return ["--join", makeInvitation(founded.secret, { address: `${rentedIp}:${portFirst}` })];
  }

  async #end(signal: Deno.Signal): Promise<Deno.CommandStatus | undefined> {
    const running = this.#running;
    if (running === undefined) return undefined;
    running.isDoomed = true;
    sendSignal(running.child, signal);
    return await running.ended;
  }

  /** Writes the output of a process to the log, and records its end. */
  async #attend(child: Deno.ChildProcess): Promise<Deno.CommandStatus> {
    const [status] = await Promise.all([
      child.status,
      this.#keep(child.stdout, (text) => this.#output = (this.#output + text).slice(0, 1024)),
      this.#keep(child.stderr, () => {}),
    ]);
    const isDoomed = this.#running?.isDoomed ?? false;
    this.#running = undefined;
    this.#isStopped = false;
    if (!isDoomed) {
      const how = status.signal ?? `exit code ${status.code}`;
      this.#place.onViolation(`${this.name} ended by itself, ${how}: ${await this.#lastLine()}`);
    }
    return status;
  }

  /** The last line of the log, which usually says why the server ended. */
  async #lastLine(): Promise<string> {
    const text = await Deno.readTextFile(this.logFile).catch(ignoreNotFound);
    return text.trimEnd().split("\n").at(-1) ?? "";
  }

  async #keep(stream: ReadableStream<Uint8Array<ArrayBuffer>>, take: (text: string) => void): Promise<void> {
    for await (const text of stream.pipeThrough(new TextDecoderStream())) {
      take(text);
      await Deno.writeTextFile(this.logFile, stamped(text), { append: true });
    }
  }
}

/** Returns an empty text if there is no log file, because the server has printed nothing. */
function ignoreNotFound(error: unknown): string {
  if (error instanceof Deno.errors.NotFound) return "";
  throw error;
}

function previousFlags(address: string | undefined): readonly string[] {
  if (address === undefined) return [];
  const [ip = "", port = ""] = address.split(":");
  return ["--prev-ip", ip, "--prev-port", port];
}

/** Adds the time to lines without one, so that the logs of several servers can be compared. */
function stamped(text: string): string {
  const time = new Date().toISOString().slice(11, 23);
  return text.replace(/^(?=listening |ring )/gm, `${time} `);
}
