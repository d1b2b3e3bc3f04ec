/**
 * The folder of a server. Besides the files of the ring, it has some small files with settings. So the server can start
 * again without flags, and a client in the same working directory finds the server.
 * `settings_on_trial.ts` decides when they are written:
 *
 * ```
 * secret        the ring's secret, unless it is in a file of its own
 * secret-file   the path of that file (`--secret-file`); `lib/server/peers/ring_secrets.ts` has two more files
 * ip            the address that the server listens on, unless that is the default one
 * via           the server that has invited this one, to try again if the first join has failed
 * advertise     the address for other servers, if it is another one (`--advertise`)
 * public        present if the server may connect to all hosts (`--public`, `--join`)
 * hidden        present if the server was told `--hidden`; `lib/server/peers/own_address.ts` writes it
 * name          the name of `--name`
 * tls-cert      the path of the certificate (`--tls-cert`); `tls-key` and `tls-ca` have those of the other two files
 * port          the port that the server listens on
 * ```
 */
import { basename, resolve } from "node:path";
import { optional } from "../../protocol/field.ts";
import { quotePath } from "../../protocol/records/name.ts";
import type { Secret } from "../../protocol/wire/secret.ts";
import { isServerName } from "../../protocol/wire/server_name.ts";
import { type Address, parseAddress, portDefault } from "../../ring/address.ts";
import { ignoring } from "../../runtime/errors.ts";
import { isGranted, isPlainBuild } from "../../runtime/permissions.ts";
import { runningFile, serviceFolder } from "../../runtime/system/service_files.ts";
import { isReplaced } from "../../server/peers/ring_secrets.ts";
import { isDataDirectory } from "../../storage/system/data_directory.ts";
import { readPrivateFile, writePrivateFile } from "../../sync/folder/write_file.ts";
import { attempt, LocalError } from "../../sync/local_error.ts";
import { parseSecret, type TlsFiles } from "./credential_files.ts";
import { parseHost } from "../flags/flag_value.ts";

/**
 * The loopback addresses for servers and clients without `--ip`: a server listens on the first one that the machine
 * has, and a client tries them in this order. The preferred one is not the common 127.0.0.1. macOS only has that one,
 * and does not answer connections to others.
 */
function defaultIps(os: typeof Deno.build.os): readonly [string, ...string[]] {
  const all = os === "darwin" ? ["127.0.0.1"] as const : ["127.0.1.1", "127.0.0.1"] as const;
  // Otherwise a client that finds no server would report the missing permission for the other address.
  const [first, ...others] = all.filter((host) => !isPlainBuild || isGranted({ name: "net", host }));
  return first === undefined ? all : [first, ...others];
}

/** The default addresses of this system. */
export const ipDefaults = defaultIps(Deno.build.os);

/** The flags that a server needs to be in its ring. */
export interface SavedFlags {
  readonly ip?: string;
  /** A host, or a host with a port. */
  readonly advertise?: string;
  readonly secretFile?: string;
  readonly via?: Address;
  readonly isPublic?: true;
  readonly name?: string;
  readonly tls?: TlsFiles;
}

/** The settings that a server keeps in its folder. */
export interface SavedSettings extends SavedFlags {
  readonly secret?: Secret;
  readonly port?: number;
}

/** The folder that has the default folders of all servers. */
const commonFolder = "ring-data";

/** The default folder of the server on this port. */
export function folderOf(port: number = portDefault): string {
  return `${commonFolder}/${port}`;
}

/** The ports of the servers that have a default folder with data in the folder `root`, the lowest first. */
export function portsWithData(root = "."): readonly number[] {
  const common = `${root}/${commonFolder}`;
  return namesIn(common).filter((name) => /^[1-9]\d{0,4}$/.test(name) && isServerFolder(`${common}/${name}`)).map(
    Number,
  ).sort((a, b) => a - b);
}

/** The folder in which a service of this system runs (`ring service`). macOS has no /var/lib. */
export function serviceFolderOf(os: typeof Deno.build.os = Deno.build.os): string {
  return os === "darwin" ? "/usr/local/var/ring" : serviceFolder;
}

/**
 * The settings of the server that runs as a service on this machine: the one on this port, or the first one. `closed`
 * if this user may not read them; empty if its data is missing, as without its disk; `undefined` if there is none.
 */
export function readServiceSettings(port?: number, root = serviceFolderOf()): SavedSettings | "closed" | undefined {
  try {
    const running = findRunning(root);
    const own = running === undefined ? undefined : readWithSecret(running);
    const ownPort = own?.port ?? Number(running?.split("/").at(-1));
    if (own !== undefined && (port === undefined || port === ownPort)) return { ...own, port: ownPort || portDefault };
    const found = portsWithData(root).find((other) => port === undefined || other === port);
    if (found !== undefined) return { ...readWithSecret(`${root}/${folderOf(found)}`), port: found };
    return port === undefined && readRunning(root) !== undefined ? {} : undefined;
  } catch (error) {
    const isClosed = error instanceof LocalError && error.cause instanceof Deno.errors.PermissionDenied;
    if (isClosed) return "closed";
    throw error;
  }
}

/** The data folder that the service in `root` has noted, even if its data is gone. */
export function readRunning(root: string): string | undefined {
  return readPrivateFile(`${root}/${basename(runningFile)}`)?.replace(/\n$/, "") || undefined;
}

/** The data folder of the service that runs in `root`, if its server has noted one. */
export function findRunning(root: string): string | undefined {
  const folder = readRunning(root);
  return folder && isServerFolder(folder) ? folder : undefined;
}

/** The settings in a folder, with the secret of `--secret-file` first, unless `ring secret change` has replaced it. */
export function readWithSecret(folder: string): SavedSettings {
  const settings = readSettings(folder);
  const { secretFile, secret } = settings;
  const text = secretFile && readPrivateFile(secretFile);
  if (!text) return settings;
  const both = parseSecret(`${text}\n${secret?.reveal() ?? ""}`, secretFile);
  return isReplaced(folder, both) ? settings : { ...settings, secret: both };
}

/** Whether this is the folder of a server. */
export function isServerFolder(folder: string): boolean {
  return isDataDirectory(namesIn(folder));
}

function namesIn(folder: string): readonly string[] {
  const read = () => ignoring([Deno.errors.NotFound], () => Array.from(Deno.readDirSync(folder), ({ name }) => name));
  return attempt(`read ${quotePath(folder)}`, read) ?? [];
}

/** The path of the secret in the folder of a server. */
export function secretPathIn(folder: string): string {
  return `${folder}/secret`;
}

/**
 * Reads the settings in a folder; empty if there are none.
 *
 * @throws {LocalError} if they cannot be read.
 */
export function readSettings(folder: string): SavedSettings {
  const read = (name: string) => readPrivateFile(`${folder}/${name}`);
  const [secret, ip, advertise, port] = ["secret", "ip", "advertise", "port"].map(read);
  const [via = "", name = ""] = ["via", "name"].map((name) => read(name)?.trim());
  const [secretFile, certificate, key, authority] = ["secret-file", "tls-cert", "tls-key", "tls-ca"].map((name) =>
    read(name)?.replace(/\n$/, "")
  );
  return {
    ...(secret === undefined ? {} : { secret: parseSecret(secret, secretPathIn(folder)) }),
    ...optional("ip", ip === undefined ? undefined : parseHost(ip.trim())),
    ...optional("advertise", advertise?.trim()),
    ...optional("secretFile", secretFile),
    ...(isServerName(name) && { name }),
    ...(certificate && key && { tls: { certificate, key, ...optional("authority", authority) } }),
    ...(parseAddress(via) && { via }),
    ...(read("public") !== undefined && { isPublic: true }),
    ...(port === undefined || !/^\d{1,5}\n$/.test(port) ? {} : { port: Number(port) }),
  };
}

/**
 * Saves the port of the server in a folder, if it has another one than before.
 *
 * @throws {LocalError} if it cannot be written.
 */
export function savePort(folder: string, port: number): void {
  if (readSettings(folder).port !== port) writePrivateFile(`${folder}/port`, `${port}\n`);
}

/**
 * Saves the ring's secret and the flags of a server in a folder.
 *
 * @throws {LocalError} if they cannot be written.
 */
export function saveSettings(folder: string, { secret, ...flags }: SavedFlags & { readonly secret: Secret }): void {
  saveFlags(folder, flags);
  saveSecret(folder, secret);
}

/**
 * Saves the ring's secret in a folder.
 *
 * @throws {LocalError} if it cannot be written.
 */
export function saveSecret(folder: string, secret: Secret): void {
  writePrivateFile(secretPathIn(folder), `${secret.reveal()}\n`);
}

/**
 * Saves the flags of a server, and removes those that it does not have any more. Writes only what has changed.
 *
 * @throws {LocalError} if they cannot be written.
 */
export function saveFlags(folder: string, flags: SavedFlags): void {
  const { ip, advertise, secretFile, via, isPublic, name, tls } = flags;
  // The next start may be in another working directory.
  const pathOf = (file?: string) => file && resolve(file);
  // `lib/cli/start/reach.ts` reads `ip`, `advertise` and `public` to choose the permissions.
  const texts = {
    advertise,
    ip: ip?.includes(":") ? `[${ip}]` : ip,
    via,
    name,
    public: isPublic && "",
    "secret-file": pathOf(secretFile),
    "tls-ca": pathOf(tls?.authority),
    "tls-key": pathOf(tls?.key),
    "tls-cert": pathOf(tls?.certificate),
  };
  for (const [name, text] of Object.entries(texts)) {
    const [path, line] = [`${folder}/${name}`, text === undefined ? undefined : `${text}\n`];
    if (readPrivateFile(path) === line) continue;
    if (line === undefined) attempt(`remove ${quotePath(path)}`, () => Deno.removeSync(path));
    else writePrivateFile(path, line);
  }
}

/** The default folders of servers: in the current folder, and those of the service. */
export function findServerFolders(): readonly string[] {
  const foldersIn = (root: string) => {
    const folders = portsWithData(root).map((port) => `${root}/${folderOf(port)}`);
    return [...new Set(folders.concat(findRunning(root) ?? []))];
  };
  // The server may belong to another user.
  return [".", serviceFolderOf()].flatMap((root) => ignoring([LocalError], () => foldersIn(root)) ?? []);
}
