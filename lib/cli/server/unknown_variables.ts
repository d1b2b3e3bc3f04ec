/** Finds misspelt variables: a server with `RING_PRIVAT=true` would start a public ring without a word. */
import { printable } from "../../protocol/records/name.ts";
import { ignoring } from "../../runtime/errors.ts";
import { connectionFlags } from "../connection/common_flags.ts";
import { nearestFlag } from "../flags/parse_flags.ts";
import { variableOf } from "../flags/variables.ts";
import { serverFlags } from "./server_flags.ts";

/** The variables that stand for no flag, by the names that their flags would have. */
const others = [{ name: "secret" }, { name: "net" }, { name: "program" }, { name: "bin" }, { name: "container" }];

/** The variables that Kubernetes and Docker set if there is a service whose name begins with `ring`. */
const linked = /_SERVICE_(HOST|PORT)|_PORT_\d+_(TCP|UDP|SCTP)/;

/** Returns a warning for each variable `RING_…` that no command reads. It never has the value, which may be secret. */
export function warningsAbout(environment: Readonly<Record<string, string>>): readonly string[] {
  const flags = [...serverFlags.groups.flatMap(({ flags }) => flags), ...connectionFlags];
  const known = [...others, ...flags.filter(({ isVariable }) => isVariable)];
  const names = new Set(known.map(({ name }) => variableOf(name)));
  return Object.entries(environment).filter(([name, value]) =>
    name.startsWith("RING_") && !names.has(name) && value !== ""
  ).filter(([name, value]) => !linked.test(name) && !value.startsWith("tcp://")).map(([name]) => {
    const meant = nearestFlag(name.slice("RING_".length).replaceAll("_", "-"), known);
    const advice = meant === undefined
      ? "`ring server --help` lists the flags that variables can set"
      : `did you mean ${variableOf(meant)}?`;
    return `The variable ${printable(name)} is unknown, and has no effect; ${advice}`;
  });
}

/** The variables of this process; none if it may not list them, as with `deno run --allow-env=RING_*` alone. */
export function listVariables(): Readonly<Record<string, string>> {
  if (Deno.permissions.querySync({ name: "env" }).state === "prompt") return {};
  return ignoring([Deno.errors.NotCapable], () => Deno.env.toObject()) ?? {};
}
