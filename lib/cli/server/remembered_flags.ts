/**
 * Adds the lasting flags of a server's last start to a command that lacks them (`lib/server/start/lasting_flags.ts`).
 *
 * A new value or `--no-NAME` ends one. So does the end of a flag that it needs, and a flag that excludes it, as
 * `--tls-cert` excludes `--domain`. `--no-http` only suspends flags, as the next start may serve HTTP again.
 *
 * No host name is dropped by mistake: a new `--domain` adds to the former names, and even a service remembers them.
 *
 * If the saved flags are damaged, the server **assumes** those whose end could lose data. They last and end like others.
 */
import { printable } from "../../protocol/records/name.ts";
import { type LastingFlag, ServerError } from "../../server/options.ts";
import { damagedFlagsError, describeFlags, readLastingFlags } from "../../server/start/lasting_flags.ts";
import { LocalError } from "../../sync/local_error.ts";
import { UsageError } from "../errors.ts";
import { type Flag, flagsOf, type GivenFlags, oppositeOf, parseFlags } from "../flags/parse_flags.ts";
import type { Variables } from "../flags/variables.ts";
import { followAddress, joinDomains } from "./address_domains.ts";
import { keepVersionsDaysMax, lastingRows, readServerFlags, type ServeCommand, serverFlags } from "./server_flags.ts";
import { domainNameIn } from "../flags/site_values.ts";
import { readSettings } from "../connection/server_folder.ts";
import { findHome } from "./server_home.ts";
import { isIP } from "node:net";

const assumedRetention: readonly LastingFlag[] = ["keep-versions", "keep-at-least"]
  .map((name) => ({ name, texts: [`${keepVersionsDaysMax}d`], isAssumed: true }));
const assumedAppendOnly: LastingFlag = { name: "append-only", texts: [], isAssumed: true };

/** A command, and the flags that it has from the last start. */
export interface RememberingCommand extends ServeCommand {
  readonly remembered: readonly LastingFlag[];
}

/**
 * Reads the flags of `ring server`. `isComplete` if they are the settings of a service or a container: these remember
 * only a long retention, and their host names.
 *
 * @throws {UsageError} if the flags are not valid.
 * @throws {ServerError} if the flags of the last start cannot be read, and the command has none of its own.
 */
export function readWithRemembered(
  given: GivenFlags,
  { variables, isComplete }: { readonly variables: Variables; readonly isComplete: boolean },
): RememberingCommand {
  const bare = readServerFlags(given.without(lastingRows.map(({ name }) => name)), variables);
  const { folder } = findHome(bare) ?? {};
  const { recorded = [], ...damage } = folder === undefined ? {} : readRecorded(folder, { given, isComplete });
  const kept = folder === undefined ? [] : findKept(given, { folder, command: bare, recorded });
  const remembered = kept.filter(({ name }) => !isExcludedBy("no-http", { name, given }));
  try {
    const others = folder === undefined ? [] : findKept(given.without(["domain"]), { folder, command: bare, recorded });
    const former = others.find(({ name }) => name === "domain")?.texts ?? [];
    const command = readServerFlags(withFormerDomains(given, former).withRemembered(remembered), variables);
    const own = command.lastingFlags.filter(({ name }) => given.has(name));
    const options = { ...command.options, ...damage, ...isComplete && { hasAllFlags: true } as const };
    return { ...command, options, lastingFlags: [...own, ...kept], remembered };
  } catch (error) {
    throw explainRemembered(error, remembered);
  }
}

/** Adds the former values of `--domain` to a new one. */
function withFormerDomains(given: GivenFlags, former: readonly string[]): GivenFlags {
  const texts = given.value("domain")?.texts;
  return texts === undefined ? given : given.withValue("domain", joinDomains(former, texts));
}

/** The recorded flags that a command neither replaces nor ends. */
function findKept(
  given: GivenFlags,
  { folder, command, recorded }: { folder: string; command: ServeCommand; recorded: readonly LastingFlag[] },
): readonly LastingFlag[] {
  const ending = flagsOf(serverFlags).filter(({ name }) => name !== "no-http");
  const left = recorded.filter(({ name }) =>
    !given.has(name) && !given.ends(name) && !ending.some((other) => isExcludedBy(other.name, { name, given }))
  );
  const before = readSettings(folder);
  const after = { ip: command.options.ip ?? before.ip, advertise: command.options.advertise ?? before.advertise };
  const hasSavedCertificate = before.tls !== undefined && command.options.ip === undefined;
  const has = (name: string) =>
    given.has(name) || left.some((flag) => flag.name === name) || (name === "tls-cert" && hasSavedCertificate);
  const isUsable = (row: Flag | undefined) => row?.isLasting && (row.needs?.some(has) ?? true);
  return left.filter(({ name }) => isUsable(rowOf(name))).map((flag) => {
    if (flag.name === "domain") return { ...flag, texts: followAddress(flag.texts, { before, after }) };
    // It cannot have been longer than that flag.
    const longest = flag.isAssumed && flag.name === "keep-at-least" ? given.value("keep-versions") : undefined;
    return longest === undefined ? flag : { ...flag, texts: longest.texts };
  });
}

/** The flags of the last start; if they are damaged, those that the server assumes. */
function readRecorded(
  folder: string,
  { given, isComplete }: { readonly given: GivenFlags; readonly isComplete: boolean },
): { readonly recorded: readonly LastingFlag[]; readonly hasDamagedFlags?: true } {
  try {
    if (!isComplete) return { recorded: readValid(folder, { onlyRetention: false }) };
    return { recorded: [...readValid(folder, { onlyRetention: true }), ...readHostNames(folder, given)] };
  } catch (error) {
    const hasFlags = given.has("ip") || lastingRows.some(({ name }) => given.has(name) || given.ends(name));
    if (!(error instanceof ServerError) || !(isComplete || hasFlags)) throw error;
    return { recorded: [...isComplete ? [] : [assumedAppendOnly], ...assumedRetention], hasDamagedFlags: true };
  }
}

/**
 * The host names of a service's last start, with their authority if the settings no longer have `--domain`. So the
 * owner can tidy that away, and no port moves. An IP address ends with its line.
 */
function readHostNames(folder: string, given: GivenFlags): readonly LastingFlag[] {
  const flags = readLastingFlags(folder);
  const texts = flags.find(({ name }) => name === "domain")?.texts.filter((text) => !isIP(domainNameIn(text))) ?? [];
  const ofAuthority = given.has("domain") ? [] : flags.filter(({ name }) => rowOf(name)?.needs?.includes("domain"));
  return texts.length === 0 ? [] : [{ name: "domain", texts }, ...ofAuthority];
}

/** As {@linkcode readLastingFlags}, but an unknown name or an invalid value is damage, too. */
function readValid(folder: string, options: { readonly onlyRetention: boolean }): readonly LastingFlag[] {
  const flags = readLastingFlags(folder, options);
  if (flags.some(({ name }) => rowOf(name) === undefined)) throw damagedFlagsError(folder);
  try {
    parseFlags([], serverFlags, () => undefined).withRemembered(flags).options(lastingRows);
    return flags;
  } catch (cause) {
    throw cause instanceof UsageError ? damagedFlagsError(folder, cause) : cause;
  }
}

/** Whether the flag `other` is given, and cannot go with the flag `name`. */
function isExcludedBy(other: string, { name, given }: { name: string; given: GivenFlags }): boolean {
  return given.has(other) && Boolean(rowOf(name)?.excludes?.includes(other) || rowOf(other)?.excludes?.includes(name));
}

function rowOf(name: string): Flag | undefined {
  return flagsOf(serverFlags).find((flag) => flag.name === name);
}

/** The sentence that a server prints about the flags that it remembers. */
export function describeRemembered(flags: readonly LastingFlag[]): string {
  const remedy = flags.length === 1 ? "To drop it, add" : "To drop one, add a flag such as";
  return `This server remembers ${printable(describeFlags(flags))} from its last start. ${remedy} --${
    oppositeOf(flags[0]?.name ?? "")
  }`;
}

/** Adds to the error of a start which flag or file in it is a remembered one, and how to drop that. */
export function explainRemembered(error: unknown, remembered: readonly LastingFlag[]): unknown {
  if (!(error instanceof UsageError || error instanceof ServerError || error instanceof LocalError)) return error;
  const { message } = error;
  const mentioned = Array.from(message.matchAll(/--([a-z\d-]+)/g), ([, name]) => name);
  const named = remembered.filter(({ name, texts }) =>
    mentioned.includes(name) || (rowOf(name)?.value === "FILE" && texts.some((path) => message.includes(path)))
  );
  // A domain changes the defaults of the HTTP ports.
  const isAboutPort = mentioned.some((name) => name?.endsWith("http-port") || name === "plain-port");
  const causes = named.length === 0 && isAboutPort ? remembered.filter(({ name }) => name === "domain") : named;
  if (causes.length > 0) error.message += `. ${describeRemembered(causes)}`;
  return error;
}
