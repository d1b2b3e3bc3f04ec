/** The flags of servers with `--domain` that share one address, in this release and the last one. */
import type { Pebble } from "../../certificates/acme/pebble.ts";

export const secret = ["--secret-file", "secret"];

/** The ports of one server. */
export type Ports = Readonly<Record<"port" | "https" | "plain" | "page", number>>;

/** The authority of a server, and its values of `--domain`. */
export interface SiteFlags {
  readonly pebble: Pebble;
  readonly names: readonly string[];
}

export function flagsFor(
  { port, https, plain, page }: Ports,
  { ip, pebble, names }: SiteFlags & { ip: string },
): string[] {
  return [
    ...["--port", `${port}`, "--site", "www/", ...secret, ...port === 4043 ? [] : ["--prev-port", "4043"]],
    ...["--http-ip", ip, "--http-port", `${https}`, "--plain-port", `${plain}`, "--ring-http-port", `${page}`],
    ...["--agree", "--acme", pebble.url, "--acme-ca", pebble.authorityPath],
    ...names.flatMap((name) => ["--domain", name]),
  ];
}
