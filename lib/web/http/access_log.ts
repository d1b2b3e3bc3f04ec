/**
 * The access log: a line for each request that was answered, in one of Apache's formats:
 *
 * - `common`: the Common Log Format.
 * - `combined`: `vhost_combined`, which adds the host and port in front, and the referrer and the user agent.
 *
 * Lines are gathered in memory and written together, so that they do not slow down the replies. If the disk is too slow
 * for them, lines are left out.
 */
import type { IncomingHttpHeaders } from "node:http";
import { limitedLogger } from "../../runtime/log.ts";
import { writeAll } from "../../runtime/write_all.ts";
import { withoutQuery } from "./url_secrets.ts";

/** The values of `--access-log-format`. */
export const accessLogFormats = ["common", "combined"] as const;

/** One of {@linkcode accessLogFormats}. */
export type AccessLogFormat = typeof accessLogFormats[number];

/** How long lines are gathered, in milliseconds, and how many characters they have at most. */
const gatherMs = 1000;
const gatheredMax = 64 * 1024;

/** How many characters may wait for the disk. */
const waitingMax = 4 * 1024 * 1024;

/** How often a failure to write is logged, in milliseconds. A disk may be full for days. */
const warningMs = 3_600_000;

/**
 * The permissions of the file: its owner can write it, and its group can read it. Others cannot, because it has the
 * addresses of visitors.
 */
const mode = 0o640;

const months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/** Characters that could end the quoted part of a line, or control a terminal. */
const unsafe = /[^ !#-[\]-~]/g;

/** The same for the user, who has no quotes, and stands before the date in brackets. */
const unsafeInUser = /[^!#-Z^-~]/gu;

const encoder = new TextEncoder();
const log = limitedLogger("http");

/** The users of requests, by their header fields, which all readers of requests pass on to the log. */
const users = new WeakMap<IncomingHttpHeaders, string>();

/** Notes the user of a request, after the check of the password: an unchecked name may be a mistyped password. */
export function noteUser({ headers }: { readonly headers: IncomingHttpHeaders }, name: string | undefined): void {
  if (name) users.set(headers, name);
}

/** A request that was answered. */
export interface LoggedRequest {
  /** The IP address of the client. */
  readonly host: string;
  /** The method, the target and the version; empty if they could not be read. */
  readonly line: string;
  readonly status: number;
  /** Bytes in the body of the reply. */
  readonly bytes: number;
  /** The server's port. */
  readonly port?: number | undefined;
  /** Absent if they could not be read. */
  readonly headers?: IncomingHttpHeaders;
}

/** Writes the access log of one server. */
export class AccessLog implements AsyncDisposable {
  readonly #path: string;
  readonly #format: AccessLogFormat;
  #file: LogFile;
  #lines = "";
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** Characters that wait for the disk. */
  #waiting = 0;
  #written: Promise<void> = Promise.resolve();
  #leftOut = 0;
  #warnedAt = -Infinity;
  #second = 0;
  #date = "";

  /** Opens the file, and appends to it. Throws the error of the operating system if that is not possible. */
  constructor(path: string, format: AccessLogFormat = "common") {
    this.#format = format;
    this.#path = path;
    this.#file = open(path);
  }

  /** Adds a line. */
  add({ host, line, status, bytes, port = 0, headers = {} }: LoggedRequest): void {
    if (this.#waiting > waitingMax) {
      this.#leftOut++;
      return;
    }
    const user = users.get(headers)?.replace(unsafeInUser, escapeCharacter) ?? "-";
    const common = `${host} - ${user} [${this.#now()}] ${quote(line)} ${status} ${bytes || "-"}`;
    this.#lines += this.#format === "common"
      ? `${common}\n`
      : `${siteOf(headers)}:${port} ${common} ${quote(withoutQuery(headers.referer))} ${
        quote(headers["user-agent"])
      }\n`;
    if (this.#lines.length >= gatheredMax) this.#flush();
    else this.#timer ??= setTimeout(() => this.#flush(), gatherMs);
  }

  /** Opens the file again under its path, after another program has renamed it. */
  reopen(): void {
    const file = open(this.#path);
    this.#flush();
    const old = this.#file;
    this.#file = file;
    this.#written = this.#written.then(() => old.close());
  }

  /** Writes all lines, and closes the file. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#flush();
    await this.#written;
    this.#file.close();
  }

  #flush(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const bytes = encoder.encode(this.#lines);
    const file = this.#file;
    this.#lines = "";
    this.#waiting += bytes.length;
    this.#written = this.#written.then(() => this.#write(file, bytes));
  }

  async #write(file: LogFile, bytes: Uint8Array): Promise<void> {
    try {
      await writeAll(file, bytes);
    } catch (error) {
      if (performance.now() - this.#warnedAt >= warningMs) {
        this.#warnedAt = performance.now();
        log.warn(
          `Cannot write the access log: ${String(error)}. Requests are still answered, but not logged: check its disk`,
        );
      }
    }
    this.#waiting -= bytes.length;
    if (this.#leftOut === 0) return;
    log.warn(
      `The access log lacks ${this.#leftOut} requests, as the disk is too slow. ` +
        "If this happens often, put the log on a faster disk",
    );
    this.#leftOut = 0;
  }

  /** The time, as `31/Jan/2026:12:00:00 +0000`. */
  #now(): string {
    const second = Math.floor(Date.now() / 1000);
    if (second !== this.#second) {
      const [year, month, day, time] = new Date(second * 1000).toISOString().split(/[-T.]/);
      this.#date = `${day}/${months[Number(month) - 1]}/${year}:${time} +0000`;
      this.#second = second;
    }
    return this.#date;
  }
}

type LogFile = Pick<Deno.FsFile, "write" | "close">;

/** Whether a path stands for stdout. Deno opens no files in `/dev` or `/proc`. */
export function isStandardOutput(path: string): boolean {
  return ["-", "/dev/stdout", "/proc/self/fd/1"].includes(path);
}

function open(path: string): LogFile {
  if (isStandardOutput(path)) return { write: (bytes) => Deno.stdout.write(bytes), close: () => {} };
  return Deno.openSync(path, { append: true, create: true, mode });
}

/** The name or the IPv4 address in a `Host`. Readers of the log end the name at its first colon. */
function siteOf({ host = "" }: IncomingHttpHeaders): string {
  return /^([\w.-]+)(?::\d*)?$/.exec(host)?.[1]?.toLowerCase() ?? "-";
}

function quote(text = ""): string {
  return `"${text.replace(unsafe, escapeCharacter) || "-"}"`;
}

function escapeCharacter(character: string): string {
  if (character === '"' || character === "\\") return `\\${character}`;
  const code = character.charCodeAt(0);
  return code < 256 ? `\\x${code.toString(16).padStart(2, "0")}` : encodeURIComponent(character);
}
