/**
 * Finds the secret of the ring that a server belongs to, and the server's addresses. The secret is
 *
 * 1. in the file that the command names,
 * 2. sent by the server that the invitation names, if the invitation is a new one,
 * 3. in the server's folder, or in the file that was named last time, if the server has run there before,
 * 4. in the variable `RING_SECRET`, which comes before the folder if the other servers accept it,
 * 5. new, if the server starts a ring that other machines can reach.
 *
 * The server keeps all this in its folder once it has worked (`settings_on_trial.ts`), so that it is the same server
 * when it is started without flags. A secret that is new, or that the ring has sent or accepted, is stored at once.
 */
import { acceptInvitation } from "../../client/invitation.ts";
import { RingError } from "../../client/ring_error.ts";
import { optional } from "../../protocol/field.ts";
import type { Credentials } from "../../protocol/wire/credentials.ts";
import {
  type Invitation,
  invitationFault,
  invitationKey,
  invitingForComputers,
} from "../../protocol/wire/invitation.ts";
import { type Redeemed } from "../../protocol/wire/redeem.ts";
import { Secret } from "../../protocol/wire/secret.ts";
import { type Address, isLoopback, isWildcard, localAddressOf } from "../../ring/address.ts";
import { ignoring } from "../../runtime/errors.ts";
import { logger } from "../../runtime/log.ts";
import { ServerError, type ServerOptions } from "../../server/options.ts";
import { findOwnHost } from "../../server/peers/own_address.ts";
import { forgetOtherSecrets, isReplaced } from "../../server/peers/ring_secrets.ts";
import { exists } from "../../sync/folder/write_file.ts";
import { LocalError } from "../../sync/local_error.ts";
import { assertRingSecret, parseSecret, readSecret, secretVariable } from "../connection/credential_files.ts";
import { type Joining, ringAccepts } from "./former_ring.ts";
import { isNewcomer, type ServeCommand, serverOptions } from "./server_flags.ts";
import {
  folderOf,
  ipDefaults,
  isServerFolder,
  readSettings,
  type SavedFlags,
  type SavedSettings,
  saveSettings,
  secretPathIn,
} from "../connection/server_folder.ts";
import type { SettingsOnTrial } from "./settings_on_trial.ts";

/** How long the server that an invitation names may take to answer, in milliseconds. */
const invitationMs = 10_000;

const log = logger("server");

/** The secret of a server, and the addresses that belong to it. Without an `ip`, the server uses the default one. */
export type RingSecret =
  & Partial<Pick<ServerOptions, "ip" | "advertise" | "follow">>
  & Required<Pick<ServerOptions, "secretIn">>
  /** The secret, unless the server will make one, or needs none. */
  & { readonly chosen: Secret | undefined }
  /** Present if the server has data, and is told to join a ring. */
  & { readonly joining?: Joining }
  /** Present if the server has data, and its invitation has expired. */
  & { readonly isInvitationSpent?: true };

export interface FindOptions {
  /** The secret in the file that the command names. */
  readonly given?: Secret | undefined;
  readonly credentials?: Credentials | undefined;
  /** Gets the settings to store. */
  readonly trial: SettingsOnTrial;
  readonly onNewSecret: (made: NewSecret) => void;
}

/** A secret that a server has made. */
export interface NewSecret {
  readonly secret: Secret;
  /** The folder that it is in. */
  readonly folder: string;
  /** The other servers of the ring; absent if the ring is new, too. */
  readonly others?: readonly Address[];
}

/**
 * Finds the secret of a server.
 *
 * @throws {RingError} if the invitation is rejected.
 * @throws {ServerError} if the server needs a secret, and there is none.
 */
export async function findRingSecret(
  command: ServeCommand,
  { given, credentials, trial, onNewSecret }: FindOptions,
): Promise<RingSecret> {
  const { data, invitation, options } = command;
  const expected = data === "memory" ? undefined : data?.directory ?? folderOf(options.port);
  // Without a port, a server that joins is a new one, and the folder for the default port may be that of another
  // server.
  const isNew = isNewcomer(command) && data === undefined && options.port === undefined;
  const isChosen = (invitation ?? given ?? command.isInsecure) !== undefined;
  const saved: SavedSettings = expected === undefined || (isNew && isChosen) ? {} : readSettings(expected);
  const secretFile = isNew || isChosen ? command.secretFile : saved.secretFile;
  const inFile = given ?? (secretFile === undefined ? undefined : await readAgain(secretFile));
  const hasData = expected !== undefined && !isNew && isServerFolder(expected);
  const inFolder = isNew ? undefined : saved.secret;
  const needsVariable = (inFile ?? inFolder ?? invitation ?? command.isInsecure) === undefined;
  const inVariable = needsVariable ? readSecretVariable(command) : undefined;
  // Checks this here, so that no file is written if the check fails.
  if ((inFile ?? saved.secret ?? invitation ?? inVariable) === undefined) {
    assertSecretNotNeeded(command, expected);
  }
  const offered = inFile === undefined && invitation !== undefined
    ? await acceptIfNew(invitation, inFolder)
    : undefined;
  // The server of a service's first invitation may be the one that `ring secret change` has left out.
  const isFormer = offered !== undefined && hasData && inFolder !== undefined && isReplaced(expected, offered.secret);
  if (isFormer) {
    log.warn(
      "The invitation is for a former secret of the ring: this server keeps the new secret. Nothing needs to be done",
    );
  }
  const accepted = isFormer ? undefined : offered;
  if (inFile !== undefined && invitation !== undefined && !isInvitationOf(invitation, inFile)) {
    log.warn(
      `The invitation is not for the secret in ${secretFile}, which this server uses. ` +
        "Remove either --join or --secret-file",
    );
  }
  const isKept = hasData && inFolder !== undefined && (inFile ?? accepted) === undefined;
  const corrected = isKept ? await findCorrection(command, { folder: expected, saved, credentials }) : undefined;
  const proven = accepted?.secret ?? corrected;
  const chosen = inFile ?? proven ?? inFolder ?? inVariable;
  // A saved address must not open a server to other machines that has no secret now.
  const isGuarded = (chosen ?? saved.secret) !== undefined || command.isInsecure;
  if (!isGuarded && options.ip === undefined && saved.ip !== undefined && !isLoopback(saved.ip)) {
    log.warn(
      `This server was at ${saved.ip}, and has no secret now. So only this machine reaches it, and all its users may ` +
        `read every file. If ${secretPathIn(expected ?? "")} is lost, put it back, and add --ip ${saved.ip}`,
    );
  }
  const addresses = findAddresses(command, { saved: isGuarded ? saved : {}, joinedFrom: accepted?.localHost });
  const named = optional("name", options.name);
  const flags: SavedFlags = {
    ...addresses,
    ...named,
    ...optional("secretFile", secretFile),
    ...optional("tls", command.tls),
    ...((command.isPublic || saved.isPublic) && { isPublic: true }),
  };
  const { via, ...where } = addresses;
  let isOpened = false;
  return {
    ...where,
    chosen,
    ...((via !== undefined || (where.ip !== undefined && mayMove(command, where.ip))) &&
      { follow: { ...optional("via", via), onMove: (ip: string) => trial.add({ ip }) } }),
    // A service has its first invitation for years. That machine may be somebody else's by now.
    ...(invitation !== undefined && accepted === undefined && hasData &&
      (isFormer || invitationFault(invitation.end, Date.now()) !== undefined) && { isInvitationSpent: true }),
    ...(hasData && isNewcomer(command) &&
      {
        joining: {
          folder: expected,
          secret: chosen,
          formerSecret: inFolder ?? await readFormerFile(saved.secretFile),
          isInvited: invitation !== undefined,
          wasReachable: [saved.ip, saved.advertise].some((host) => host && !isLoopback(host)),
        },
      }),
    secretIn: (folder, others, obstacle) => {
      const { secret: kept, ...before } = folder === undefined ? {} : readSettings(folder);
      // A server calls this again when it starts again, as after damage.
      const known = inFile ?? (proven === undefined || isOpened ? kept : undefined);
      if ((known ?? chosen) === undefined && obstacle !== undefined) {
        throw new ServerError("usage", `${obstacle}. For a new ring, start the server in an empty folder`);
      }
      const secret = known ?? chosen ?? makeSecret(command, { folder, others });
      if (!isOpened) {
        trial.useFolder(folder);
        trial.add({ ...secret || command.isInsecure ? flags : named, ...optional("secret", inVariable) });
        warnIfUnused(command, { secret, secretFile, folder });
      }
      isOpened = true;
      if (secret === undefined || secret === known || secret === inVariable || folder === undefined) return secret;
      // The connection of the invitation has worked. So the server can try again if its first join fails.
      const invited = accepted && invitation &&
        { ip: accepted.localHost, via: invitation.address, isPublic: true as const };
      const { secretFile: _, ...unchanged } = before;
      saveSettings(folder, { ...unchanged, ...invited, secret });
      forgetOtherSecrets(folder);
      if (chosen === undefined) onNewSecret({ secret, folder, ...(hasData && { others }) });
      return secret;
    },
  };
}

/**
 * Asks for the secret of an invitation, unless the server has it. A service starts with the same invitation each time,
 * also when that has expired, or the secret has changed. So a server that has a secret goes on if the invitation fails.
 */
async function acceptIfNew(invitation: Invitation, own: Secret | undefined): Promise<Redeemed | undefined> {
  const accept = () => acceptInvitation(invitation, { timeoutMs: invitationMs });
  if (own === undefined) return await accept();
  if (isInvitationOf(invitation, own)) return undefined;
  if (invitationFault(invitation.end, Date.now()) !== undefined) {
    log.info(
      "The invitation has expired, and is for another secret. This server keeps its own secret. " +
        "If it should use the other one, give it a new invitation from `ring invite`",
    );
    return undefined;
  }
  try {
    return await accept();
  } catch (error) {
    if (!(error instanceof RingError)) throw error;
    log.warn(
      `This server keeps its own secret, as it cannot use the invitation, which is for another one. ${error.message}`,
    );
    return undefined;
  }
}

function isInvitationOf({ end, key }: Invitation, secret: Secret): boolean {
  return [secret, invitingForComputers(secret)].some((one) => invitationKey(one, end).is(key.reveal()));
}

/** @throws {LocalError} if `RING_SECRET` is set, and is not the secret of a ring. */
function readSecretVariable({ secretText }: ServeCommand): Secret | undefined {
  if (secretText === undefined) return undefined;
  const secret = parseSecret(secretText, `$${secretVariable}`);
  assertRingSecret(secret, `start a server from $${secretVariable}`);
  return secret;
}

/** The secret in `RING_SECRET`, if it is not the one in the folder, and another server of the ring accepts it. */
async function findCorrection(
  command: ServeCommand,
  { folder, saved, credentials }: { folder: string; saved: SavedSettings; credentials: Credentials | undefined },
): Promise<Secret | undefined> {
  // The variable may be meant for commands. `warnIfUnused` reports it.
  const secret = ignoring([LocalError], () => readSecretVariable(command));
  // A stolen server still accepts a secret that was replaced.
  if (secret === undefined || saved.secret?.is(secret.reveal()) || isReplaced(folder, secret)) return undefined;
  const options = serverOptions(command, command.options.ip ?? saved.ip ?? ipDefaults[0]);
  return await ringAccepts(folder, { ...options, secret, ...optional("credentials", credentials) })
    ? secret
    : undefined;
}

/** Warns if `RING_SECRET` is set, and the server has another secret, or none. */
function warnIfUnused(
  { secretText }: ServeCommand,
  { secret, secretFile, folder }: Record<"secretFile" | "folder", string | undefined> & { secret: Secret | undefined },
): void {
  const [first = ""] = secretText?.trim().split(/\s/) ?? [];
  if (secretText === undefined || secret?.is(first)) return;
  const source = secretFile ?? (folder && `${secretPathIn(folder)}. Correct the variable, or that file`);
  const reason = secret === undefined
    ? "it runs with --insecure"
    : `it has another secret, in ${source ?? "its invitation"}`;
  log.warn(`This server does not use ${secretVariable}, as ${reason}`);
}

/** The secret in the file that `--secret-file` has named at an earlier start, if the file is still there. */
async function readFormerFile(path: string | undefined): Promise<Secret | undefined> {
  return path !== undefined && exists(path) ? await readAgain(path) : undefined;
}

/** Reads the file that `--secret-file` has named at an earlier start. */
async function readAgain(path: string): Promise<Secret> {
  try {
    const secret = await readSecret(path);
    assertRingSecret(secret, "start a server");
    return secret;
  } catch (cause) {
    if (!(cause instanceof LocalError)) throw cause;
    const text =
      "Cannot read the ring's secret, which this server got from --secret-file before: give that flag with the " +
      `file's path. ${cause.message}`;
    throw new ServerError("usage", text, { cause });
  }
}

/** The addresses of a server: from its flags, from the connection on which it was invited, or as they were saved. */
function findAddresses(
  command: ServeCommand,
  { saved, joinedFrom }: { saved: SavedFlags; joinedFrom: string | undefined },
): Pick<SavedFlags, "ip" | "advertise" | "via"> {
  const { options } = command;
  const last = options.ip ?? joinedFrom ?? saved.ip;
  const follows = options.ip === undefined && (joinedFrom ?? saved.via) !== undefined;
  const via = follows ? serverOptions(command, last ?? "").previous ?? saved.via : undefined;
  const ip = last !== undefined && mayMove(command, last) ? findOwnHost(last) : last;
  const isElsewhere = options.ip !== undefined && options.ip !== saved.ip;
  const advertise = options.advertise ?? (isElsewhere || options.isHidden ? undefined : saved.advertise);
  if (isElsewhere && advertise === undefined && saved.advertise !== undefined) {
    log.warn(
      `With another --ip, this server does not advertise ${saved.advertise} any more. If others ` +
        `still reach it there, add --advertise ${saved.advertise}`,
    );
  }
  if (ip !== undefined && isWildcard(ip) && advertise === undefined) {
    throw new ServerError(
      "usage",
      `This server listens on all addresses of its machine (${ip}): add --advertise HOST, the ` +
        "address or the name at which the other servers reach it",
    );
  }
  return { ...optional("ip", ip), ...optional("advertise", advertise), ...optional("via", via) };
}

/** Whether a server follows its machine to a new address: no flag names this one, and strangers cannot write. */
function mayMove({ options, isInsecure }: ServeCommand, ip: string): boolean {
  return options.ip === undefined && !isInsecure && !isLoopback(ip) && !isWildcard(ip);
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
      `Cannot start with a new secret, as ${localAddressOf(other)} and the other servers of this ring do not have ` +
        "it: add --insecure or --secret-file, as when you started this server before",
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
