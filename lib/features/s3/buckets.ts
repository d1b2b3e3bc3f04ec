/**
 * Buckets: the top-level folders of the ring. A bucket that S3 clients write to has a marker, like a folder that was
 * made over WebDAV. So the bucket stays when its last object is deleted.
 *
 * A bucket that is made over S3 is private, unless the client asks for `public-read`: only clients with the ring's
 * secret can read it, over HTTP and WebDAV, too. Other folders can be read by everybody, unless the ring is private as
 * a whole.
 */
import { markFolder, PrivateFolders } from "../../files/access/private_folders.ts";
import type { Files } from "../../files/backend.ts";
import { lookHere } from "../../files/find_file.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { isPublished } from "../../protocol/internal_files/privacy.ts";
import { FileTree } from "../../web/files/file_tree.ts";
import type { Reply } from "../../web/http/reply.ts";
import { listKeys } from "./merged_keys.ts";
import { errorOfStatus, S3Error } from "./s3_error.ts";
import { numberIn, type S3Request } from "./s3_request.ts";
import { writeLeaf, writeParent, xmlReply } from "./xml.ts";

/** The most buckets in one list, as for Amazon. */
const listedMax = 10_000;

/** Names that Amazon allows for new buckets: they can be host names. Older folders may have other names. */
const newName = /^(?=.{3,63}$)[a-z0-9](?:[a-z0-9]|[.-](?=[a-z0-9]))*$/;
const ipAddress = /^\d+\.\d+\.\d+\.\d+$/;

/** The ID of the owner of everything: a ring has no accounts. */
export const ownerId = "ring";

/** The owner in XML. */
export const owner: string = writeLeaf("ID", ownerId) + writeLeaf("DisplayName", ownerId);

/** The access of clients to buckets. */
export interface BucketAccess {
  /** Whether the ring has a secret. Without one, nothing is private. */
  readonly hasSecret: boolean;
  /** Whether nothing can be deleted. */
  readonly isAppendOnly: boolean;
  /** Whether the client owns buckets. Clients without a signature own none. */
  readonly isOwner: boolean;
}

/** The buckets of the ring. */
export class Buckets {
  readonly #backend: Files;
  readonly #files: FileTree;
  readonly #access: BucketAccess;
  readonly #folders: PrivateFolders;

  constructor(backend: Files, access: BucketAccess) {
    this.#backend = backend;
    this.#files = new FileTree(backend);
    this.#access = access;
    this.#folders = new PrivateFolders(backend, (name) => backend.look(name));
  }

  /** Whether everybody can read a bucket. */
  isPublic(bucket: string): boolean {
    return this.isPublicFile(`${bucket}/`);
  }

  /** Whether everybody can read a file, or a folder, whose name ends with a slash. Passwords of a site do not count. */
  isPublicFile(name: string): boolean {
    return this.#isOpenByItself(name) && isPublished(this.#backend.privacy.now, name);
  }

  /** Whether a file or a folder is public, apart from the privacy of the whole ring. */
  #isOpenByItself(name: string): boolean {
    return !this.#access.hasSecret || this.#folders.findHere(name) === undefined;
  }

  /**
   * Lets everybody read a bucket, or only clients with the secret.
   *
   * @throws {S3Error} If the ring cannot enforce that.
   */
  async setPublic(bucket: string, isPublic: boolean): Promise<void> {
    await this.check(bucket);
    if (isPublic ? this.isPublic(bucket) : !this.#isOpenByItself(`${bucket}/`)) return;
    this.checkAccess(`${bucket}/`, isPublic);
    await this.#mark(bucket, { isPrivate: !isPublic });
  }

  /**
   * Checks whether the ring can let everybody read a file or a folder, or only clients with the secret.
   *
   * @throws {S3Error} If it cannot.
   */
  checkAccess(name: string, isPublic: boolean): void {
    const isMounted = !name.endsWith("/") && !this.#backend.folderOf(name).hasRecords;
    if (isPublic && isMounted && !this.#isOpenByItself(name)) throw noAclInMount();
    const privacy = this.#backend.privacy.now;
    if (isPublic ? isPublished(privacy, name) : this.#access.hasSecret) return;
    const place = privacy.site === undefined ? name : name.slice(0, name.indexOf("/") + 1);
    const message = isPublic
      ? `This ring is private, whatever the ACL says. Send no public ACL (s3cmd copies that of the source, ` +
        `unless it gets --acl-private); or to let everybody read it, use \`ring public ${place}\``
      : "Everybody can read from a ring without a secret, whatever the ACL says";
    throw new S3Error("AccessControlListNotSupported", message);
  }

  /**
   * Checks an upload with the ACL `private`. Without a site folder the bucket decides, as many clients send that by
   * default.
   *
   * @throws {S3Error} If it is for a public folder of a ring with a site folder.
   */
  checkPrivateUpload(name: string): void {
    const privacy = this.#backend.privacy.now;
    if (privacy.site === undefined || !isPublished(privacy, name)) return;
    const message = "Everybody reads this bucket: send the ACL public-read or none, or use another bucket";
    throw new S3Error("AccessControlListNotSupported", message);
  }

  /** @throws {S3Error} If there is no such bucket. */
  async check(bucket: string): Promise<void> {
    if (await this.#files.isFolder(bucket)) return;
    throw new S3Error("NoSuchBucket", "There is no such bucket; create it first");
  }

  /**
   * Prepares a write to a bucket: marks it, if it has no marker.
   *
   * @throws {S3Error} If there is no such bucket.
   */
  async open(bucket: string): Promise<void> {
    const marker = lookHere(this.#backend, internalNames.markers + bucket, { isGuess: true });
    if (typeof marker === "object") return;
    await this.check(bucket);
    if (marker === "missing") await this.#mark(bucket);
  }

  /** Stores a marker. Without `access`, keeps a marker that already exists. */
  async #mark(bucket: string, access?: { readonly isPrivate: boolean }): Promise<void> {
    const answer = await markFolder(this.#backend, `${bucket}/`, access);
    // Another server may have marked it at the same moment.
    if (answer.status >= 300 && answer.status !== 412) {
      throw errorOfStatus(answer.status, answer.error);
    }
  }

  /**
   * Makes a bucket. Also succeeds if the bucket exists, because clients do not check this first.
   *
   * @throws {S3Error} If the client expects a private bucket, and the folder is public: it may be a site. Clients that
   * make their bucket before each upload go on after this error.
   */
  async make(bucket: string, { isPublic }: { readonly isPublic: boolean }): Promise<Reply> {
    const { hasSecret } = this.#access;
    if (isPublic) this.checkAccess(`${bucket}/`, true);
    const { site, published } = this.#backend.privacy.now;
    const isKept = site !== undefined && published?.includes(`${bucket}/`);
    if (!isKept && !await this.#files.isFolder(bucket)) {
      if (!newName.test(bucket) || ipAddress.test(bucket)) {
        const message = "The name of a bucket has 3 to 63 lower-case letters, digits, dots and " +
          "hyphens, begins and ends with a letter or digit, and is no IP address";
        throw new S3Error("InvalidBucketName", message);
      }
      await this.#mark(bucket, { isPrivate: hasSecret && !isPublic });
    } else if (hasSecret && !isPublic && this.isPublic(bucket)) {
      const remedy = site === `${bucket}/` ? "" : `, or make it private with \`ring private ${bucket}/\``;
      const message = `This folder exists, and everybody can read it: choose another name${remedy}`;
      throw new S3Error("BucketAlreadyOwnedByYou", message);
    }
    return { status: 200, headers: { "Location": `/${encodeURIComponent(bucket)}` } };
  }

  /** Deletes a bucket without objects. */
  async delete(bucket: string): Promise<Reply> {
    if (this.#access.isAppendOnly) {
      throw new S3Error("AccessDenied", "This server deletes nothing");
    }
    await this.check(bucket);
    const all = { bucket, prefix: "", delimiter: "", after: "", max: 1 };
    if ((await listKeys(this.#backend, all)).entries.length > 0) {
      throw new S3Error("BucketNotEmpty", "The bucket has objects: delete them first");
    }
    if (this.#backend.privacy.now.site !== undefined && this.isPublic(bucket)) {
      const remedy = this.#backend.privacy.now.site === `${bucket}/`
        ? "it is the site"
        : `first run \`ring private ${bucket}/\``;
      throw new S3Error("InvalidBucketState", `A public bucket cannot be deleted: ${remedy}`);
    }
    const markers = await Array.fromAsync(this.#files.filesIn(`${internalNames.markers}${bucket}/`));
    for (const name of [...markers.map(({ name }) => name), internalNames.markers + bucket]) {
      const { answer } = await this.#backend.request({ type: "DELETE", item: name });
      if (answer.status >= 300 && answer.status !== 404) {
        throw errorOfStatus(answer.status, answer.error);
      }
    }
    return { status: 204 };
  }

  /** Lists the buckets of the client. */
  async list(ask: S3Request): Promise<Reply> {
    if (!this.#access.isOwner) return replyBuckets([]);
    const max = numberIn(ask, "max-buckets", { absent: listedMax, max: listedMax });
    const prefix = ask.query.get("prefix") ?? "";
    const found: { name: string; modified: number }[] = [];
    const start = ask.query.get("continuation-token") ?? "";
    for await (const { type, name, modified } of this.#files.childrenOf("", start)) {
      if (type === "folder" && name.startsWith(prefix)) found.push({ name, modified });
      // One more than asked for, to know whether there are more.
      if (found.length > max) break;
    }
    const shown = found.slice(0, max);
    const next = found.length > max && max > 0 ? shown.at(-1)?.name : undefined;
    return replyBuckets(shown, next);
  }
}

function replyBuckets(found: readonly { readonly name: string; readonly modified: number }[], next?: string): Reply {
  const buckets = found.map(({ name, modified }) =>
    writeParent(
      "Bucket",
      writeLeaf("Name", name.slice(0, -1)),
      writeLeaf("CreationDate", new Date(modified).toISOString()),
    )
  );
  return xmlReply(
    "ListAllMyBucketsResult",
    writeParent("Owner", owner),
    writeParent("Buckets", ...buckets),
    writeLeaf("ContinuationToken", next),
  );
}

/** The error for an ACL that an object in a mounted folder would need. */
export function noAclInMount(): S3Error {
  const message = "An object in a mounted folder has no ACL of its own: change that of its bucket";
  return new S3Error("AccessControlListNotSupported", message);
}
