/** Reads `/proc` with another program: Deno itself requires all permissions for that. */

/**
 * Returns the text of a file in `/proc`.
 *
 * @throws {Error} if the file does not exist.
 */
export async function readProc(path: string): Promise<string> {
  const { success, stdout } = await new Deno.Command("cat", { args: [`/proc/${path}`] }).output();
  if (!success) throw new Error(`Cannot read /proc/${path}`);
  return new TextDecoder().decode(stdout);
}
