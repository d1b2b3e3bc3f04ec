/** Reads JSON from the server that the page came from. */
import { home, ringUrl } from "./addresses.js";

/**
 * Returns the answer, or `undefined` if the server does not answer or refuses. The top of the page already shows that
 * the server does not answer.
 *
 * @param {string} path below `/_ring/`
 * @returns {Promise<any>}
 */
export async function readJson(path) {
  try {
    const answer = await fetch(ringUrl(home, path));
    return answer.ok ? await answer.json() : undefined;
  } catch (error) {
    if (error instanceof TypeError || error instanceof SyntaxError) return undefined;
    throw error;
  }
}
