/** The value of a flag, as a person types it: a number, a size such as `500MB`, a time such as `10m`, a host. */
import { isCommandId } from "../../protocol/records/command_id.ts";
import { type Invitation, InvitationError, parseInvitation } from "../../protocol/wire/invitation.ts";
import { formatAddress, parseAddress } from "../../ring/address.ts";
import { readVariable } from "../../runtime/permissions.ts";
import { readableNames } from "../../runtime/system/files.ts";
import { expandPattern } from "../../runtime/system/patterns.ts";
import { system } from "../../runtime/system/system.ts";
import { formatTime, parsePastTime, timeExamples } from "../../sync/past_time.ts";
import { UsageError } from "../errors.ts";

/** Stands for stdin in `ring put -`, and for stdout in `-o -`. */
export const standardStream = "-";

/** A time in milliseconds since 1970, or the ID of a command for the time before it. */
export type PastTime = number | string;

/** The smallest and the largest value that is allowed. */
export interface Range {
  readonly min: number;
  readonly max: number;
}

/** The ports that a server can listen on; 0 stands for any free port. */
export const listeningPorts: Range = { min: 0, max: 65535 };

/** The ports that a client can connect to. */
export const remotePorts: Range = { min: 1, max: 65535 };

/** The value that a flag was given. Each method that reads it throws a {@linkcode UsageError} if it is not valid. */
export class FlagValue {
  /** The flag as the user writes it: `--get`, or `get` after `ring`. */
  readonly flag: string;
  readonly #command: string;
  /** All values, if the flag takes several. */
  readonly texts: readonly string[];

  constructor(flag: string, { texts, command }: { readonly texts: readonly string[]; readonly command: string }) {
    this.flag = flag;
    this.#command = command;
    this.texts = texts;
  }

  /** The value as it was typed. */
  get text(): string {
    return this.texts[0] ?? "";
  }

  /** The path of a local file or folder, with slashes. */
  get path(): string {
    return system.typedPath(this.text, readVariable);
  }

  /** The paths of local files and folders, with slashes. Expands patterns if the shell has not. */
  paths(): readonly string[] {
    return this.texts.flatMap((text) => {
      const path = system.typedPath(text, readVariable);
      const paths = system.expandsPatterns ? [path] : expandPattern(path, readableNames);
      if (paths.length > 0) return paths;
      throw this.error(`No file or folder matches ${JSON.stringify(path)}`);
    });
  }

  wholeNumber({ min, max }: Range): number {
    const number = /^[0-9]{1,15}$/.test(this.text) ? Number(this.text) : NaN;
    if (number >= min && number <= max) return number;
    const hint = parseAddress(this.text) === undefined ? "" : "; an address needs a flag such as --ip";
    throw this.mustBe(`a whole number from ${min} to ${max}`, hint);
  }

  /** A size in bytes: `500MB`, `1GiB`, `1048576`. */
  bytes(): number {
    const bytes = parseByteCount(this.text);
    if (bytes === undefined) throw this.mustBe("a size, such as 500MB, 1GiB or 1048576");
    return bytes;
  }

  /** A rate: `500kB`, `2MB/s`; or `500K` and `2M` for units of 1,024, as in curl and rsync. */
  bytesPerSecond(min: number): number {
    const rate = parseByteCount(this.text.replace(/\/s$/, "").replace(/[kmg]$/i, "$&iB"));
    if (rate !== undefined && rate >= min) return rate;
    throw this.mustBe(`at least ${min / 1000}kB per second, such as 500kB or 2MB`);
  }

  /** A duration in milliseconds: `500ms`, `10s`, `2m`. */
  milliseconds({ min, max }: Range): number {
    const isAllowed = (ms = NaN) => ms >= min && ms <= max;
    const duration = parseDuration(this.text);
    if (duration !== undefined && isAllowed(duration)) return duration;
    const examples = ["500ms", "30s", "5m", "12h", "7d"].filter((text) => isAllowed(parseDuration(text)));
    throw this.mustBe(
      `a time from ${formatDurationFlag(min)} to ${formatDurationFlag(max)}, such as ${examples.join(" or ")}`,
    );
  }

  /** A time in the past, in milliseconds since 1970; or the ID of a command, for the time before it. */
  pastTime(now = Date.now()): PastTime {
    const at = parsePastTime(this.text, now);
    if (at === undefined && isCommandId(this.text)) return this.text;
    if (at === undefined) throw this.mustBe(`a time in the past, such as ${timeExamples}`);
    if (at <= now) return at;
    throw this.error(`${this.flag} must be in the past, and ${formatTime(at)} is not`);
  }

  /** An IP address or a host name, without the brackets of an IPv6 address. */
  host(): string {
    const host = parseHost(this.text);
    if (host !== undefined) return host;
    throw this.mustBe("an IP address or a host name");
  }

  /** Several hosts: each a word of its own, or with commas between them. */
  hosts(): readonly string[] {
    const texts = this.texts.flatMap((text) => text.split(/[\s,]+/)).filter((text) => text !== "");
    const hosts = texts.flatMap((text) => parseHost(text) ?? []);
    if (hosts.length > 0 && hosts.length === texts.length) return [...new Set(hosts)];
    if (texts.length <= 1) return [this.host()];
    throw this.error(`${this.flag} must be IP addresses or host names`);
  }

  /** The address of an origin, with a slash at its end. */
  rootUrl(): string {
    const url = URL.parse(this.text);
    if (url !== null && /^https?:\/\/[^/?#@]{1,260}\/$/.test(url.href)) return url.href;
    throw this.mustBe("an address without a path, such as https://example.org/");
  }

  /** An address that may have a path, with a slash at its end. */
  folderUrl(): string {
    const href = URL.parse(this.text)?.href.replace(/\/?$/, "/") ?? "";
    if (/^https?:\/\/[^/?#@]+\/[^?#]*$/.test(href) && href.length <= 270) return href;
    throw this.mustBe("an address such as https://example.org/ or https://example.org/files/");
  }

  /** An invitation, as `ring invite` prints it. */
  invitation(): Invitation {
    try {
      return parseInvitation(this.text);
    } catch (error) {
      if (!(error instanceof InvitationError)) throw error;
      throw this.error(error.message);
    }
  }

  /** The error for a value that is not `what`. */
  mustBe(what: string, hint = ""): UsageError {
    const isArgument = /^[a-z]/.test(this.flag);
    const subject = isArgument ? `The argument of ${this.#command}` : this.flag;
    return this.error(`${subject} must be ${what}, not ${JSON.stringify(this.text)}${hint}`);
  }

  /** An error about this flag. */
  error(message: string): UsageError {
    // The user sees a value on the command line, but may not know that a variable is set. So the message names it.
    const isUnclear = this.flag.startsWith("RING_") && !message.includes(this.flag);
    return new UsageError(isUnclear ? `${this.flag}: ${message}` : message, this.#command);
  }
}

/** Reads a host, without the brackets of an IPv6 address; `undefined` if `text` is none. */
export function parseHost(text: string): string | undefined {
  const host = text.replace(/^\[(.*)\]$/, "$1");
  // Only an IPv6 address has colons. The URL parser checks the address, and rejects 1.1.1.256.
  if (!URL.canParse(`http://${host.includes(":") ? `[${host}]` : host}/`)) return undefined;
  return parseAddress(formatAddress({ host, port: 1 }))?.host;
}

const unitBytes: ReadonlyMap<string, number> = new Map([
  ["", 1],
  ["b", 1],
  ["kb", 1e3],
  ["mb", 1e6],
  ["gb", 1e9],
  ["tb", 1e12],
  ["kib", 1024],
  ["mib", 1024 ** 2],
  ["gib", 1024 ** 3],
  ["tib", 1024 ** 4],
]);

/** Reads a size, in bytes; `undefined` if `text` is not a size, or less than a byte. */
export function parseByteCount(text: string): number | undefined {
  const match = /^([0-9]{1,15}(?:\.[0-9]{1,9})?) ?([a-z]{0,3})$/i.exec(text);
  const unit = unitBytes.get(match?.[2]?.toLowerCase() ?? "");
  if (match === null || unit === undefined) return undefined;
  const bytes = Math.round(Number(match[1]) * unit);
  return bytes >= 1 && Number.isSafeInteger(bytes) ? bytes : undefined;
}

const unitMs: ReadonlyMap<string, number> = new Map([
  ...[["ms", 1], ["s", 1000], ["m", 60_000], ["h", 3_600_000], ["d", 86_400_000]] as const,
]);

/** Reads a duration, in milliseconds; `undefined` if `text` is neither a number and a unit, nor `0`. */
export function parseDuration(text: string): number | undefined {
  if (text === "0") return 0;
  const match = /^([0-9]{1,9}(?:\.[0-9]{1,9})?)(ms|s|m|h|d)$/.exec(text);
  const unit = unitMs.get(match?.[2] ?? "");
  if (match === null || unit === undefined) return undefined;
  return Math.round(Number(match[1]) * unit);
}

/** Writes a duration in the largest unit that needs no fraction: 90000 is `90s`. */
export function formatDurationFlag(milliseconds: number): string {
  if (milliseconds === 0) return "0s";
  const units = [...unitMs].reverse();
  const [unit, size] = units.find(([, size]) => milliseconds % size === 0) ?? ["ms", 1];
  return `${milliseconds / size}${unit}`;
}
