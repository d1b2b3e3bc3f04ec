/**
 * The environment variables that make Deno's `fetch` use a proxy. They count in the file of `deno compile`, as in any
 * Deno program. The start script of the other forms removes them.
 */

/** The variables that name a proxy for the URLs with this protocol, such as `https:`. */
export function proxyVariablesFor(protocol: string): readonly string[] {
  return [`${protocol.slice(0, -1)}_proxy`, "all_proxy"].flatMap((name) => [name.toUpperCase(), name]);
}

/** All variables that name a proxy. */
export const proxyVariables: readonly string[] = [...new Set(["http:", "https:"].flatMap(proxyVariablesFor))];
