/**
 * Ignores tests whose permissions were not granted, so that `deno test` without flags passes. It runs the tests that
 * need no permission, and `without_permissions_test.ts` says how to run the others.
 */

const reported = new Set<string>();

/**
 * Returns the options for a test that needs these permissions. If one is missing, the test is ignored. A run with
 * some permissions is told which ones it lacks. Never prompts. `net` is the permission to use loopback.
 *
 * @example
 * ```ts ignore
 * Deno.test({ name: "a file is kept", ...needs("read", "write"), fn: keepFile });
 * ```
 */
export function needs(...names: Deno.PermissionName[]): { ignore: boolean } {
  const missing = names.filter((name) => !isGranted(name));
  if (missing.length === 0) return { ignore: false };
  if (hasNoPermission()) return { ignore: true };
  const flags = missing.map((name) => `--allow-${name}`).join(" ");
  return skip("Some tests", `they need ${flags}`);
}

/** Returns the options for tests that this machine cannot run, and prints the reason once. */
export function skip(tests: string, reason: string): { ignore: boolean } {
  const line = `${tests} are ignored: ${reason}.`;
  if (!reported.has(line)) console.info(line);
  reported.add(line);
  return { ignore: true };
}

/** Whether the tests run without any flag for permissions. */
export function hasNoPermission(): boolean {
  return !(["read", "write", "net", "env", "run", "sys"] as const).some(isGranted);
}

/** Whether this process has a permission; for `net`, to use loopback. */
export function isGranted(name: Deno.PermissionName): boolean {
  const descriptor: Deno.PermissionDescriptor = name === "net" ? { name, host: "127.0.0.1" } : { name };
  return Deno.permissions.querySync(descriptor).state === "granted";
}

/** Declares a test that needs the permission to listen and connect. */
export function testWithNet(name: string, fn: (context: Deno.TestContext) => void | Promise<void>): void {
  Deno.test({ name, ...needs("net"), fn });
}
