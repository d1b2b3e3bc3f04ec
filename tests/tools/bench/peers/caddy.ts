/** Caddy's `file_server` with files of a directory, defaults otherwise. */
import type { Machine } from "../../../e2e/ring_process.ts";
import { freePort } from "../../../support/free_port.ts";
import { PeerProcess } from "./peer_process.ts";

/** The options of Caddy. */
export interface CaddyOptions {
  readonly root: string;
  /** The maximum number of threads that run Go code at the same time. By default the number of cores. */
  readonly processors?: number;
  /** Further lines for the site in the Caddyfile. */
  readonly directives?: readonly string[];
  /** The paths of a certificate and its key, for HTTPS. */
  readonly tls?: { readonly certificate: string; readonly key: string };
}

/** Serves the files in `root`, and returns the URL and the process, which the caller has to dispose of. */
export async function startCaddy(
  machine: Machine,
  { root, processors, directives = [], tls }: CaddyOptions,
): Promise<{ readonly url: string; readonly process: PeerProcess }> {
  const port = freePort(machine.ip);
  const directory = machine.path(`caddy-${port}`);
  await Deno.mkdir(directory);
  const origin = `${tls === undefined ? "http" : "https"}://${machine.ip}:${port}`;
  if (tls !== undefined) directives = [...directives, `tls ${tls.certificate} ${tls.key}`];
  await Deno.writeTextFile(`${directory}/Caddyfile`, configuration(machine.ip, { origin, root, directives }));
  const limit = processors === undefined ? {} : { GOMAXPROCS: `${processors}` };
  const process = await PeerProcess.listening("caddy", {
    cwd: directory,
    args: ["run", "--config", "Caddyfile", "--adapter", "caddyfile"],
    // Caddy saves certificates and its last configuration in the home folder, so it gets a temporary one.
    env: { HOME: directory, XDG_CONFIG_HOME: directory, XDG_DATA_HOME: directory, ...limit },
    ip: machine.ip,
    port,
  });
  return { url: `${origin}/`, process };
}

/** The configuration of Caddy. By default Caddy writes no access log. */
function configuration(
  ip: string,
  { origin, root, directives }: {
    readonly origin: string;
    readonly root: string;
    readonly directives: readonly string[];
  },
): string {
  return `
{
  admin off
  auto_https off
  default_sni ${ip}
}
${origin} {
  bind ${ip}
  root * ${root}
  ${directives.join("\n  ")}
  file_server
}
`;
}
