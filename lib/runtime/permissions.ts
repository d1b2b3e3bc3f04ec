/** Asks for Deno's permissions without a prompt, and explains those that are missing. */
import { bundleUrl } from "./bundle_url.ts";

/** Whether this process has a permission. */
export function isGranted(permission: Deno.PermissionDescriptor): boolean {
  return Deno.permissions.querySync(permission).state === "granted";
}

/** Reads an environment variable of this process. A variable that is not granted counts as not set. */
export function readVariable(variable: string): string | undefined {
  return isGranted({ name: "env", variable }) ? Deno.env.get(variable) : undefined;
}

/**
 * Whether this is the file of `deno compile main.ts`. It has the permissions that its user has chosen, and lacks the
 * files that `deno task compile` makes. That full build consists of bundles.
 */
export const isPlainBuild: boolean = Deno.build.standalone && bundleUrl === undefined;

/** Says that a plain build lacks a part, such as "the web UI", and how to get it. */
export function fullBuildText(part: string): string {
  return `This build of ring lacks ${part}; build it with \`deno task compile\``;
}

/**
 * Call this before an access that may not be granted. At a terminal, a plain build would prompt, which blocks a server.
 * Neither the program nor deno.json can turn prompts off.
 *
 * @throws {Deno.errors.NotCapable} as Deno does with `--no-prompt`.
 */
export function refuseWithoutPrompt(permission: Deno.PermissionDescriptor): void {
  if (!isPlainBuild || isGranted(permission)) return;
  const { name, ...others } = permission;
  const [target] = Object.values(others).filter((value) => typeof value === "string");
  const access = target === undefined ? "access" : `access to "${target}"`;
  throw new Deno.errors.NotCapable(`Requires ${name} ${access}; ${flagAdvice(name, target)}`);
}

/** {@linkcode refuseWithoutPrompt} for connecting or listening. */
export function refuseHostWithoutPrompt(host: string, port: number): void {
  refuseWithoutPrompt({ name: "net", host: `${/^[^[]*:/.test(host) ? `[${host}]` : host}:${port}` });
}

/** Names the flag that gives this form of the program a permission. `target` is a host, a path or a kind of `sys`. */
export function flagAdvice(name: string, target?: string): string {
  if (!isPlainBuild) {
    return bundleUrl === undefined
      ? `add --allow-${name}, or -A`
      : `add --allow-${name} to the permissions that \`deno task compile\` gives`;
  }
  // Without the port, as a ring uses several.
  const value = name === "net" ? target?.replace(/:\d+$/, "") : target;
  return `add --allow-${name}${value === undefined ? "" : `=${value}`} to \`deno compile\``;
}

/** Says how to let a server connect to a host. */
export function hostAdvice(host: string): string {
  return isPlainBuild ? flagAdvice("net", host) : `start it with --public, or with RING_NET=${host}`;
}

/** Says how to give the program the user's folder for settings. */
export function homeAdvice(): string {
  const isReadable = isGranted({ name: "env", variable: "HOME" });
  return isReadable
    ? "set the environment variable HOME or XDG_CONFIG_HOME"
    : flagAdvice("env", "HOME,XDG_CONFIG_HOME");
}
