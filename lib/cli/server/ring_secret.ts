/**
 * Finds the secret of the ring that a server belongs to, if the user has not named a file with it. The secret is
 *
 * 1. in the server's folder, if the server has run there before,
 * 2. sent by the server that the invitation names, if there is an invitation,
 * 3. new, if the server starts a ring that other machines can reach.
 *
 * The server then keeps the secret in its folder.
 */
import { optional } from "../../protocol/field.ts";
import { Secret } from "../../protocol/wire/secret.ts";
import { type Address, isLoopback, isWildcard } from "../../ring/address.ts";
import { ServerError } from "../../server/options.ts";
import { isNewcomer, type ServeCommand } from "../flags/server_flags.ts";
import { acceptInvitation } from "../invitation.ts";
import { folderOf, readSettings, type SavedSettings, saveSettings } from "./server_folder.ts";

/** How long the server that an invitation names may take to answer, in milliseconds. */
const invitationMs = 10_000;

/** The secret of a server, and the address that belongs to it. */
export interface RingSecret {
  /** The address to listen on; absent for the default. */
  readonly ip?: string;
  /** The address for other servers, if it is another one. */
  readonly advertise?: string;
  /**
   * Returns the secret, if there is one. Called with the server's folder, or without one for a server in memory, and with
   * the addresses of the other servers in its ring.
   */
  readonly secretIn: (
    folder: string | undefined,
    others: readonly Address[],
  ) => Secret | undefined;
}

/**
 * Finds the secret of a server. `onNewSecret` is called with a secret that was made, and the folder that it is in.
 *
 * @throws {RingError} if the invitation is rejected.
 * @throws {ServerError} if the server needs a secret, and there is none.
 */
export async function findRingSecret(
  command: ServeCommand,
  { onNewSecret }: { readonly onNewSecret: (secret: Secret, folder: string) => void },
): Promise<RingSecret> {
  const { data, invitation, options } = command;
  const expected = data === "memory" ? undefined : data?.directory ?? folderOf(options.port);
  // Without a port, a server that joins is a new one, and the folder for the default port may be that of another server.
  const isNew = invitation !== undefined && data === undefined && options.port === undefined;
  const saved: SavedSettings = expected === undefined || isNew ? {} : readSettings(expected);
  // Checks this here, so that no file is written if the check fails.
  if (saved.secret === undefined && invitation === undefined) {
    assertSecretNotNeeded(command, expected);
  }
  // A service starts with the same invitation each time. Only the first start uses it: later it may have expired.
  const accepted = invitation === undefined || saved.secret !== undefined
    ? undefined
    : await acceptInvitation(invitation, { timeoutMs: invitationMs });
  const ip = options.ip ?? accepted?.localHost ?? saved.ip;
  const advertise = options.advertise ?? (options.ip === undefined ? saved.advertise : undefined);
  if (ip !== undefined && isWildcard(ip) && advertise === undefined) {
    throw new ServerError(
      "usage",
      `This server listens on all addresses of its machine (${ip}): add --advertise HOST, the ` +
        "address or the name at which the other servers reach it",
    );
  }
  const addresses = { ...optional("ip", ip), ...optional("advertise", advertise) };
  return {
    ...addresses,
    secretIn: (folder, others) => {
      const known = folder === undefined ? undefined : readSettings(folder).secret;
      const secret = known ?? accepted?.secret ?? makeSecret(command, { folder, others });
      if (secret === undefined || known !== undefined || folder === undefined) return secret;
      saveSettings(folder, { secret, ...addresses });
      if (accepted === undefined) onNewSecret(secret, folder);
      return secret;
    },
  };
}

/** Makes a new secret, if other machines can reach the server. */
function makeSecret(
  command: ServeCommand,
  { folder, others }: { folder: string | undefined; others: readonly Address[] },
): Secret | undefined {
  if (command.openHost === undefined) return undefined;
  assertSecretNotNeeded(command, folder);
  const other = others.find((address) => !isLoopback(address));
  if (other !== undefined) {
    throw new ServerError(
      "usage",
      `Cannot start with a new secret, as ${other} and the other servers of this ring do not have it: add ` +
        "--insecure or --secret-file, as when you started this server before",
    );
  }
  return new Secret(Secret.generate());
}

/**
 * Throws if the server needs a secret from the user. A new one would be wrong for a server that joins a ring, and would
 * be lost with a server in memory.
 */
function assertSecretNotNeeded(command: ServeCommand, folder: string | undefined): void {
  const { openHost } = command;
  if (openHost === undefined || (!isNewcomer(command) && folder !== undefined)) return;
  const remedy = isNewcomer(command)
    ? "join with an invitation (`ring invite` prints one there), or add --secret-file FILE"
    : "add --secret-file FILE (`ring secret` prints a secret), or store the files in a folder";
  throw new ServerError(
    "usage",
    `Cannot start a server at ${openHost} without a secret, as other machines could read, write ` +
      `and join: ${remedy}, or allow it with --insecure`,
  );
}
