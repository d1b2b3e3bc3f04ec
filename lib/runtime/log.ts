/**
 * Logs: what an operator reads on stderr. The only module that imports LogTape.
 *
 * stdout is for results (`listening …`, a file's bytes), stderr for logs. Without `verbose` they are
 * few: warnings, errors, and notes that an operator would want. With it, also the messages that are sent
 * and received. Log text carries names and sentences that came from outside, so control characters are
 * escaped: nothing that a client sends can move the cursor of an operator's terminal.
 */
import {
  configureSync,
  getAnsiColorFormatter,
  getLogger,
  getTextFormatter,
  type LogRecord,
  type TextFormatter,
  type TextFormatterOptions,
} from "@logtape/logtape";
import { sendClientLog } from "./client_log.ts";
import { internalErrors } from "./internal_errors.ts";
import { LogLimit } from "./log_limit.ts";

/** How logs are written: a line of text each, or a JSON object on a line each. */
export const logFormats = ["text", "json"] as const;

/** One of {@linkcode logFormats}. */
export type LogFormat = typeof logFormats[number];

/** How to log. */
export interface LogOptions {
  /** Adds the level debug, which has the basic messages. */
  readonly verbose: boolean;
  /** With `verbose`, adds all other messages. */
  readonly logsAll?: boolean | undefined;
  readonly format: LogFormat;
  /** Warnings and errors only, unless `verbose`. */
  readonly quiet?: boolean;
  /** Whether the lines go to the journal of systemd, which adds the time, and reads a priority at their beginning. */
  readonly isJournal?: boolean;
}

/** Text to log, or a function that creates it, called only if it will be written. */
export type LogMessage = string | (() => string);

/** Values for programs, which `--log-format json` writes beside the message. */
export type LogFields = Readonly<Record<string, string | number | boolean>>;

/** Logs for one part of the program. */
export interface Logger {
  /** `fields`, if given, is called only if it is going to be written. */
  debug(message: LogMessage, fields?: () => LogFields): void;
  info(message: LogMessage, fields?: () => LogFields): void;
  warn(message: LogMessage): void;
  error(message: LogMessage): void;
}

const root = "ring";

let verboseCount: 0 | 1 | 2 = 0;
let isJson = false;
let toJournal = false;

/** The priorities of syslog for the levels (sd-daemon(3)). */
const priorities: Readonly<Record<string, number>> = { fatal: 2, error: 3, warning: 4, info: 6 };
const debugPriority = 7;

/** How often `--verbose` was given. To ask this is far quicker than a call of LogTape that writes nothing. */
export function verbosity(): 0 | 1 | 2 {
  return verboseCount;
}

/** Whether the output goes to the journal of systemd. */
export function logsToJournal(): boolean {
  return toJournal;
}

/** Whether every line of the output is to be a JSON object. */
export function logsJson(): boolean {
  return isJson;
}

/**
 * Sends logs to stderr from now on; until it is called nothing is logged.
 *
 * @example
 * ```ts ignore
 * configureLog({ verbose: false, format: "text" });
 * logger("server").warn("Cannot read the disk.");
 * // 2026-01-31T12:00:00.000Z [WRN] server: Cannot read the disk.
 * ```
 */
export function configureLog({ verbose, logsAll, format, quiet = false, isJournal = false }: LogOptions): void {
  const formatter = format === "json" ? formatJson : textFormatter(isJournal);
  const priorityOf = ({ level }: LogRecord) => isJournal ? `<${priorities[level] ?? debugPriority}>` : "";
  toJournal = isJournal;
  verboseCount = !verbose ? 0 : logsAll ? 2 : 1;
  isJson = format === "json";
  sendClientLog(logsAll ? logger("client").debug : undefined);
  internalErrors.log = logger("server");
  configureSync({
    reset: true,
    sinks: { stderr: (record) => console.error(priorityOf(record) + formatter(record).trimEnd()) },
    loggers: [
      { category: root, sinks: ["stderr"], lowestLevel: verbose ? "debug" : quiet ? "warning" : "info" },
      { category: ["logtape", "meta"], sinks: ["stderr"], lowestLevel: "warning" },
    ],
  });
}

/** The logger of the part of the program that `category` names, for example `server`. */
export function logger(category: string): Logger {
  const inner = getLogger([root, category]);
  // A tagged template takes text as it is; in a plain string LogTape would replace `{…}`.
  return {
    debug: (message, fields) => {
      if (verboseCount === 0) return;
      if (fields === undefined) return inner.debug((log) => log`${textOf(message)}`);
      inner.debug("{message}", () => ({ ...fields(), message: textOf(message) }));
    },
    info: (message, fields) => {
      if (fields === undefined) return inner.info((log) => log`${textOf(message)}`);
      inner.info("{message}", () => ({ ...fields(), message: textOf(message) }));
    },
    warn: (message) => inner.warn((log) => log`${textOf(message)}`),
    error: (message) => inner.error((log) => log`${textOf(message)}`),
  };
}

/**
 * A logger for events that strangers can cause at will. Its lines above the level debug share one {@linkcode LogLimit}.
 */
export function limitedLogger(category: string): Logger {
  const [log, limit] = [logger(category), new LogLimit()];
  const limited = (write: (message: LogMessage) => void) => (message: LogMessage) => {
    if (limit.admit()) write(textOf(message) + limit.takeNote());
  };
  return { debug: log.debug, info: limited(log.info), warn: limited(log.warn), error: limited(log.error) };
}

/** A log record as one JSON object: `time` (RFC 3339), `level`, `category`, `message`, and its fields. */
export function formatJson(record: LogRecord): string {
  const { timestamp, level, category, message, properties } = record;
  return jsonLine({
    time: new Date(timestamp).toISOString(),
    level,
    category: categoryOf(category),
    message: message.join(""),
    ...properties,
  });
}

/** A line of the log in JSON. */
export function jsonLine(fields: LogFields): string {
  const line = JSON.stringify(fields);
  // JSON escapes the control characters below U+0020, but a terminal obeys these too.
  return line.replace(/[\u007f-\u009f]/g, (char) => `\\u00${char.charCodeAt(0).toString(16)}`);
}

/** A formatter of one line of text, with colour if stderr is a terminal that wants it. */
function textFormatter(isJournal: boolean): TextFormatter {
  const options: TextFormatterOptions & { timestamp: "rfc3339"; level: "ABBR" } = {
    timestamp: "rfc3339",
    level: "ABBR",
    category: categoryOf,
    // Text as it is, without quotes, and with control characters and line ends escaped.
    value: "bare",
    ...(isJournal && { format: ({ category, message }) => `${category}: ${message}` }),
  };
  return Deno.stderr.isTerminal() && !Deno.noColor ? getAnsiColorFormatter(options) : getTextFormatter(options);
}

function categoryOf(category: readonly string[]): string {
  return category[0] === root ? category.slice(1).join(".") : category.join(".");
}

function textOf(message: LogMessage): string {
  return typeof message === "string" ? message : message();
}
