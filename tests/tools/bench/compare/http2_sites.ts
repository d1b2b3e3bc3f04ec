/** The same site over HTTPS, at a server with `--http2` and at Caddy. */
import type { Machine } from "../../../e2e/ring_process.ts";
import { startHttp2Site } from "../../../e2e/web/http2_site.ts";
import { startCaddy } from "../peers/caddy.ts";

/** A server of the site. */
export interface SiteServer {
  readonly url: string;
  readonly pid: number;
}

/** Starts both servers. Disposing of the result stops Caddy. */
export async function startSites(
  machine: Machine,
  files: Readonly<Record<string, Uint8Array>>,
): Promise<AsyncDisposable & { readonly ours: SiteServer; readonly theirs: SiteServer }> {
  const site = await startHttp2Site(machine, { flags: ["--site", "www/"] });
  const root = machine.path("site");
  await Deno.mkdir(root);
  for (const [name, body] of Object.entries(files)) {
    await site.put(name, new Uint8Array(body));
    await Deno.writeFile(`${root}/${name}`, body);
  }
  const tls = { certificate: machine.path("certificate"), key: machine.path("key") };
  const { url, process } = await startCaddy(machine, { root, tls });
  return {
    ours: { url: `${site.origin}/`, pid: site.server.pid },
    theirs: { url, pid: process.pid },
    [Symbol.asyncDispose]: () => process[Symbol.asyncDispose](),
  };
}
