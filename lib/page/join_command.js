/** The join command, which starts another server of the ring on any machine. */
import { splitAddress } from "./members.js";

/** The default of `--ip` and `--prev-ip`. */
const defaultIp = "127.0.1.1";

/** Hosts that only the machine itself can reach. */
const loopback = /^(127\.[0-9.]+|localhost|\[::1\])$/;

/**
 * The command that starts a server next to this one. It uses the same file names as the manual.
 *
 * @param {import("./members.js").Member} member
 * @param {object} ring
 * @param {boolean} [ring.hasSecret] whether servers of this ring have to know a secret
 * @param {boolean} [ring.takesInvitations] whether `ring invite` works in this ring
 */
export function joinCommand({ address, web }, { hasSecret = false, takesInvitations = false }) {
  if (takesInvitations) return "ring server --join INVITATION";
  const { host, port } = splitAddress(address);
  const isNear = loopback.test(host);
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
