/** Tells from the address of a link who can open it. */

const loopbackHost = /^(127\.[\d.]+|\[::1\]|(.+\.)?localhost)$/;

/** The hosts of private networks. */
const privateAddress =
  /^((10|192\.168|169\.254|172\.(1[6-9]|2\d|3[01])|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7]))\.[\d.]+|\[f.*)$/;
const privateName = /^([^.:]+|.*\.(local|lan|internal|arpa|fritz\.box))$/;

/** A warning if an address works only on this computer or at home, or crosses the internet unencrypted. */
export function describeReach({ hostname, protocol }: Pick<URL, "hostname" | "protocol">): string | undefined {
  if (loopbackHost.test(hostname)) {
    return `Other devices cannot reach ${hostname}. ` +
      "Open the web UI at an address of this computer in your network: the server needs it as --ip.";
  }
  if (privateAddress.test(hostname) || privateName.test(hostname)) {
    return `Only your home network can reach ${hostname}. If the web UI has a public address, give it to the server as --page-url.`;
  }
  if (protocol !== "http:") return undefined;
  return `This link crosses the internet unencrypted. For HTTPS, start the server with --domain ${hostname} --agree.`;
}
