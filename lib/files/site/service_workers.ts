/**
 * Service workers and previews. A worker answers for its whole origin, often without asking the server. So it shows the
 * live site at the address of a preview, and a worker that a preview had installed would show the preview for good.
 *
 * The preview of a site with a worker therefore gets an origin of its own: the host name with a dot at its end, such as
 * `https://example.org./`. Browsers keep its workers and cookies apart, and it needs no other port, certificate or
 * entry in the DNS. Other sites keep their host name, as their links may have it.
 */
import { isIP } from "node:net";
import type { StatusAnswer } from "../../protocol/requests.ts";
import { isLoopback } from "../../ring/address.ts";

/** The names that the usual tools give to a worker. */
export const workerNames: readonly string[] = [...[
  "sw.js",
  "service-worker.js",
  "serviceworker.js",
  "serviceWorker.js",
  "service_worker.js",
], ...["ngsw-worker.js", "flutter_service_worker.js"]];

/** Whether a file has one of {@linkcode workerNames}, in any folder. */
export function isWorkerName(name: string): boolean {
  return workerNames.includes(name.slice(name.lastIndexOf("/") + 1));
}

/** Whether a page or a script installs a worker. */
export function installsWorker(text: string): boolean {
  return /serviceWorker\s*\??\.\s*register\s*\(/.test(text);
}

/** Whether browsers run workers at an address: only with HTTPS, or on their own machine. */
export function runsWorkers({ protocol, hostname }: URL): boolean {
  return protocol === "https:" || isLoopback(hostname.replace(/^\[|\]$/g, ""));
}

/**
 * Whether the previews of a site can have an origin of their own. An IP address has no second spelling, and a proxy,
 * which has the certificate in place of the server, may refuse it.
 */
export function hasPreviewOrigin(
  { protocol, hostname }: URL,
  { certifiedUntil }: Pick<StatusAnswer, "certifiedUntil">,
): boolean {
  const isName = isIP(hostname.replace(/^\[|\]$/g, "")) === 0;
  return protocol === "https:" && isName && certifiedUntil !== undefined;
}

/** Whether the field `Host` of a request names the origin of previews. */
export function isPreviewHost(host = ""): boolean {
  return /\.(?::\d+)?$/.test(host);
}
