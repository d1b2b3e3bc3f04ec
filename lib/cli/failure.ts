/** Turns an error into a sentence for the user and an exit code. */
import { RingError } from "../client/ring_error.ts";
import { type Coded, codeOfError, hasCode, pickCode } from "../protocol/codes.ts";
import { logger, logsJson, logsToJournal } from "../runtime/log.ts";
import { flagAdvice, isPlainBuild, readVariable } from "../runtime/permissions.ts";
import { parsePermissionError } from "../runtime/system_faults.ts";
import { ServerError } from "../server/options.ts";
import { StoreFullError, StoreOpenError } from "../storage/store.ts";
import type { ExcludedFile } from "../sync/folder/excluded_files.ts";
import { ArgumentError, LocalError } from "../sync/local_error.ts";
import { type ExitCode, exitCode, UsageError } from "./errors.ts";
import { isOn } from "./flags/variables.ts";
import { OutputClosedError, printLine, printNote } from "./output.ts";

/** A failure, as the user sees it. */
export interface Failure extends Coded {
  /** A word for programs, in the output of `--json`. */
  readonly kind: string;
  /** One sentence. */
  readonly message: string;
  readonly exitCode: ExitCode;
  /** The stack of an internal error, which is printed with `-v`. */
  readonly stack?: string;
}

/** How many nested causes of an error are searched. */
const causesMax = 8;

/** The exit codes for errors of clients and servers, by their kinds. */
const exitCodes: Readonly<Record<RingError["kind"] | ServerError["kind"], ExitCode>> = {
  unavailable: exitCode.unavailable,
  noPrevious: exitCode.unavailable,
  notFound: exitCode.notFound,
  usage: exitCode.usage,
  conflict: exitCode.failed,
  forbidden: exitCode.failed,
  failed: exitCode.failed,
  unknown: exitCode.failed,
  address: exitCode.failed,
  store: exitCode.failed,
  cloned: exitCode.failed,
  tooOld: exitCode.failed,
  disk: exitCode.failed,
  tls: exitCode.failed,
};

/** Describes an error. An error that is not expected is an internal error, and has a stack. */
export function describeFailure(error: unknown): Failure {
  const refused = findCause(error, Deno.errors.NotCapable);
  if (refused !== undefined) {
    return { kind: "permission", message: permissionText(refused), exitCode: exitCode.failed };
  }
  if (error instanceof ArgumentError) {
    return describeFailure(new UsageError(error.message));
  }
  if (error instanceof UsageError) {
    const message = `${error.message} (see ${error.command} --help)`;
    return { kind: "usage", message, exitCode: exitCode.usage };
  }
  if (error instanceof RingError || error instanceof ServerError) {
    return { kind: error.kind, message: error.message, exitCode: exitCodes[error.kind], ...codeOfError(error) };
  }
  const isExpected = [LocalError, StoreFullError, StoreOpenError].some((expected) => error instanceof expected);
  if (error instanceof Error && isExpected) {
    return { kind: "failed", message: error.message, exitCode: exitCode.failed, ...codeOfError(error) };
  }
  const text = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
  return {
    kind: "internal",
    message: `internal error: ${text}`,
    exitCode: exitCode.failed,
    ...(error instanceof Error && error.stack !== undefined ? { stack: error.stack } : {}),
  };
}

/** The exit code for `count` files. If all failed for the same reason, it names that reason. */
export function exitCodeOf(failures: readonly Failure[], count: number): ExitCode {
  const [first] = failures;
  if (first === undefined) return exitCode.done;
  const isAlike = failures.length === count && failures.every((other) => other.exitCode === first.exitCode);
  return isAlike ? first.exitCode : exitCode.failed;
}

/**
 * Reports an error on stderr, in the format of the log, or with `json` as a JSON object on stdout. Returns the exit
 * code. If stdout is closed, the command ends without a message, as if it had succeeded.
 */
export function reportFailure(
  error: unknown,
  { json = false, verbose = false }: { json?: boolean; verbose?: boolean } = {},
): ExitCode {
  if (error instanceof OutputClosedError) return exitCode.done;
  const failure = describeFailure(error);
  if (logsJson() || logsToJournal()) logger("server").error(failure.message);
  else if (json) printLine(JSON.stringify({ ok: false, error: failureJson(failure) }));
  else if (failure.stack === undefined || verbose) printNote(failure.message);
  else printNote(`${failure.message}. This may be a bug in ring: with --verbose, the command shows where it happens`);
  if (verbose && failure.stack !== undefined) console.error(failure.stack);
  return failure.exitCode;
}

/** Whether the arguments contain this switch before any `--`, even if they are not valid otherwise. */
export function asksFor(args: readonly string[], name: "json" | "verbose"): boolean {
  const spellings = [`--${name}`, `-${name}`, ...(name === "verbose" ? ["-v", "-vv"] : [])];
  return spellings.includes(args.find((arg) => arg === "--" || spellings.includes(arg)) ?? "");
}

/** A failure in the output of `--json`. */
export function failureJson({ kind, message, exitCode, ...rest }: Failure): Record<string, unknown> {
  return { kind, message, exitCode, ...pickCode(rest) };
}

/** The result of a command that has run to its end, and has failed for this reason. */
export function failedOutcome(json: Record<string, unknown>, message: string) {
  const error = failureJson({ kind: "failed", message, exitCode: exitCode.failed });
  return { exitCode: exitCode.failed, json: { ...json, error } };
}

/** Explains a permission that this program does not have, and how to get it. */
function permissionText(refused: Error): string {
  const { name = "a", target } = parsePermissionError(refused);
  if (name === "all") return `Cannot use ${target}: ring may not access system paths such as /dev, /proc and /sys`;
  const unquoted = target?.replaceAll('"', "");
  if (name === "net" && unquoted !== undefined) return refusedHostText(unquoted);
  return `Deno gives no ${name} permission${target === undefined ? "" : ` for ${target}`}; ${
    flagAdvice(name, unquoted)
  }`;
}

/** Explains that this program may not connect to a host, and how to allow it. */
export function refusedHostText(host: string): string {
  // Hosts that are only missing from the list have the state "prompt".
  if (Deno.permissions.querySync({ name: "net", host }).state === "denied") {
    return `Cannot use ${host}: link-local addresses and the metadata services of clouds are always blocked`;
  }
  if (isPlainBuild) return `This build of ring may not use ${host}; ${flagAdvice("net", host)}`;
  const isPublic = Deno.args.includes("--public") || isOn(readVariable("RING_PUBLIC"));
  if (!isPublic) {
    return `Cannot use ${host}: it is not in a private network; add --public to allow public addresses`;
  }
  return `This build of ring may not use ${host}; build one that may with ` +
    `RING_NET=${host.replace(/:\d+$/, "")} npx -y deno@${Deno.version.deno} task compile`;
}

function findCause<T extends Error>(error: unknown, errorClass: new (...args: never[]) => T): T | undefined {
  for (let count = 0; count < causesMax && error instanceof Error; count++) {
    if (error instanceof errorClass) return error;
    error = error.cause;
  }
  return undefined;
}

/**
 * The exit code of an upload without these files. It is an error if a file was left out because of its content: perhaps
 * its site needs it. With `isComplete`, also if it was left out because of guests: the user may delete the original.
 */
export function exitCodeFor(excluded: readonly ExcludedFile[], { isComplete = false } = {}): ExitCode {
  const isMissed = ({ reason, audience }: ExcludedFile) =>
    reason === "key" || reason === "ringSecret" || (isComplete && (audience === "guests" || audience === "unknown"));
  return excluded.some(isMissed) ? exitCode.failed : exitCode.done;
}

/** Whether a change has failed because the servers have no space for it. */
export function lacksSpace(failure: Coded): boolean {
  // Status 507 also stands for a lost content.
  return hasCode(failure, "noSpace", "protectedSpace");
}
