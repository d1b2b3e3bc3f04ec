/** Fills in the shell scripts that start the program with Deno and its permissions. */
import { damagedText } from "../cli/start/start.ts";
import { commonFlags, envNames, isolationFlags } from "./permissions.ts";

/**
 * Environment variables that the runtime reads for the terminal, the language, the time zone and temporary files. The
 * start scripts need the `PATH`.
 */
const runtimeEnvNames: readonly string[] = ["TERM", "LANG", "LC_ALL", "TZ", "TMPDIR", "PATH"];

/** The values of `run.sh`: the flags of `deno run`, a pattern for the variables that the program gets, and an error. */
const runValues: Readonly<Record<string, string>> = {
  FLAGS: [...commonFlags, ...isolationFlags, "--quiet"].map(quote).join(" "),
  ENVIRONMENT: [...envNames, ...runtimeEnvNames].join(" | "),
  DAMAGED: damagedText("${start%/*}/"),
};

/** Reads a script in this folder, and replaces each `@NAME@` by its value. */
export async function fillScript(script: string, values: Readonly<Record<string, string>> = {}): Promise<string> {
  const template = await readScript(script);
  const whole = template.replace("@RUN@\n", await readScript("run.sh"));
  return whole.replaceAll(/@([A-Z_]+)@/g, (_, name: string) => {
    const value = values[name] ?? runValues[name];
    if (value === undefined) throw new Error(`${script} contains @${name}@, which has no value.`);
    return value;
  });
}

function readScript(name: string): Promise<string> {
  return Deno.readTextFile(new URL(name, import.meta.url));
}

/** Quotes a word for the shell. */
function quote(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`;
}
