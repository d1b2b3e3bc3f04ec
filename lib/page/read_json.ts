/** Reads JSON from the server that the page came from. */
import { home, ringUrl } from "./addresses.ts";

/** A parsed answer of a server. The page does not check it: the same program has sent both. */
// deno-lint-ignore no-explicit-any
export type ServerJson = any;

/**
 * Returns the answer, or `undefined` if the server does not answer or refuses. The top of the page already shows that
 * the server does not answer.
 *
 * @param path below `/_ring/`
 * @param ifLoggedOut the result if the server asks for a login
 */
export async function readJson(path: string, ifLoggedOut?: ServerJson): Promise<ServerJson> {
  try {
    const answer = await fetch(ringUrl(home, path));
    return answer.ok ? await answer.json() : answer.status === 401 ? ifLoggedOut : undefined;
  } catch (error) {
    if (error instanceof TypeError || error instanceof SyntaxError) return undefined;
    throw error;
  }
}
