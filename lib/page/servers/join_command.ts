/** The join command, which starts another server of the ring on any machine. */
import { isLoopbackAddress, type Member, splitAddress } from "../../status/members.ts";
import { localAddressOf } from "./local_address.ts";

/** The default of `--ip` and `--prev-ip`. */
const defaultIp = "127.0.1.1";

/** The command that starts a server next to this one. It uses the same file names as the manual. */
export function joinCommand({ address, web }: Member, { hasSecret = false, takesInvitations = false }: {
  /** Whether servers of this ring have to know a secret. */
  hasSecret?: boolean | undefined;
  /** Whether `ring invite` works in this ring. */
  takesInvitations?: boolean | undefined;
}): string {
  if (takesInvitations) return "ring server --join INVITATION";
  const { host, port } = splitAddress(localAddressOf(address));
  const isNear = isLoopbackAddress(localAddressOf(address));
  return [
    "ring server",
    // The user has to fill in the IP address: the other servers must reach the new one, and the page cannot know it.
    isNear ? "" : "--ip ITS_IP",
    host === defaultIp ? "" : `--prev-ip ${host}`,
    `--prev-port ${port}`,
    hasSecret ? "--secret-file ring.secret" : isNear ? "" : "--insecure",
    web?.startsWith("https:") ? "--tls-cert ring.pem --tls-key ring.key --tls-ca ca.pem" : "",
  ].filter(Boolean).join(" ");
}
