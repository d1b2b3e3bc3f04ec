/** The address of a server in the list of members: where it listens, what it advertises, or that of a hidden server. */
import { isPublicAddress } from "../../runtime/public_hosts.ts";
import type { Credentials } from "../../protocol/wire/credentials.ts";
import type { Secret } from "../../protocol/wire/secret.ts";
import {
  type Address,
  findLocalAddress,
  formatAddress,
  type HostAndPort,
  isHidden,
  isLoopback,
  localAddressOf,
  parseAddress,
} from "../../ring/address.ts";
import { logger } from "../../runtime/log.ts";
import { refuseWithoutPrompt } from "../../runtime/permissions.ts";
import { ifFound } from "../../storage/system/data_directory.ts";
import type { Store } from "../../storage/store.ts";
import { hasAddress } from "../../web/http/listener_check.ts";
import { ServerError, type ServerOptions } from "../options.ts";

/** The interfaces that lead to containers, virtual machines and tunnels, and not to the router. */
const virtualInterface = /^(docker|br-|veth|virbr|vboxnet|vmnet|lx[cd]br|podman|cni|flannel|tailscale|wg|zt|u?tun|tap)/;

const log = logger("server");

/** The address at which others connect: the one where this server listens, unless the options name another. */
export function advertised(advertise: string | undefined, bound: HostAndPort): Address {
  if (advertise === undefined) return formatAddress(bound);
  if (parseAddress(advertise) !== undefined) return advertise;
  return formatAddress({ host: advertise.replace(/^\[|\]$/g, ""), port: bound.port });
}

/**
 * Decides whether a server is hidden: if it is told so, or was hidden before and advertises no address. A newcomer
 * has to ask the server that it joins.
 */
export function decideHidden(
  options: ServerOptions,
  { address, store, secret }: { address: Address; store: Store; secret: Secret | undefined },
): boolean | "ask" {
  const { advertise, previous } = options;
  if (options.isHidden ?? (advertise === undefined && isHidden(formerAddressIn(store) ?? ""))) {
    if (secret !== undefined) return true;
    throw new ServerError(
      "usage",
      "A hidden server needs a secret: join with an invitation, or add --secret-file",
    );
  }
  const isOpen = options.isHidden === undefined && advertise === undefined && secret !== undefined;
  const isNewcomer = previous !== undefined && othersIn(store).length === 0;
  return isOpen && isNewcomer && !isLoopback(address) && !isLoopback(previous) && "ask";
}

/**
 * Whether the owner has said `--hidden`, at this start or since the server is hidden. The empty file `hidden` in its
 * folder notes that. The file never hides a server: it may be left from an earlier time.
 */
export function keepHiddenChoice(
  folder: string | undefined,
  { isTold, wasHidden }: { readonly isTold: boolean; readonly wasHidden: boolean },
): boolean {
  if (folder === undefined) return isTold;
  const path = `${folder}/hidden`;
  try {
    const isNoted = ifFound(() => Deno.statSync(path)) !== undefined;
    const isChosen = isTold || (wasHidden && isNoted);
    if (isChosen && !isNoted) Deno.writeTextFileSync(path, "");
    else if (isNoted && !isChosen) Deno.removeSync(path);
    return isChosen;
  } catch (error) {
    log.warn(
      `Cannot record in ${path} whether this server has --hidden: ${String(error)}. The server continues. ` +
        "Check the disk and the permissions of that folder",
    );
    return isTold;
  }
}

/**
 * Returns `ip` while this machine has that address, and otherwise the one that has taken its place, if there is one.
 */
export function findOwnHost(ip: string): string {
  if (hasAddress(ip)) return ip;
  refuseWithoutPrompt({ name: "sys", kind: "networkInterfaces" });
  return successorOf(ip, Deno.networkInterfaces()) ?? ip;
}

/**
 * The address that is most like a lost one. It is of the same kind, so a server never moves from a private network into
 * the internet.
 */
export function successorOf(
  lost: string,
  interfaces: readonly Pick<Deno.NetworkInterfaceInfo, "name" | "address">[],
): string | undefined {
  const parts = lost.split(/[.:]/);
  const likenessOf = (address: string) => address.split(/[.:]/).findIndex((part, index) => part !== parts[index]);
  const candidates = interfaces.filter(({ name, address }) =>
    address !== lost && address.includes(":") === lost.includes(":") &&
    isPublicAddress(address) === isPublicAddress(lost) && !isLoopback(address) &&
    !/^(169\.254\.|fe80:)/i.test(address) && (!virtualInterface.test(name) || likenessOf(address) >= 3)
  );
  return candidates.map(({ address }) => address).sort((a, b) => likenessOf(b) - likenessOf(a))[0];
}

/** Returns the addresses of the other servers in the ring that a store remembers. */
export function othersIn(store: Store): readonly Address[] {
  return store.load().members.filter(({ id, status }) => id !== store.id && status !== "forgotten").map(({ address }) =>
    address
  );
}

function formerAddressIn(store: Store): Address | undefined {
  return store.load().members.find(({ id }) => id === store.id)?.address;
}

/** Throws if a server returns to a ring on several machines at an address that only its own machine can reach. */
export function assertReachable(address: Address, store: Store): void {
  const former = formerAddressIn(store);
  if (former === undefined || !isLoopback(address)) return;
  if (findLocalAddress([address, ...othersIn(store)], former) === undefined) return;
  throw new ServerError(
    "address",
    `Only this machine can reach ${localAddressOf(address)}, and the ring has servers on other machines. Start this ` +
      `server with --ip, as when its address was ${localAddressOf(former)}`,
  );
}

/** Throws if the certificate is not for the host to which other servers connect. */
export function assertCertified(address: Address, credentials: Credentials | undefined): void {
  const { host } = parseAddress(localAddressOf(address)) ?? { host: address };
  if (credentials === undefined || credentials.isFor(host)) return;
  throw new ServerError(
    "tls",
    `Cannot use the certificate: it is for ${credentials.hosts}, and others connect to ${host}; create a ` +
      `certificate for ${host}, or give --advertise a host name of this certificate`,
  );
}
