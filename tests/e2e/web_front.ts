/** The web front of a real server, and the programs that send requests to it. */
import { needs } from "../support/permission.ts";
import type { ServerProcess } from "./ring_process.ts";

const reported = new Set<string>();

/**
 * Returns the URL of a file on a server.
 *
 * @throws {Error} if the server has not printed its HTTP address.
 */
export function webUrl(server: ServerProcess, name: string): string {
  const line = server.lines.find((line) => line.startsWith("web "));
  if (line === undefined) throw new Error(`A server has no web front.\n${server.transcript}`);
  return line.slice("web ".length) + name;
}

/** The origin of a server's web front. */
export function webOrigin(server: ServerProcess): string {
  return new URL(webUrl(server, "")).origin;
}

/**
 * The origin of a server's page.
 *
 * @throws {Error} if the server has not printed it.
 */
export function pageOrigin(server: ServerProcess): string {
  const line = server.lines.find((line) => line.startsWith("page "));
  if (line === undefined) {
    throw new Error(`A server has no port for its page.\n${server.transcript}`);
  }
  return new URL(line.slice("page ".length)).origin;
}

/**
 * Puts a file over HTTP, and returns its ETag.
 *
 * @throws {Error} if the server does not store the file.
 */
export async function putOverWeb(server: ServerProcess, name: string, body: Uint8Array<ArrayBuffer>): Promise<string> {
  const response = await fetch(webUrl(server, name), { method: "PUT", body });
  const text = await response.text();
  const etag = response.headers.get("etag");
  if (response.ok && etag !== null) return etag;
  throw new Error(`Cannot put "${name}": ${response.status} ${text}`);
}

/**
 * Returns the options for a test that needs these programs. If one is not installed, the test is ignored, and the
 * reason is printed once.
 */
export function needsProgram(...names: readonly string[]): { ignore: boolean } {
  const { ignore } = needs("run");
  const name = ignore ? undefined : names.find((name) => !isInstalled(name));
  if (name === undefined) return { ignore };
  if (!reported.has(name)) {
    console.info(`Tests with ${name} are ignored: it is not installed (apt install ${name}).`);
  }
  reported.add(name);
  return { ignore: true };
}

/** Whether a program can be started. Its exit code is ignored, because not every program supports `--version`. */
export function isInstalled(name: string): boolean {
  try {
    const { success } = new Deno.Command(name, { args: ["--version"], stdout: "null", stderr: "null" }).outputSync();
    // macOS has a python3 that only offers to install Python.
    return success || name !== "python3";
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}
