/** Connects to the ring, and prints, for all actions of `ring client`. */
import { type ConnectOptions, RingClient } from "../../client/client.ts";
import { connectToFirst } from "../../client/first_answer.ts";
import { BusyError, RingError } from "../../client/ring_error.ts";
import { optional } from "../../protocol/field.ts";
import { commandId } from "../../protocol/records/command_id.ts";
import { printable } from "../../protocol/records/name.ts";
import { shortenWhat } from "../../protocol/records/origin.ts";
import { standInsOf } from "../../protocol/wire/stand_ins.ts";
import { type Address, portDefault } from "../../ring/address.ts";
import type { InCommand } from "../../ring/request.ts";
import { readCredentials, readSecret } from "../credential_files.ts";
import type { ExitCode } from "../errors.ts";
import type { ClientOptions } from "../flags/client_flags.ts";
import { OutputClosedError, printLine, printNote } from "../output.ts";
import type { FoundRing, JoinedRing } from "./find_ring.ts";
import { Progress } from "./progress.ts";

/** The result of an action. */
export interface Outcome {
  readonly exitCode: ExitCode;
  /** The properties of the JSON object for `--json`, without `ok`. */
  readonly json: Readonly<Record<string, unknown>>;
  /** Whether what has failed may succeed later. */
  readonly canRetry?: boolean;
}

/** How long to wait for an answer before the next server of a joined ring is asked, too, in milliseconds. */
const nextServerMs = 300;

/** The same for the servers on this machine, which can belong to different rings. */
const nextRingMs = 1000;

/** How many private files and folders are named. */
const namedMax = 5;

/** The connection and the output of one `ring client` command. */
export class ClientContext {
  #options: ClientOptions & FoundRing;
  #progress: Progress | undefined;
  #connectOptions: Promise<ConnectOptions> | undefined;
  #outputError: unknown;
  #lastRemark = "";
  #command: Required<InCommand> | undefined;
  readonly #madePrivate = new Set<string>();
  /** The server that has answered last, in this command or an earlier one. */
  #answering: Address | undefined;

  constructor(options: ClientOptions & FoundRing) {
    this.#options = options;
    const { addresses, joined } = options;
    this.#answering = addresses.find((address) => address === joined?.answering);
  }

  /** The server that has answered last, in this command or an earlier one; `undefined` if none has. */
  get answering(): Address | undefined {
    return this.#answering;
  }

  /** Whether stdout gets nothing but one JSON object. */
  get json(): boolean {
    return this.#options.json;
  }

  /** The files that must never be uploaded: with them, anybody could use the ring. */
  get secrets(): readonly string[] {
    const { secretFile, tls } = this.#options;
    return [secretFile, tls?.key].filter((path) => path !== undefined);
  }

  /** The ID of the command that was begun last: `ring undo ID` takes back its writes. */
  get commandId(): string | undefined {
    return this.#command?.command;
  }

  /** Begins a command that writes. The log shows it as `what`, such as `sync site/`. */
  beginCommand(what: string): void {
    this.#command = { command: commandId(Date.now()), what: shortenWhat(what) };
  }

  /** A context for a command that runs at the same time as this one: its writes are not mixed with others in the log. */
  another(what: string): ClientContext {
    const context = new ClientContext(this.#options);
    context.#connectOptions = this.connectOptions();
    context.#answering = this.#answering;
    context.beginCommand(what);
    return context;
  }

  /** Uses the servers at these addresses from now on, all of one ring: if one fails, another one answers. */
  useServers(addresses: readonly Address[]): void {
    this.#options = { ...this.#options, addresses: [...new Set(addresses)] };
  }

  /** Whether the ring is one that the user has joined: no flag names a server or a secret. */
  get isJoined(): boolean {
    return this.#options.joined !== undefined;
  }

  /** Uses another ring that the user has joined from now on. */
  useJoined(joined: JoinedRing): void {
    const { addresses, secret } = joined;
    this.#options = { ...this.#options, addresses, secret, joined };
    this.#answering = addresses.find((address) => address === joined.answering);
    this.#connectOptions = undefined;
  }

  /**
   * Uses another server from now on if the server is full and lacks files: it cannot answer requests about older
   * versions then. Stays with the full server if no other one answers.
   */
  async useStandIn(): Promise<void> {
    const status = await this.ask((client) => client.status());
    const addresses = standInsOf(status);
    if (addresses.length === 0) return;
    const options = await this.connectOptions();
    try {
      const client = await connectToFirst(addresses, {
        connect: (address, signal) => RingClient.connect(address, { ...options, signal }),
        delayMs: nextServerMs,
      });
      client.close();
      this.remark(`${status.address} is full and lacks files, using ${client.address}`);
      this.useServers([client.address]);
      this.#answering = client.address;
    } catch (error) {
      if (!(error instanceof RingError)) throw error;
      this.remark(`${status.address} is full and lacks files. ${error.message}`);
    }
  }

  /** Notes a file or a folder that was made private, for {@linkcode reportPrivate}. */
  notePrivate(name: string): void {
    this.#madePrivate.add(name);
  }

  /**
   * Tells the user which files and folders were made private, as not everybody could read the sources of their content.
   * Returns their names, for the result.
   */
  reportPrivate(): { readonly private?: readonly string[] } {
    const names = [...this.#madePrivate];
    this.#madePrivate.clear();
    if (names.length === 0) return {};
    this.print(
      `still private, so only clients with the ring's secret can read it: ${
        names.slice(0, namedMax).join(" ")
      }` +
        (names.length > namedMax ? " …" : ""),
    );
    return { private: names };
  }

  /** How long to wait for a response, in milliseconds. */
  get timeoutMs(): number {
    return this.#options.timeoutMs;
  }

  /**
   * The options for connections to any server of the ring.
   *
   * @throws {LocalError} if the files with the secret or the certificates cannot be read.
   */
  connectOptions(): Promise<ConnectOptions> {
    // Reads the files only once, as they may be pipes: `--secret-file <(pass ring)`.
    return this.#connectOptions ??= this.#readConnectOptions();
  }

  /**
   * Connects to the first address that answers, and prefers this one from then on.
   *
   * @throws {RingError} `unavailable` if none does; the message is about the first address.
   */
  async connect(): Promise<RingClient> {
    const { addresses, joined } = this.#options;
    const options = await this.connectOptions();
    const [first] = addresses;
    const preferred = this.#answering ?? first;
    const order = preferred === undefined
      ? addresses
      : [preferred, ...addresses.filter((address) => address !== preferred)];
    try {
      const client = await connectToFirst(order, {
        connect: (address, signal) =>
          RingClient.connect(address, {
            ...options,
            ...optional("command", this.#command),
            ...{ madePrivate: this.#madePrivate, signal },
          }),
        delayMs: joined === undefined ? nextRingMs : nextServerMs,
      });
      const { address } = client;
      // Another connection of this command may have found it meanwhile.
      if (joined !== undefined && address !== (this.#answering ?? first)) {
        this.remark(`${preferred} does not answer, using ${address}`);
      }
      this.#answering = address;
      return client;
    } catch (error) {
      if (!(error instanceof RingError)) throw error;
      throw this.#withHint(error);
    }
  }

  /** The error for the user if no server has answered. */
  #withHint(failure: RingError): RingError {
    const { addresses, joined } = this.#options;
    // Without a joined ring, several addresses are the default ones: the user has named no server.
    if (failure.kind !== "unavailable" || (joined === undefined && addresses.length < 2)) {
      return failure;
    }
    const { isServiceClosed } = this.#options;
    const start = isServiceClosed
      ? "a server runs as a service on this machine: use sudo"
      : "start a server with `ring server`";
    const missing = addresses.length === 1
      ? "this is the ring that you have joined."
      : `none of the ${addresses.length} servers of the ring that you have joined answers: are they running, ` +
        "and is this machine online?";
    const hint = joined === undefined
      ? `${start}, or use \`ring join\` for one on another machine or in another folder`
      : `${missing} To use a server on this machine, add --port ${portDefault}`;
    return new RingError(failure.kind, `${failure.message}; ${hint}`, { cause: failure });
  }

  /** Connects, calls `request`, and closes the connection. */
  async ask<T>(request: (client: RingClient) => Promise<T>): Promise<T> {
    const client = await this.connect();
    try {
      return await request(client);
    } finally {
      client.close();
    }
  }

  /** Asks for older versions. Waits while the server is busy: usually, it is still carrying out the last change. */
  async askPast<T>(
    request: (client: RingClient) => Promise<T>,
    remark = "Waiting until the server has finished the last change",
  ): Promise<T> {
    for (let isNoted = false;; isNoted = true) {
      try {
        return await this.ask(request);
      } catch (error) {
        if (!(error instanceof BusyError)) throw error;
        if (!isNoted) this.remark(remark);
      }
    }
  }

  /** Prints a line about one of many files, unless a progress bar shows them all. */
  printFile(line: string): void {
    if (Deno.stdout.isTerminal() && this.#progress?.replacesLines) return;
    this.print(line);
  }

  /**
   * Prints a line about something that was done. With `--json`, prints nothing. The command continues if stdout is
   * closed, as after `| head`, or cannot be written to.
   */
  print(line: string): void {
    try {
      this.printExactly(printable(line));
    } catch (error) {
      if (!(error instanceof OutputClosedError)) this.#outputError ??= error;
    }
  }

  /**
   * Throws if a line could not be printed, for example because a disk is full.
   *
   * @throws {LocalError}
   */
  assertPrinted(): void {
    if (this.#outputError !== undefined) throw this.#outputError;
  }

  /** Prints a line that programs read, without escaping control characters. */
  printExactly(line: string): void {
    this.#progress?.clear();
    if (!this.json && !this.#options.quiet) printLine(line);
  }

  /** Prints a warning or an error on stderr, after which the command continues. */
  note(text: string): void {
    this.#progress?.clear();
    if (!this.json) printNote(text);
  }

  /** Prints a remark on stderr, so that stdout can have only the content of a file. `--quiet` hides it. */
  remark(text: string): void {
    if (!this.#options.quiet) this.note(text);
  }

  /** Prints a remark, unless it is the same as the last one of this method: `--watch` repeats a command. */
  remarkOnce(text: string): void {
    if (text !== this.#lastRemark) this.remark(text);
    this.#lastRemark = text;
  }

  /** Starts a progress bar; `hidden` if the terminal already shows something else. */
  progress(label: string, { totalBytes, totalFiles = 1, hidden = false }: {
    totalBytes: number;
    totalFiles?: number;
    hidden?: boolean;
  }): Progress {
    const { verbose, quiet } = this.#options;
    const enabled = !verbose && !quiet && !hidden;
    this.#progress = new Progress({ label, totalBytes, totalFiles }, { enabled });
    return this.#progress;
  }

  async #readConnectOptions(): Promise<ConnectOptions> {
    const { timeoutMs, secretFile, secret, tls } = this.#options;
    return {
      timeoutMs,
      ...optional("secret", secretFile === undefined ? secret : await readSecret(secretFile)),
      ...optional("credentials", tls && await readCredentials(tls)),
    };
  }
}
