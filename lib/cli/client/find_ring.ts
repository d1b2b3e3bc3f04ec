/**
 * Finds the servers that a client connects to, and the ring's secret, if the flags do not name them:
 *
 * 1. the ring that the user has joined last (`ring join`),
 * 2. else the server whose folder is in the current folder,
 * 3. else the server that runs as a service on this machine, if the user may read its secret,
 * 4. else a server on this machine.
 *
 * A command about one server, such as `ring leave`, prefers the one whose folder is here.
 *
 * A client can safely try all secrets that it knows: it proves a secret only after the server has proven the same one.
 */
import { RingClient } from "../../client/client.ts";
import { optional } from "../../protocol/field.ts";
import { clientSecretIn } from "../../protocol/own_files/access_key.ts";
import { Secret } from "../../protocol/wire/secret.ts";
import { type Address, formatAddress, parseAddress, portDefault } from "../../ring/address.ts";
import { readPrivateFile, writePrivateFile } from "../../sync/folder/write_file.ts";
import { LocalError } from "../../sync/local_error.ts";
import { userFolder } from "../../system/files.ts";
import { exitCode } from "../errors.ts";
import type { ClientAction } from "../flags/client_actions.ts";
import { isLoopback } from "../flags/flag_value.ts";
import { acceptInvitation } from "../invitation.ts";
import {
  folderOf,
  ipDefaults,
  isServerFolder,
  readServiceSettings,
  readSettings,
  type SavedSettings,
} from "../server/server_folder.ts";
import type { ClientContext, Outcome } from "./client_context.ts";

/** The server that the flags name. */
export interface Target {
  readonly ip?: string;
  readonly port?: number;
  /** The file with the secret, or the secret itself. If there is one, no other secret is used. */
  readonly secretFile?: string;
  readonly secret?: Secret;
  /** Whether the command is about one server, not about the files of a ring. */
  readonly isForServer?: boolean;
}

/** The servers and rings that this machine knows. */
export interface KnownRings {
  /** Reads the settings of the server in a folder; `undefined` if there is none. */
  readonly settingsIn: (folder: string) => SavedSettings | undefined;
  /** The rings that the user has joined, the last one first. */
  readonly joined: () => readonly JoinedRing[];
  /** The server that runs as a service, as {@linkcode readServiceSettings} finds it. */
  readonly service?: typeof readServiceSettings;
}

/** A ring to connect to. */
export interface FoundRing {
  /** The servers to try, in this order. */
  readonly addresses: readonly Address[];
  readonly secret?: Secret;
  /** Set if the user has joined this ring. */
  readonly joined?: JoinedRing;
  /** Set if a server runs as a service on this machine, and the user may not read its address and secret. */
  readonly isServiceClosed?: true;
}

const nothing: KnownRings = { settingsIn: () => undefined, joined: () => [] };

/** Looks in the current folder, and in the user's configuration. */
export const thisMachine: KnownRings = {
  settingsIn: (folder) => isServerFolder(folder) ? readSettings(folder) : undefined,
  joined: () => JoinedRings.ofUser().read(),
  service: readServiceSettings,
};

/** Finds the ring to connect to. */
export function findRing(
  { ip, port, secretFile, secret: given, isForServer = false }: Target,
  known: KnownRings,
): FoundRing {
  const { settingsIn, joined, service: serviceOn }: KnownRings = secretFile === undefined && given === undefined
    ? known
    : nothing;
  const here = settingsIn(folderOf(port));
  if (ip === undefined && port === undefined && !(isForServer && here !== undefined)) {
    const [last] = joined();
    if (last !== undefined) return { addresses: last.addresses, secret: last.secret, joined: last };
  }
  const service = here === undefined && ip === undefined ? serviceOn?.(port) : undefined;
  const settings = service === "closed" ? undefined : here ?? service;
  const host = ip ?? settings?.ip;
  const addresses = (host === undefined ? ipDefaults : [host]).map((host) =>
    formatAddress({ host, port: port ?? settings?.port ?? portDefault })
  );
  const others = ip === undefined || isLoopback(ip)
    ? []
    : joined().map(({ secret }) => secret).filter(({ user }) => user === undefined);
  const [secret, ...more] = [...settings?.secret?.all ?? [], ...others];
  if (secret === undefined) {
    return { addresses, ...optional("secret", given), ...(service === "closed" ? { isServiceClosed: true } : {}) };
  }
  return { addresses, secret: new Secret(secret.reveal(), more) };
}

/** How long commands begin with the server that has answered in place of the first one, in milliseconds. */
const answeringMs = 5 * 60_000;

/** A ring that the user has joined. */
export interface JoinedRing {
  /** The addresses of its servers, beginning with the one in the invitation. */
  readonly addresses: readonly Address[];
  readonly secret: Secret;
  /** In milliseconds since 1970. */
  readonly joinedAt: number;
  /** The server that has answered an earlier command in the last minutes, when another one did not. */
  readonly answering?: Address;
}

/**
 * The rings that a user has joined with `ring join`. Each has a file in the user's configuration folder, with
 * the addresses of its servers and its secret.
 */
export class JoinedRings {
  readonly #folder: string | undefined;

  /** `configuration` is the user's configuration folder, if there is one. */
  constructor(configuration: string | undefined) {
    this.#folder = configuration && `${configuration}/ring`;
  }

  /** Finds the configuration folder by the environment of this process. */
  static ofUser(): JoinedRings {
    return new JoinedRings(userFolder("config"));
  }

  /**
   * Reads all rings, the one that was joined last first.
   *
   * @throws {LocalError} if a file cannot be read.
   */
  read(): readonly JoinedRing[] {
    const folder = this.#folder;
    if (folder === undefined) return [];
    const rings = namesIn(folder).flatMap((name) => {
      const ring = parseRing(readPrivateFile(`${folder}/${name}`) ?? "");
      return ring === undefined
        ? []
        : [{ ...ring, ...optional("answering", readAnswering(`${folder}/${fileOf(ring)}`)) }];
    });
    return rings.toSorted((a, b) => b.joinedAt - a.joinedAt);
  }

  /**
   * Writes the file of a ring, and replaces an older one. Returns its path, or `undefined` if there is no configuration
   * folder.
   *
   * @throws {LocalError} if the file cannot be written.
   */
  write({ addresses, secret, joinedAt }: JoinedRing): string | undefined {
    if (this.#folder === undefined) return undefined;
    const path = `${this.#folder}/${fileOf({ secret })}.json`;
    const content = { addresses, secret: secret.reveal(), joinedAt };
    writePrivateFile(path, `${JSON.stringify(content, undefined, 2)}\n`);
    return path;
  }

  /** Notes the servers that a ring has now: the one in the invitation may be replaced. It is no error if that fails. */
  noteServers({ secret }: Pick<JoinedRing, "secret">, servers: readonly Address[]): void {
    try {
      // A mirror runs for months, and the user may have joined this ring again, or removed its file.
      const ring = this.read().find((other) => fileOf(other) === fileOf({ secret }));
      if (ring === undefined || servers.length === 0) return;
      const addresses = withFirst(ring.addresses[0] ?? "", servers);
      if (addresses.join() !== ring.addresses.join()) this.write({ ...ring, addresses });
    } catch (error) {
      if (!(error instanceof LocalError || error instanceof Deno.errors.PermissionDenied)) {
        throw error;
      }
    }
  }

  /**
   * Gives a joined ring its new secret. Does nothing if the user has not joined that ring.
   *
   * @throws {LocalError} if the file cannot be written.
   */
  replaceSecret(former: Secret, secret: Secret): void {
    const ring = this.read().find((ring) => ring.secret.is(former.reveal()));
    if (ring === undefined) return;
    // Commands go on using the ring that was joined last.
    this.write({ ...ring, secret, joinedAt: ring.joinedAt + 1 });
    Deno.removeSync(`${this.#folder}/${fileOf(ring)}.json`);
  }

  /** Notes which server answers, for the commands of the next minutes. It is no error if that cannot be written. */
  noteAnswering(ring: JoinedRing, address: Address): void {
    try {
      writePrivateFile(`${this.#folder}/${fileOf(ring)}${answeringEnding}`, `${Date.now()} ${address}`);
    } catch (error) {
      if (!(error instanceof LocalError)) throw error;
    }
  }
}

/** The name of the files about a joined ring, without their endings. */
function fileOf({ secret }: Pick<JoinedRing, "secret">): string {
  return secret.prove("ring file", []).slice(0, 16);
}

const answeringEnding = ".answering";

/** Reads what {@linkcode JoinedRings.noteAnswering} has written; `undefined` if it is too old, or cannot be read. */
function readAnswering(file: string): Address | undefined {
  try {
    const [at, address = ""] = Deno.readTextFileSync(file + answeringEnding).split(" ");
    const isRecent = Math.abs(Date.now() - Number(at)) < answeringMs;
    return isRecent && parseAddress(address) !== undefined ? address : undefined;
  } catch {
    return undefined;
  }
}

/** `ring join`: exchanges an invitation for the ring's secret, and keeps it for later commands; or keeps a key. */
export async function joinRing(
  context: ClientContext,
  { invitation }: ClientAction & { type: "join" },
): Promise<Outcome> {
  const { timeoutMs } = context;
  const { address } = invitation;
  const { secret } = "secret" in invitation ? invitation : await acceptInvitation(invitation, { timeoutMs });
  const client = await RingClient.connect(address, { timeoutMs, secret });
  try {
    const { members } = await client.status();
    const addresses = withFirst(address, members.map(({ address }) => address));
    const path = JoinedRings.ofUser().write({ addresses, secret, joinedAt: Date.now() });
    if (path === undefined) {
      throw new LocalError("Cannot save the ring's secret: set the environment variable HOME or XDG_CONFIG_HOME");
    }
    context.print(`joined the ring of ${address}: all commands use it from now on`);
    const { user } = secret;
    context.print(`${user === undefined ? "the ring's secret" : `the key ${user}`} is saved in ${path}`);
    return { exitCode: exitCode.done, json: { command: "join", address, path } };
  } finally {
    client.close();
  }
}

/** Remembers the server that has answered, so that the next command tries it first. */
export function keepAnswering({ joined }: FoundRing, address: Address | undefined): void {
  if (joined === undefined || address === undefined) return;
  const { answering = joined.addresses[0] } = joined;
  if (address !== answering) JoinedRings.ofUser().noteAnswering(joined, address);
}

function withFirst(first: Address, others: readonly Address[]): readonly Address[] {
  const rest = others.filter((address) => address !== first && parseAddress(address) !== undefined);
  return [first, ...rest];
}

function namesIn(folder: string): readonly string[] {
  try {
    return [...Deno.readDirSync(folder)].map(({ name }) => name).filter((name) => name.endsWith(".json"));
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return [];
    throw error;
  }
}

/** Reads the content of a file; `undefined` if it is not valid. */
function parseRing(text: string): JoinedRing | undefined {
  try {
    const { addresses, secret, joinedAt }: Record<string, unknown> = JSON.parse(text);
    const areAddresses = Array.isArray(addresses) && addresses.length > 0 &&
      addresses.every((address) => typeof address === "string" && parseAddress(address));
    if (!areAddresses || typeof secret !== "string") return undefined;
    return { addresses, secret: clientSecretIn(secret), joinedAt: Number(joinedAt) || 0 };
  } catch {
    return undefined;
  }
}
