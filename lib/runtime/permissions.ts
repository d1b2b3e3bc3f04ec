/** Asks for Deno's permissions without a prompt, and explains those that are missing. */

/** Whether this process has a permission. */
export function isGranted(permission: Deno.PermissionDescriptor): boolean {
  return Deno.permissions.querySync(permission).state === "granted";
}

/** Reads an environment variable of this process. A variable that is not granted counts as not set. */
export function readVariable(variable: string): string | undefined {
  return isGranted({ name: "env", variable }) ? Deno.env.get(variable) : undefined;
}
