/** Handles passwords and links that would cross the internet unencrypted. */
import { hasPublicHost } from "../../runtime/public_hosts.ts";
import { LocalError } from "../../sync/local_error.ts";
import type { Report } from "../../sync/report.ts";

/** The names that home routers and Tailscale give to the machines in their private networks. */
const homeName = /\.(lan|home|localdomain|fritz\.box|ts\.net)$/;

/** Prints a warning with the remedy if one of these URLs has plain HTTP and a public host. `what` names the secret. */
export function warnIfPlain(
  report: Report,
  { what, urls }: { what: string; urls: readonly (string | undefined)[] },
): void {
  const url = urls.find((url) => url !== undefined && isPlainAndPublic(url));
  if (url !== undefined) report.warn(`${what} would cross the internet unencrypted to ${describeRemedy(url)}`);
}

/** Throws a {@linkcode LocalError} if a login at this URL has plain HTTP and a public host. */
export function assertEncrypted(url: string): void {
  if (!isPlainAndPublic(url)) return;
  throw new LocalError(
    `Cannot log in, as the login would cross the internet unencrypted to ${describeRemedy(url)} ` +
      "(--domain takes a name or an IP address). To log in over plain HTTP anyway, add --insecure",
  );
}

function isPlainAndPublic(url: string): boolean {
  return url.startsWith("http:") && hasPublicHost(url) && !homeName.test(hostOf(url));
}

function describeRemedy(url: string): string {
  return `${new URL(url).origin}. For HTTPS, start that server with --domain ${hostOf(url)} --agree`;
}

function hostOf(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, "");
}
