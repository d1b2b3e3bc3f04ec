/** The address of a server as people know it. The web UI may not import `lib/ring/address.ts`, which has the format. */

/** Removes the ID and `.hidden` from the address of a hidden server. Returns other addresses unchanged. */
export function localAddressOf(address: string): string {
  // In the address of a hidden server, an IPv6 host has underscores instead of colons.
  return address.replace(
    /^(.+)\.[0-9a-f]{8}\.hidden(?=:)/,
    (_, host: string) => /^[\da-f]*_[\da-f]*_/i.test(host) ? `[${host.replaceAll("_", ":")}]` : host,
  );
}
