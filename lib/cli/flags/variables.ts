/**
 * Flags as environment variables, for containers, services and CI: `RING_HTTP_PORT=80` is `--http-port 80`. These are
 * all flags of a server, and those with which a client finds its ring.
 *
 * - A switch is `true` or `false`; `RING_VERBOSE=2` is `-vv`. Several values are separated by spaces.
 * - `false` also ends a flag with a value that a server remembers.
 * - An empty variable counts as not set.
 * - The command line wins: a variable is ignored if its flag is given there, or a flag that excludes or ends it.
 * - Kubernetes sets `RING_PORT=tcp://10.0.0.1:4043` if there is a service with the name `ring`. Such a value is
 *   ignored.
 */
import { UsageError } from "../errors.ts";
import type { Flag } from "./parse_flags.ts";

/** Reads an environment variable, as `Deno.env.get` does. */
export type Variables = (name: string) => string | undefined;

/** An address that Kubernetes or Docker has set for another container. */
const linkedAddress = /^(tcp|udp|sctp):\/\//;

/** Lets environment variables set these flags, too, but not `--help`. */
export function withVariables<Row extends Flag>(flags: readonly Row[]): readonly Row[] {
  return flags.map((flag) => ({ ...flag, isVariable: flag.name !== "help" }));
}

/** The variable that sets a flag: `RING_HTTP_PORT` for `http-port`. */
export function variableOf(name: string): string {
  return `RING_${name.toUpperCase().replaceAll("-", "_")}`;
}

/**
 * The values of the flags that variables set, as the command line would give them, and the switches that they turn off.
 *
 * @param given The flags on the command line.
 * @param ended The flags that it ends with `--no-NAME`.
 * @throws {UsageError} if a switch is neither `true` nor `false`.
 */
export function readVariables(
  flags: readonly Flag[],
  { given, ended, variables, command }: {
    readonly given: ReadonlyMap<string, unknown>;
    readonly ended: ReadonlySet<string>;
    readonly variables: Variables;
    readonly command: string;
  },
): { readonly values: ReadonlyMap<string, readonly string[]>; readonly off: ReadonlySet<string> } {
  const excluded = new Set(flags.flatMap(({ name, excludes = [] }) => {
    if (given.has(name)) return excludes;
    return excludes.some((other) => given.has(other)) ? [name] : [];
  })).union(ended);
  const [values, off] = [new Map<string, readonly string[]>(), new Set<string>()];
  for (const flag of flags.filter(({ isVariable }) => isVariable)) {
    const { name, needs = [] } = flag;
    const text = variables(variableOf(name))?.trim() ?? "";
    // Without the flag that it belongs to, a variable has no meaning: `RING_EMAIL` without `RING_DOMAIN`.
    const isIgnored = given.has(name) || excluded.has(name) ||
      (needs.length > 0 && needs.every((other) => excluded.has(other)));
    if (text === "" || isIgnored || linkedAddress.test(text)) continue;
    if (flag.isLasting && text === "false") off.add(name);
    else if (flag.value !== undefined) values.set(name, flag.many ? text.split(/\s+/) : [text]);
    else if (flag.repeated && text === "2") values.set(name, ["true"]);
    else if (readSwitch(text, { name, command })) values.set(name, []);
    else off.add(name);
  }
  return { values, off };
}

/** Whether a variable turns a switch on. `lib/cli/start/reach.ts` reads RING_PUBLIC in the same way. */
export function isOn(text: string | undefined): boolean {
  return text === "true" || text === "1";
}

/**
 * Reads the variable of a switch.
 *
 * @throws {UsageError} if it is neither `true` nor `false`.
 */
export function readSwitch(
  text: string,
  { name, command }: { readonly name: string; readonly command: string },
): boolean {
  if (isOn(text)) return true;
  if (text === "false" || text === "0") return false;
  throw new UsageError(`${variableOf(name)} must be true or false, not ${JSON.stringify(text)}`, command);
}
