/** The rings that the user has joined, with `ring join`. */
import { optional } from "../protocol/field.ts";
import { clientSecretIn } from "../protocol/internal_files/access_key.ts";
import { computerPassword } from "../protocol/internal_files/computer.ts";
import { type Fingerprint, fingerprintsOf, readFingerprints } from "../protocol/wire/fingerprint.ts";
import type { Secret } from "../protocol/wire/secret.ts";
import { type Address, parseAddress } from "../ring/address.ts";
import { ignoring } from "../runtime/errors.ts";
import { readPrivateFile, writePrivateFile } from "../sync/folder/write_file.ts";
import { LocalError } from "../sync/local_error.ts";
import { userFolder } from "../runtime/system/files.ts";

/** How long commands begin with the server that has answered in place of the first one, in milliseconds. */
const answeringMs = 5 * 60_000;

/** How long a refused client waits for a `ring join` to save its new key, and how often it looks, in milliseconds. */
const newKey = { waitMs: 1000, lookMs: 50 };

/** A ring that the user has joined. */
export interface JoinedRing {
  /** The addresses of its servers, beginning with the one in the invitation. */
  readonly addresses: readonly Address[];
  /** The password of this computer or of a key; or the ring's secret, if the join has given no key. */
  readonly secret: Secret;
  /** The name of this computer, and the fingerprints of the ring's secret. A stored entry may lack both. */
  readonly name?: string | undefined;
  readonly fingerprints?: readonly Fingerprint[] | undefined;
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
   * Finds the key that a later join of the same ring has saved. A join revokes the earlier key a moment before it saves
   * the new one, so with `waits`, this looks again for a second.
   *
   * @throws {LocalError} if a file cannot be read.
   */
  async findNewKey(joined: JoinedRing, { waits }: { readonly waits: boolean }): Promise<JoinedRing | undefined> {
    for (let leftMs = waits ? newKey.waitMs : 0;; leftMs -= newKey.lookMs) {
      // An address proves nothing: the servers of two homes may have the same.
      const later = this.read().find((ring) =>
        ring.joinedAt > joined.joinedAt && haveSameSecret(ring, joined) && !ring.secret.is(joined.secret.reveal())
      );
      if (later !== undefined || leftMs <= 0 || joined.secret.computer === undefined) return later;
      await new Promise((resolve) => setTimeout(resolve, newKey.lookMs));
    }
  }

  /**
   * Writes the file of a ring, and replaces an older one. Returns its path, or `undefined` if there is no configuration
   * folder.
   *
   * @throws {LocalError} if the file cannot be written.
   */
  write({ addresses, secret, joinedAt, name, fingerprints }: JoinedRing): string | undefined {
    if (this.#folder === undefined) return undefined;
    const path = `${this.#folder}/${fileOf({ secret })}.json`;
    const content = { addresses, secret: secret.reveal(), joinedAt, name, fingerprints };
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
   * Gives a joined ring its new secret, or the password that this computer has with it. Returns the ID of that
   * computer. Does nothing if the user has not joined the ring.
   *
   * @throws {LocalError} if the file cannot be written.
   */
  replaceSecret(former: Secret, next: Secret): string | undefined {
    const held = ({ secret: { computer } }: JoinedRing, secret: Secret) =>
      computer === undefined || secret.computer !== undefined ? secret : computerPassword(secret, computer);
    const find = (secret: Secret) => this.read().find((ring) => ring.secret.is(held(ring, secret).reveal()));
    const ring = find(former);
    if (ring !== undefined) {
      const fingerprints = ring.secret.computer === undefined ? undefined : fingerprintsOf(next);
      // Commands go on using the ring that was joined last.
      this.write({ ...ring, secret: held(ring, next), fingerprints, joinedAt: ring.joinedAt + 1 });
      this.remove(ring);
    }
    return find(next)?.secret.computer;
  }

  /** Removes the files of a ring. */
  remove(ring: JoinedRing): void {
    const file = `${this.#folder}/${fileOf(ring)}`;
    Deno.removeSync(`${file}.json`);
    if (readPrivateFile(file + answeringEnding) !== undefined) Deno.removeSync(file + answeringEnding);
  }

  /** Notes which server answers, for the commands of the next minutes. It is no error if that cannot be written. */
  noteAnswering(ring: JoinedRing, address: Address): void {
    const path = `${this.#folder}/${fileOf(ring)}${answeringEnding}`;
    ignoring([LocalError], () => writePrivateFile(path, `${Date.now()} ${address}`));
  }
}

/** Whether two joins were made with one secret of a ring. */
export function haveSameSecret(a: JoinedRing, b: JoinedRing): boolean {
  const proofsOf = ({ secret, fingerprints = fingerprintsOf(secret) }: JoinedRing) =>
    fingerprints.map(({ proof }) => proof);
  return proofsOf(a).some((proof) => proofsOf(b).includes(proof));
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

/** Puts one address before the valid others. */
export function withFirst(first: Address, others: readonly Address[]): readonly Address[] {
  const rest = others.filter((address) => address !== first && parseAddress(address) !== undefined);
  return [first, ...rest];
}

function namesIn(folder: string): readonly string[] {
  const entries = ignoring([Deno.errors.NotFound, Deno.errors.NotADirectory], () => [...Deno.readDirSync(folder)]) ??
    [];
  return entries.map(({ name }) => name).filter((name) => name.endsWith(".json"));
}

/** Reads the content of a file; `undefined` if it is not valid. */
function parseRing(text: string): JoinedRing | undefined {
  try {
    const { addresses, secret, joinedAt, name, fingerprints }: Record<string, unknown> = JSON.parse(text);
    const areAddresses = Array.isArray(addresses) && addresses.length > 0 &&
      addresses.every((address) => typeof address === "string" && parseAddress(address));
    if (!areAddresses || typeof secret !== "string") return undefined;
    return {
      addresses,
      secret: clientSecretIn(secret),
      joinedAt: Number(joinedAt) || 0,
      ...(typeof name === "string" && { name }),
      ...(fingerprints !== undefined && { fingerprints: readFingerprints(fingerprints, "fingerprints") }),
    };
  } catch {
    return undefined;
  }
}
