/**
 * Mounts: the files of a mounted folder are stored in an S3 bucket of another store, and not in the ring.
 *
 * A mount is a small internal file, `_ring/keys/_ring/mounts/FOLDER`, so all servers know it. The credentials
 * of the bucket in this file are encrypted with a key that is derived from the ring's secret. So this file alone,
 * without the secret, gives no access to the bucket.
 */
import { createCipheriv, createDecipheriv, randomBytes } from "node:crypto";
import { Buffer } from "node:buffer";
import { ignoring } from "../../runtime/errors.ts";
import { nameError, quoteText } from "../records/name.ts";
import type { StoreHabits } from "../requests.ts";
import { parseFields } from "../wire/frame.ts";
import { ProtocolError } from "../wire/protocol_error.ts";
import type { Secret } from "../wire/secret.ts";
import { internalNames } from "./names.ts";
import { readHabits } from "./store_habits.ts";

/**
 * The size of the parts in which a large file is sent to a bucket, in bytes. The file's entity tag (ETag) depends on
 * this size, and `ring sync` compares the tags.
 */
export const mountPartBytes = 8 * 1024 ** 2;

/** The largest file in a mounted folder, in bytes. Amazon S3 has the same limit. */
export const mountedFileBytesMax = 5 * 1024 ** 4;

/** The most parts that an object in a bucket can have. */
export const partsMax = 10_000;

/**
 * The size of the parts for a file of `size` bytes: `bytesMin`, or more if there would be over {@linkcode partsMax}.
 */
export function partBytesOf(size: number, bytesMin = mountPartBytes): number {
  return Math.max(bytesMin, Math.ceil(size / partsMax));
}

/** The location of the files of a mounted folder. */
export interface BucketLocation {
  /** The URL of the store, without a path: `https://s3.example.com/`. */
  readonly endpoint: string;
  readonly bucket: string;
  /** The beginning of the keys of all objects: empty, or with a slash at its end. */
  readonly prefix: string;
}

/** The key of the bucket, and all else that a server needs to connect. The file with the mount has it encrypted. */
export interface MountCredentials {
  readonly accessKey: string;
  readonly secretKey: string;
  /** Belongs to a temporary key. */
  readonly sessionToken?: string | undefined;
  /** The region of the bucket, if the store does not tell it. */
  readonly region?: string | undefined;
  /** Certificates of the authority that vouches for the store, in PEM, if that is no public one. */
  readonly authority?: string | undefined;
}

/** A mounted folder. */
export interface Mount extends BucketLocation {
  /** With a slash at its end. */
  readonly folder: string;
  /** Absent if the credentials are encrypted with an older secret, which the ring does not have any more. */
  readonly credentials?: MountCredentials;
  /** Absent if the store was not tested: the key may only read, or the mount was stored without a test. */
  readonly habits?: StoreHabits | undefined;
}

const cipher = "aes-256-gcm";
const ivBytes = 12;
const tagBytes = 16;

/** The file with the mount of a folder, whose name ends with a slash. */
export function mountFileOf(folder: string): string {
  return internalNames.mounts + folder.replace(/\/$/, "");
}

/** The folder that is mounted by the file with this name. */
export function mountedFolderOf(name: string): string {
  return `${name.slice(internalNames.mounts.length)}/`;
}

/** The content of the file with a mount. */
export function encodeMount(
  { folder, endpoint, bucket, prefix, credentials, habits }: Mount & { readonly credentials: MountCredentials },
  secret: Secret,
): string {
  const location = { endpoint, bucket, prefix };
  const iv = randomBytes(ivBytes);
  const encryption = createCipheriv(cipher, keyOf(secret, folder), iv);
  encryption.setAAD(Buffer.from(JSON.stringify(location)));
  const text = Buffer.concat([encryption.update(JSON.stringify(credentials)), encryption.final()]);
  const key = Buffer.concat([iv, encryption.getAuthTag(), text]).toString("base64");
  return `${JSON.stringify({ version: 1, ...location, key, habits })}\n`;
}

/** Reads the file with a mount; `undefined` if it is damaged, or from a later release. */
export function decodeMount(folder: string, text: string, secret: Secret | undefined): Mount | undefined {
  const { version, endpoint, bucket, prefix, key, habits } = parseFields(text);
  const isValid = version === 1 && typeof endpoint === "string" && URL.canParse(endpoint) &&
    typeof bucket === "string" && typeof prefix === "string" && typeof key === "string" &&
    nameError(folder.slice(0, -1)) === undefined;
  if (!isValid) return undefined;
  const location = { endpoint, bucket, prefix };
  for (const one of secret?.all ?? []) {
    const credentials = decrypt(Buffer.from(key, "base64"), { key: keyOf(one, folder), location });
    if (credentials === undefined) continue;
    // Ignores habits that cannot be read: the mount is safe without them.
    const known = ignoring([ProtocolError], () => readHabits(habits, "habits"));
    return { folder, ...location, credentials, ...(known && { habits: known }) };
  }
  return { folder, ...location };
}

function keyOf(secret: Secret, folder: string): Uint8Array {
  return secret.derive("ring mount", [folder]);
}

/**
 * Decrypts the credentials for a bucket; `undefined` if they were encrypted with another secret or for another
 * location.
 */
function decrypt(
  bytes: Buffer,
  { key, location }: { readonly key: Uint8Array; readonly location: BucketLocation },
): MountCredentials | undefined {
  if (bytes.length < ivBytes + tagBytes) return undefined;
  const decryption = createDecipheriv(cipher, key, bytes.subarray(0, ivBytes));
  decryption.setAAD(Buffer.from(JSON.stringify(location)));
  decryption.setAuthTag(bytes.subarray(ivBytes, ivBytes + tagBytes));
  const start = decryption.update(bytes.subarray(ivBytes + tagBytes));
  let end: Buffer;
  try {
    end = decryption.final();
  } catch {
    // The authentication tag does not match. The caller tries the other secrets of the ring.
    return undefined;
  }
  return JSON.parse(Buffer.concat([start, end]).toString());
}

/** The address of a bucket is not valid. The message is one sentence. */
export class BucketLocationError extends Error {
  override readonly name = "BucketLocationError";
}

/**
 * Parses the address of a bucket: `s3://HOST/BUCKET/PREFIX`. `s3` means HTTPS, or HTTP if the store is on this machine.
 * To choose the protocol, begin the address with `http://` or `https://`.
 *
 * @throws {BucketLocationError} If the address is not valid.
 */
export function parseBucketLocation(text: string): BucketLocation {
  const [, scheme = "", rest = ""] = /^(s3|https?):\/\/(.+)$/is.exec(text) ?? [];
  if (rest === "" || !URL.canParse(`http://${rest}`)) {
    throw new BucketLocationError(
      "The address of the bucket must be s3://HOST/BUCKET, such as s3://s3.example.com/films",
    );
  }
  const url = new URL(`http://${rest}`);
  const { host, hostname, username, password, search, hash } = url;
  if (username !== "" || password !== "") {
    throw new BucketLocationError(
      "The address of the bucket must not contain its key: put that into $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY",
    );
  }
  if (search !== "" || hash !== "") {
    throw new BucketLocationError("The address of the bucket must not have a ? or a #: remove that part");
  }
  const [bucket = "", ...folders] = decodePath(url.pathname).split("/");
  if (bucket === "") {
    const sample = `${scheme}://HOST/BUCKET`;
    throw new BucketLocationError(`${quoteText(text)} names no bucket: write ${sample}`);
  }
  const path = folders.filter((folder) => folder !== "").join("/");
  const isHere = /^(?:127\.|localhost$|\[::1\]$)/.test(hostname);
  const plain = scheme.toLowerCase() === "http" || (scheme.toLowerCase() === "s3" && isHere);
  return { endpoint: `${plain ? "http" : "https"}://${host}/`, bucket, prefix: path === "" ? "" : `${path}/` };
}

function decodePath(path: string): string {
  try {
    return decodeURIComponent(path.slice(1));
  } catch (cause) {
    throw new BucketLocationError("The address of the bucket has an invalid % code: write a percent sign as %25", {
      cause,
    });
  }
}

/** The address of a bucket, as people write it. */
export function formatBucketLocation({ endpoint, bucket, prefix }: BucketLocation): string {
  return `${endpoint}${bucket}/${prefix}`;
}
