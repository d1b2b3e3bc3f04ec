/** The context that the function of every command gets: its way to the ring, and its output. */
import type { ConnectOptions, RingClient } from "../client/client.ts";
import { RateLimit } from "../client/rate_limit.ts";
import { Remote, type RemoteOptions } from "../client/remote.ts";
import { RingError } from "../client/ring_error.ts";
import { haveSameSecret, type JoinedRing, JoinedRings } from "../library/joined_rings.ts";
import { optional } from "../protocol/field.ts";
import { printable } from "../protocol/records/name.ts";
import type { UnreachedServer } from "../protocol/requests.ts";
import { HandshakeError } from "../protocol/wire/protocol_error.ts";
import type { Secret } from "../protocol/wire/secret.ts";
import { isLoopback, portDefault } from "../ring/address.ts";
import type { RingAccess } from "../sync/folder/selection.ts";
import type { Progress, ProgressTotals, Report } from "../sync/report.ts";
import { readCredentials, readSecret } from "./connection/credential_files.ts";
import { closedText, type FoundRing, otherServerAdvice } from "./connection/find_ring.ts";
import type { ExitCode } from "./errors.ts";
import { describeFailure } from "./failure.ts";
import type { CommonSettings } from "./connection/common_flags.ts";
import { OutputClosedError, printLine, printNote } from "./output.ts";
import { ProgressBar } from "./progress.ts";

/** The most notes in the object of `--json`. A mirror may run for months. */
const notesMax = 10_000;

const newKeyText = "Using the new key of this computer";

/** Properties for the object of `--json`. */
export type JsonFields = Readonly<Record<string, unknown>>;

/** The result of a command. */
export interface Outcome {
  /** Absent for 0. */
  readonly exitCode?: ExitCode | undefined;
  /** The object for `--json`, without `ok`, `command` and `notes`. */
  readonly json: JsonFields;
  /** Whether what has failed may succeed later. */
  readonly canRetry?: boolean;
}

/** The connections and the output of one command. */
export class CommandContext extends Remote implements Report {
  /** Called when no server has accepted a connection. */
  onNoConnection: ((error: unknown) => void) | undefined;
  /** Called before a connection is used. If it takes up a new secret, a connection with the former one is closed. */
  onConnection: (() => void) | undefined;
  /** Present while the servers that have not stored a revocation are collected for the command's last line. */
  unreached: Map<string, UnreachedServer> | undefined;
  #options: CommonSettings & FoundRing;
  readonly #name: string | undefined;
  readonly #notes: string[] = [];
  #hasPrintedJson = false;
  #shownNotes = 0;
  #progress: ProgressBar | undefined;
  #outputError: unknown;
  #lastRemark = "";
  /** The connections that may be open. */
  #clients: readonly RingClient[] = [];

  /** @param options `name` is that of the command, for `--json`. */
  constructor(options: CommonSettings & FoundRing & { readonly name?: string }) {
    super(remoteOptionsOf(options));
    this.#name = options.name;
    this.#options = options;
  }

  protected override noteUnreached(servers: readonly UnreachedServer[]): void {
    if (this.unreached === undefined) return super.noteUnreached(servers);
    for (const server of servers) {
      // A removal must not replace the warning about a revocation.
      if (!server.onlyRemoves || !this.unreached.has(server.address)) this.unreached.set(server.address, server);
    }
  }

  /** Whether stdout gets nothing but one JSON object. */
  get json(): boolean {
    return this.#options.json;
  }

  /** Whether only errors are printed. */
  get isQuiet(): boolean {
    return this.#options.quiet;
  }

  /** Whether the user has asked for details. */
  get isVerbose(): boolean {
    return this.#options.verbose;
  }

  /** The things that must never be uploaded: with them, anybody could use the ring. */
  async ringAccess(): Promise<RingAccess> {
    const [{ secretFile, tls }, { secret }] = [this.#options, await this.connectOptions()];
    const secrets = [secretFile, tls?.key].filter((path) => path !== undefined);
    if (!secret?.all.some(({ computer }) => computer !== undefined)) return { secrets, secret };
    // `ring join` has saved them with the password of this computer.
    const rings = JoinedRings.ofUser().read().filter((ring) => secret.is(ring.secret.reveal()));
    return { secrets, secret, fingerprints: rings.flatMap(({ fingerprints = [] }) => fingerprints) };
  }

  /** Whether the ring is one that the user has joined: no flag names a server or a secret. */
  get isJoined(): boolean {
    return this.#options.joined !== undefined;
  }

  /** Whether this machine has a service whose secret only root may read. */
  get isServiceClosed(): boolean {
    return this.#options.isServiceClosed === true;
  }

  /** The name of this computer in the joined ring, if it has a key of its own. */
  get computerName(): string | undefined {
    return this.#options.joined?.name;
  }

  /** The joined ring in which `ring leave` may look for its server, as nothing else names one. */
  get fallbackRing(): JoinedRing | undefined {
    return this.#options.isDefault && this.#options.unnamed;
  }

  /** Uses another ring that the user has joined from now on. */
  useJoined(joined: JoinedRing): void {
    const { addresses, secret } = joined;
    this.#options = { ...this.#options, addresses, secret, joined };
    this.useRing(remoteOptionsOf(this.#options));
  }

  /** Proves this secret from now on, in place of that of the flags. */
  async useSecret(secret: Secret, others: Pick<ConnectOptions, "skipsNote"> = {}): Promise<void> {
    const options = { ...await this.connectOptions(), secret, ...others };
    this.useRing({ ...remoteOptionsOf(this.#options), readOptions: () => Promise.resolve(options) });
  }

  /**
   * Uses the ring's latest `ring join`, if there was one since this command has read its own. Returns whether it has.
   */
  takeUpJoin(): boolean {
    const { joined } = this.#options;
    if (joined === undefined) return false;
    const rings = JoinedRings.ofUser().read();
    // The file may have newer addresses than this command had at its start.
    const { addresses } = rings.find(({ joinedAt }) => joinedAt === joined.joinedAt) ?? joined;
    const known = [...addresses, ...this.addresses];
    const later = rings.find((ring) =>
      ring.joinedAt > joined.joinedAt &&
      (haveSameSecret(ring, joined) || ring.addresses.some((address) => known.includes(address)))
    );
    if (later === undefined) return false;
    this.useJoined(later);
    if (later.secret.is(joined.secret.reveal())) return true;
    // A server with the former secret may be a stolen one.
    for (const client of this.#clients) client.close();
    this.remark(
      haveSameSecret(later, joined) ? newKeyText : "Using the new secret of the ring",
    );
    return true;
  }

  override async connect(): Promise<RingClient> {
    const { joined } = this.#options;
    try {
      return await super.connect();
    } catch (error) {
      const isRefused = error instanceof RingError && error.cause instanceof HandshakeError;
      if (isRefused && await this.#takeUpKey(joined)) return await this.connect();
      this.onNoConnection?.(error);
      const { secret } = this.#options.joined ?? {};
      const hasSecret = secret !== undefined && (secret.user ?? secret.computer) === undefined;
      if (hasSecret && isRefused) {
        const { kind, message, cause } = error;
        throw new RingError(kind, `${message}. If the secret was changed, run \`ring join\` with a new invitation`, {
          cause,
        });
      }
      throw error;
    }
  }

  /** Switches to the new key of this computer, if a `ring join` has replaced that of `refused`. Returns whether it has. */
  async #takeUpKey(refused: JoinedRing | undefined): Promise<boolean> {
    const later = refused && await JoinedRings.ofUser().findNewKey(refused, { waits: this.#clients.length > 0 });
    // Another connection of this command may have switched meanwhile.
    if (later !== undefined && this.#options.joined === refused) {
      this.useJoined(later);
      this.remark(newKeyText);
    }
    return later !== undefined;
  }

  protected override noteConnection(client: RingClient): void {
    this.#clients = [...this.#clients.filter((other) => other !== client && !other.closed), client];
    if (this.onConnection === undefined) return;
    this.onConnection();
    // A transfer that has begun earlier still connects with the former secret.
    if (client.secret && this.#options.joined?.secret.is(client.secret.reveal()) === false) client.close();
  }

  /** How long to wait for a response, in milliseconds. */
  get timeoutMs(): number {
    return this.#options.timeoutMs;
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

  /**
   * Prints what the user has asked for, such as a password: `--quiet` does not hide it. With `--json`, prints nothing.
   */
  printAnswer(text: string): void {
    if (!this.json) printLine(text);
  }

  /** With `--json`, prints the one object of the command. A command that runs until it is stopped prints it earlier. */
  printResult(fields: JsonFields, { ok = true } = {}): void {
    if (this.json && !this.#hasPrintedJson) this.printJson({ ok, command: this.#name, ...fields, notes: this.#notes });
  }

  /** Prints a line of JSON, instead of the object of {@linkcode printResult}. */
  printJson(value: object): void {
    this.#hasPrintedJson = true;
    printLine(JSON.stringify(value));
  }

  /** Prints a warning or an error on stderr, after which the command continues. `--json` collects them in `notes`. */
  override warn(text: string): void {
    this.#progress?.clear();
    if (!this.json) printNote(text);
    else if (this.#notes.length < notesMax) this.#notes.push(text);
  }

  /** Prints the warnings that `--json` has collected since the last call: a question may refer to them. */
  showNotes(): void {
    for (const text of this.#notes.slice(this.#shownNotes)) printNote(text);
    this.#shownNotes = this.#notes.length;
  }

  /** Prints a remark on stderr, so that stdout can have only the content of a file. `--quiet` hides it. */
  override remark(text: string): void {
    if (!this.#options.quiet) this.warn(text);
  }

  /** Prints a remark, unless it is the same as the last one of this method: `--watch` repeats a command. */
  remarkOnce(text: string): void {
    if (text !== this.#lastRemark) this.remark(text);
    this.#lastRemark = text;
  }

  /** The sentence about an error. */
  explain(error: unknown): string {
    return describeFailure(error).message;
  }

  /** Whether the user sees progress bars. */
  get showsProgress(): boolean {
    return !this.#options.verbose && !this.#options.quiet && Deno.stderr.isTerminal();
  }

  /** Starts a progress bar; `isOff` if the terminal already shows something else. */
  progress(
    label: string,
    { isOff = false, ...totals }: ProgressTotals & { readonly isOff?: boolean },
  ): Progress {
    this.#progress = new ProgressBar({ label, ...totals }, { enabled: this.showsProgress && !isOff });
    return this.#progress;
  }
}

function remoteOptionsOf(options: CommonSettings & FoundRing): RemoteOptions {
  const { addresses, joined } = options;
  return {
    addresses,
    isJoined: joined !== undefined,
    isNamed: (options.ip ?? options.port) !== undefined,
    answering: joined?.answering,
    readOptions: () => readConnectOptions(options),
    hintFor: (serverCount) => hintFor(serverCount, options),
    ...(joined && { onServers: (servers) => JoinedRings.ofUser().noteServers(joined, servers) }),
  };
}

/** @throws {LocalError} if the files with the secret or the certificates cannot be read. */
async function readConnectOptions(
  { timeoutMs, rateMax, secretFile, secret, tls, isAtServer }: CommonSettings & FoundRing,
): Promise<ConnectOptions> {
  return {
    timeoutMs,
    ...optional("skipsNote", isAtServer),
    ...optional("rateLimit", rateMax === undefined ? undefined : new RateLimit(rateMax)),
    ...optional("secret", secretFile === undefined ? secret : await readSecret(secretFile)),
    ...optional("credentials", tls && await readCredentials(tls)),
  };
}

/** The advice for the user if none of so many servers has answered. */
function hintFor(serverCount: number, options: CommonSettings & FoundRing): string | undefined {
  const { ip, joined, unnamed, closedFolder, isService, isServiceClosed, isDefault } = options;
  if (unnamed !== undefined) {
    const own = isServiceClosed ? "For the service of this machine, use sudo. " : "";
    return `nothing was stopped. ${own}To stop a server of the ring that you have joined, name it with --ip: ` +
      "`ring status` lists them. To stop using that ring on this machine, run `ring join --forget`";
  }
  if (joined !== undefined) {
    const missing = serverCount === 1
      ? "this is the ring that you have joined."
      : `none of the ${serverCount} servers of the ring that you have joined answers: are they running, ` +
        "and is this machine online?";
    return `${missing} If a server has a new address, add --ip ADDRESS. To use a server on this machine, add --port ${portDefault}`;
  }
  if (isService) {
    const log = Deno.build.os === "linux" ? "`sudo journalctl -u ring`" : "its log";
    return `the service of this machine does not answer: ${log} says why`;
  }
  if (closedFolder !== undefined) return closedText(closedFolder);
  const other = ip === undefined || isLoopback(ip) ? otherServerAdvice(options) : undefined;
  if (other !== undefined) return other;
  // The user has named a server. With only `--port`, there may be several default addresses.
  if (serverCount < 2 && !isDefault) return undefined;
  const start = isServiceClosed
    ? "a server runs as a service on this machine: use sudo"
    : "start a server with `ring server`";
  return `${start}, or use \`ring join\` for one on another machine or in another folder`;
}
