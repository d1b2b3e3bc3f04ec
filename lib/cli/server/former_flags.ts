/**
 * Asks at a terminal whether a server gets the lasting flags of its last start again
 * (`lib/server/health/lasting_flags.ts`).
 */
import { printable } from "../../protocol/records/name.ts";
import { askLine } from "../../runtime/question.ts";
import { describeFlags, findMissingFlags } from "../../server/health/lasting_flags.ts";
import { LocalError } from "../../sync/local_error.ts";
import { flagsOf } from "../flags/parse_flags.ts";
import type { Variables } from "../flags/variables.ts";
import { followAddress } from "./address_domains.ts";
import { parseServerCommand, type ServeCommand, serverFlags } from "./server_flags.ts";
import { readSettings } from "./server_folder.ts";
import { findHome } from "./server_home.ts";

/** A command, and what it was read from. */
export interface TypedCommand extends ServeCommand {
  readonly args: readonly string[];
  readonly variables: Variables;
}

/**
 * Adds the flags that a command lacks, unless the user ends them with a clear no.
 *
 * @throws {LocalError} after Ctrl-C or Ctrl-D.
 */
export function askForFormerFlags(command: TypedCommand): ServeCommand {
  const { args, variables, lastingFlags: start } = command;
  const { folder } = findHome(command) ?? {};
  if (folder === undefined) return command;
  const missing = findMissingFlags(folder, start);
  const names = [...missing, ...start.given].map(({ name }) => name);
  // `--agree` is of no use after the owner has ended `--domain`.
  const usable = flagsOf(serverFlags).filter(({ needs }) => needs?.some((name) => names.includes(name)) ?? true);
  const before = readSettings(folder);
  const after = { ip: command.options.ip ?? before.ip, advertise: command.options.advertise ?? before.advertise };
  const offered = missing.filter(({ name }) => usable.some((flag) => flag.name === name)).map((flag) =>
    flag.name === "domain" ? { ...flag, texts: followAddress(flag.texts, { before, after }) } : flag
  );
  if (offered.length === 0) return command;
  const answer = askLine(`This server had ${printable(describeFlags(offered))}. Use these flags again? [Y/n]`);
  if (answer === null) throw new LocalError("The server was not started, as there was no answer");
  if (/^no?$/i.test(answer.trim())) {
    return { ...command, lastingFlags: { ...start, ended: [...start.ended, ...missing.map(({ name }) => name)] } };
  }
  const words = offered.flatMap(({ name, texts }) =>
    texts.length === 0 ? `--${name}` : texts.map((text) => `--${name}=${text}`)
  );
  return parseServerCommand([...words, ...args.filter((word) => !/^--?(q|quiet)$/.test(word))], variables);
}
