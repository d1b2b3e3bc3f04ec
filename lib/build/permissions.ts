/**
 * The permissions of `./ring`, for all forms in which it is built.
 *
 * - Network: this machine and private networks. `RING_NET` adds hosts when `./ring` is built, and `--public` allows all
 *   addresses when it is started.
 * - Files: all, as users keep their files anywhere. A server gives up all but its data when it starts
 *   (`lib/cli/server/sandbox.ts`). For that, the permission must be for the root directory, and not unlimited.
 * - System: the free space of a disk, and the name of the machine.
 *
 * Running other programs, foreign functions and importing remote code are never allowed. A missing permission is an
 * error, not a prompt.
 */
import { BuildError } from "./run_deno.ts";

/** Loopback addresses, private networks (100.64.0.0/10 is also Tailscale), and the addresses for listening on all of them. */
export const netHosts: readonly string[] = [
  "127.0.0.0/8",
  "[::1]",
  "localhost",
  "10.0.0.0/8",
  "172.16.0.0/12",
  "192.168.0.0/16",
  "100.64.0.0/10",
  "0.0.0.0",
  "[::]",
];

/**
 * Addresses that are never allowed: link-local addresses, and those of cloud metadata services, which give out the
 * credentials of a machine (AWS, Google, Alibaba, Oracle, Azure).
 */
const deniedHosts: readonly string[] = [
  ...["169.254.0.0/16", "100.100.100.200", "192.0.0.192", "168.63.129.16"],
  ...["[fd00:ec2::254]", "[fd20:ce::254]"],
];

/** The root directory. Windows has none, so a server keeps access to all files there. */
const files = Deno.build.os === "windows" ? "" : "=/";

/**
 * The environment variables that the program reads. `RING_*` are mostly flags, such as `RING_PORT` for `--port`
 * (`lib/cli/flags/variables.ts`).
 */
export const envNames: readonly string[] = [
  ...["NO_COLOR", "RING_*", "HOME", "XDG_CACHE_HOME", "XDG_CONFIG_HOME"],
  // The key of a bucket, for `ring mount`.
  ...["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"],
  ...["AWS_REGION", "AWS_DEFAULT_REGION", "AWS_CA_BUNDLE"],
];

/** How many hosts `RING_NET` can name. */
export const extraHostsMax = 64;

/** The longest host with its port: a DNS name has up to 253 characters. */
const hostLengthMax = 259;

const dnsName = /^(\*\.)?[a-z0-9_]([a-z0-9_-]*[a-z0-9_])?(\.[a-z0-9_]([a-z0-9_-]*[a-z0-9_])?)*$/i;

/**
 * Reads `RING_NET`, a list of hosts separated by commas. A host is one of
 *
 * - a name, `example.com`, or all names in a domain, `*.example.com`,
 * - an IPv4 address or network, `203.0.113.0/24`,
 * - an IPv6 address in brackets, `[2001:db8::1]`. Deno does not support IPv6 networks.
 *
 * Names and addresses may have a port.
 *
 * @throws {BuildError} if the list is not valid.
 */
export function parseExtraHosts(text: string): readonly string[] {
  const hosts = text.split(",").map((host) => host.trim()).filter((host) => host !== "");
  if (hosts.length > extraHostsMax) {
    throw new BuildError(
      `RING_NET names ${hosts.length} hosts, but at most ${extraHostsMax} are possible.`,
    );
  }
  for (const host of hosts) {
    if (!isHost(host)) {
      throw new BuildError(
        `Cannot use "${host}" in RING_NET: write a host name, an IPv4 address or network such as ` +
          "203.0.113.0/24, or an IPv6 address in brackets.",
      );
    }
  }
  return hosts;
}

/**
 * The flags of V8 for its garbage. V8 sizes its heap by the memory of the machine, even if a process may use only a part
 * of it. By default, a server that needs 20 MiB collects its garbage after a sync only at 70 to 100 MiB. These flags do
 * not limit what the program can use.
 */
export const heapFlags: readonly string[] = [
  // The space for new objects, in MiB. With 8, an upload leaves more garbage, and with 2, a sync takes more CPU time.
  "--max-semi-space-size=4",
  // Collects garbage for the first time at 32 MiB, and then whenever the heap has grown by half. If it could double, a
  // change of 100,000 files would need 220 MB instead of 160.
  "--initial-old-space-size=32",
  "--heap-growing-percent=50",
];

/**
 * The flags for `deno run` and `deno compile`: the permissions, those for garbage, and no cache of compiled code. V8 does not
 * check that cache: if it is damaged, every start crashes. It would only save a few hundredths of a second.
 */
export function runtimeFlags(extraHosts: readonly string[] = []): readonly string[] {
  return [
    `--allow-net=${[...netHosts, ...extraHosts].join(",")}`,
    `--deny-net=${deniedHosts.join(",")}`,
    `--allow-env=${envNames.join(",")}`,
    `--allow-read${files}`,
    `--allow-write${files}`,
    "--allow-sys=statfs,hostname",
    "--no-remote",
    "--no-prompt",
    "--no-code-cache",
    `--v8-flags=${heapFlags.join(",")}`,
  ];
}

function isHost(text: string): boolean {
  if (text.length > hostLengthMax) return false;
  const bracketed = /^\[([0-9a-f:.]+)\](?::(\d{1,5}))?$/i.exec(text);
  if (bracketed !== null) {
    const [, address = "", port] = bracketed;
    return isIpv6(address) && isPort(port);
  }
  const plain = /^([^:/]+)(?:\/(\d{1,2})|:(\d{1,5}))?$/.exec(text);
  if (plain === null) return false;
  const [, name = "", bits, port] = plain;
  if (bits !== undefined) return isIpv4(name) && Number(bits) <= 32;
  const looksNumeric = /^[0-9.]+$/.test(name);
  return (looksNumeric ? isIpv4(name) : dnsName.test(name)) && isPort(port);
}

function isIpv4(text: string): boolean {
  const parts = text.split(".");
  return parts.length === 4 && parts.every((part) => /^\d{1,3}$/.test(part) && Number(part) <= 255);
}

function isIpv6(text: string): boolean {
  return URL.canParse(`http://[${text}]/`);
}

function isPort(digits: string | undefined): boolean {
  return digits === undefined || (Number(digits) >= 1 && Number(digits) <= 65535);
}
