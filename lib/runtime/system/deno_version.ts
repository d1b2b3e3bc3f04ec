/** Tells the user of an older Deno which version ring needs. The tasks run this file first, so it imports nothing. */

const needed = "2.9.6";

/** A sentence if this version is too old. */
export function refusalOf(version: string): string | undefined {
  if (version.localeCompare(needed, "en", { numeric: true }) >= 0) return undefined;
  return `ring needs Deno ${needed} or later, and this is ${version}. Run npx -y deno@${needed} instead of deno`;
}

/** Ends the process if its Deno is too old. */
export function exitIfTooOld(): void {
  const refusal = refusalOf(Deno.version.deno);
  if (refusal === undefined) return;
  console.error(refusal);
  Deno.exit(1);
}

if (import.meta.main) exitIfTooOld();
