/** Warns of passwords and links that would cross the internet unencrypted. */
import { hasPublicHost } from "../../protocol/public_hosts.ts";
import type { Report } from "../../sync/report.ts";

/** Prints a warning with the remedy if one of these URLs has plain HTTP and a public host. `what` names the secret. */
export function warnIfPlain(
  report: Report,
  { what, urls }: { what: string; urls: readonly (string | undefined)[] },
): void {
  const url = urls.find((url) => url?.startsWith("http:") && hasPublicHost(url));
  if (url === undefined) return;
  const { origin, hostname } = new URL(url);
  report.warn(
    `${what} would cross the internet unencrypted to ${origin}. For HTTPS, start that server with ` +
      `--domain ${hostname} --agree`,
  );
}
