/**
 * The lasting flags of a server: those that it uses again at its next start (`lib/cli/server/remembered_flags.ts`).
 *
 * It saves them in `flags.json` of its data directory once it is in its ring, so a start that fails changes nothing.
 * Only its user can read that file, which may have the URL of the webhook. A damaged one stays beside the new one.
 */
import { existsSync } from "node:fs";
import { listOf, objectOf, readCount, readDate, readLabel, readTrue, textUpTo } from "../../protocol/field.ts";
import { flagsMax } from "../../protocol/health.ts";
import { quotePath } from "../../protocol/records/name.ts";
import { ProtocolError } from "../../protocol/wire/protocol_error.ts";
import { ignoring } from "../../runtime/errors.ts";
import { logger } from "../../runtime/log.ts";
import { decodeText } from "../../runtime/text.ts";
import { replaceFile } from "../../storage/system/data_directory.ts";
import { keepMsDefault } from "../../storage/versions/version_rules.ts";
import type { Job } from "../jobs.ts";
import { type LastingFlag, ServerError, type ServerOptions } from "../options.ts";

/** The most values of a flag, and the longest one in bytes: Linux passes no longer argument. */
const textsMax = 128;
const textBytesMax = 128 * 1024;

const readFlag = objectOf({ name: readLabel, texts: listOf(textUpTo(textBytesMax), textsMax) }, {
  missingSince: readDate,
  isAssumed: readTrue,
});
const readFile = objectOf({ flags: listOf(readFlag, flagsMax) }, {
  keepVersionsMs: readCount,
  keepAtLeastMs: readCount,
});

const log = logger("server");

/** The file with the lasting flags of the server in a folder. `lib/cli/start/reach.ts` reads it, too. */
export function flagsPathIn(folder: string): string {
  return `${folder}/flags.json`;
}

/**
 * The flags with which the server in a folder has last run. A retention that is longer than the default always counts,
 * as its end deletes versions. Other flags do not count with `onlyRetention`, or if 1.4.0 has recorded them as missing.
 *
 * @throws {ServerError} if the file is damaged.
 */
export function readLastingFlags(folder: string, { onlyRetention = false } = {}): readonly LastingFlag[] {
  const path = flagsPathIn(folder);
  // The store reports a folder that cannot be used.
  if (!existsSync(path)) return [];
  try {
    const { flags, keepVersionsMs = 0, keepAtLeastMs = 0 } = readFile(
      JSON.parse(decodeText(Deno.readFileSync(path))),
      path,
    );
    return flags.filter(({ name, missingSince }) =>
      (missingSince === undefined && !onlyRetention) || (name === "keep-versions" && keepVersionsMs > keepMsDefault) ||
      (name === "keep-at-least" && keepAtLeastMs > 0)
    ).map(({ missingSince: _, ...flag }) => flag);
  } catch (cause) {
    if (![SyntaxError, ProtocolError, Deno.errors.PermissionDenied].some((kind) => cause instanceof kind)) throw cause;
    throw damagedFlagsError(folder, cause);
  }
}

/** The error of a start that depends on the flags of the last one. */
export function damagedFlagsError(folder: string, cause?: unknown): ServerError {
  return new ServerError(
    "store",
    `Cannot read ${quotePath(flagsPathIn(folder))}, which has the flags that this server remembers, such as ` +
      `--append-only. ${cause instanceof Deno.errors.PermissionDenied ? "Let this user read it. Or start" : "Start"} ` +
      "the server with --ip and all its other flags",
    { cause },
  );
}

/** For example `--domain a.org --agree --notify`. Leaves out the URL of the webhook, which may be secret. */
export function describeFlags(flags: readonly LastingFlag[]): string {
  return flags.flatMap(({ name, texts }) => [`--${name}`, ...name === "notify" ? [] : texts]).join(" ");
}

/** Saves the lasting flags of one start. Without a `folder` or `lastingFlags`, it writes nothing. */
export class LastingFlags implements Job {
  readonly purpose = "save flags.json";
  readonly retryMs = 30_000;
  /** The names of the flags that a start has given, and of those that are only assumed. */
  readonly names: readonly string[];
  readonly assumedNames: readonly string[];
  /** The path for the copy of a damaged file. */
  readonly #keptPath: string | undefined;
  /** The file and its new text, until that is saved. */
  #unsaved: { readonly path: string; readonly text: string } | undefined;
  #isInRing = false;

  constructor(
    folder: string | undefined,
    options: Pick<ServerOptions, "lastingFlags" | "hasDamagedFlags" | "keepVersionsMs" | "keepAtLeastMs">,
  ) {
    const { lastingFlags: flags } = options;
    this.names = flags?.flatMap(({ name, isAssumed }) => isAssumed ? [] : name) ?? [];
    this.assumedNames = flags?.flatMap(({ name, isAssumed }) => isAssumed ? name : []) ?? [];
    if (folder === undefined || flags === undefined) return;
    if (options.hasDamagedFlags) this.#keptPath = `${flagsPathIn(folder)}.damaged-${Date.now()}`;
    const [keepVersionsMs, keepAtLeastMs] = [options.keepVersionsMs, options.keepAtLeastMs].map((ms) =>
      ms && Math.ceil(ms)
    );
    this.#unsaved = {
      path: flagsPathIn(folder),
      text: `${JSON.stringify({ flags, keepVersionsMs, keepAtLeastMs })}\n`,
    };
    if (flags.length === 0 && !existsSync(this.#unsaved.path)) this.#unsaved = undefined;
  }

  /** Notes that the server is in its ring, and saves the flags. After a failure, as on a full disk, the job retries. */
  noteRing(): void {
    if (this.#isInRing) return;
    this.#isInRing = true;
    try {
      this.run();
    } catch (error) {
      log.debug(() => `Cannot ${this.purpose}: ${String(error)}`);
    }
  }

  isDue(): boolean {
    return this.#isInRing && this.#unsaved !== undefined;
  }

  /** @throws An error of the system if the file cannot be written. */
  run(): void {
    if (this.#unsaved === undefined) return;
    const { path, text } = this.#unsaved;
    if (ignoring([Error], () => Deno.readTextFileSync(path)) !== text) {
      if (this.#keptPath !== undefined && existsSync(path)) keepDamaged(path, this.#keptPath);
      replaceFile(path, text);
    }
    this.#unsaved = undefined;
  }
}

/** Copies the file: after a rename and a crash, the next start would find no damage, and assume no flag. */
function keepDamaged(path: string, keptPath: string): void {
  try {
    Deno.copyFileSync(path, keptPath);
  } catch (error) {
    if (!(error instanceof Deno.errors.PermissionDenied)) throw error;
    Deno.renameSync(path, keptPath);
  }
  log.info(`The damaged flags.json is kept as ${quotePath(keptPath)}`);
}
