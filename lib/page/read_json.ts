/** Reads JSON from the server that the page came from. */
import type { Replies } from "../protocol/http_replies.ts";
import { home, ringUrl } from "./addresses.ts";

/** The URL of a path below `/_ring/`. */
export function urlWith(path: string, query: Record<string, string> | URLSearchParams = {}): string {
  return ringUrl(home, [path, `${new URLSearchParams(query)}`].filter(Boolean).join(path.includes("?") ? "&" : "?"));
}

/**
 * Returns the answer, or `undefined` if the server does not answer or refuses. The top of the page already shows that
 * the server does not answer.
 *
 * @param options `ifLoggedOut` is the result if the server asks for a login
 */
export async function readJson<Path extends keyof Replies>(
  path: Path,
  query: Record<string, string> = {},
  { ifLoggedOut }: { ifLoggedOut?: Replies[Path] | undefined } = {},
): Promise<Replies[Path] | undefined> {
  try {
    const answer = await fetch(urlWith(path, query));
    return answer.ok ? await answer.json() : answer.status === 401 ? ifLoggedOut : undefined;
  } catch (error) {
    if (error instanceof TypeError || error instanceof SyntaxError) return undefined;
    throw error;
  }
}
