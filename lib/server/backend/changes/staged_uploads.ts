/** Staged uploads: puts the files of a later change into the staging area. */
import type { Files } from "../../../files/backend.ts";
import { bucketRefusal, stagingRequest, type StoredNames } from "../../../files/change.ts";
import { isFile, receiveFile, sourceOf } from "../../../files/file_request.ts";
import { storedContentType, withoutUtf8 } from "../../../protocol/records/content_type.ts";
import type { FileAnswer, PackAnswer, PackedFacts, PackRequest } from "../../../protocol/requests.ts";
import { packType } from "../../../ring/file_record.ts";
import { encodePack, type PackedFile } from "../../../ring/pack.ts";
import { giveWay } from "../../../runtime/turn.ts";
import { sha256Of } from "../../../storage/body.ts";
import { freeSpaceOnly } from "../../../storage/space/staged_need.ts";
import type { RefusalToWrite } from "../../access/client_access.ts";
import type { Driver } from "../../driver/driver.ts";
import { refuseSmallFiles } from "../../driver/space_refusals.ts";
import { freedByCommand, needAtOthers } from "../../peers/bodies/announced_need.ts";
import type { StagedFiles } from "./staged_files.ts";

/** Dependencies of {@linkcode StagedUploads}. */
interface StagedUploadsOptions {
  readonly backend: Files;
  readonly driver: Driver;
  readonly names: StoredNames;
  readonly staged: StagedFiles;
}

/** Answers PACK and KEEP for one server. */
export class StagedUploads {
  readonly #options: StagedUploadsOptions;

  constructor(options: StagedUploadsOptions) {
    this.#options = options;
  }

  /** Whether the ring has no file of this name yet. */
  isNew(name: string): boolean {
    return !isFile({ store: this.#options.names, underWay: [] }, name);
  }

  /** Uploads many small files to the staging area; `bytes` has their bodies, one after the other. */
  async keepPack(
    { files, following }: PackRequest,
    { bytes, refusalToWrite }: { bytes: Uint8Array; refusalToWrite: RefusalToWrite | undefined },
  ): Promise<PackAnswer> {
    const { backend, driver } = this.#options;
    const type = "PACK";
    const noSpace = refuseSmallFiles({ size: bytes.length, following }, driver);
    if (noSpace !== undefined) return { type, ...noSpace };
    const packed: PackedFile[] = [];
    const facts: PackedFacts[] = [];
    let at = 0;
    for (const { item: name, size, modified = Date.now() } of files) {
      const refusal = bucketRefusal(backend, name) ?? backend.putRefusal(name, size, freedByCommand());
      if (refusal !== undefined) return { type, ...refusal };
      const body = bytes.subarray(at, at += size);
      const file = { name, size, modified };
      const { sha256, contentType, ...put } = await receiveFile(backend, file, sourceOf(body));
      packed.push({ sha256, size, body });
      const isNew = this.isNew(name);
      facts.push({ sha256, contentType, modified: put.modified ?? modified, isNew });
      await giveWay();
    }
    const body = encodePack(packed);
    const [sha256, size] = [sha256Of(body), body.length];
    const put = { type: "PUT", item: "", sha256, size, contentType: packType, body } as const;
    const need = needAtOthers(backend.server, { size, following });
    const { answer: { status, error } } = await backend.request(stagingRequest(put, need));
    if (status >= 300) return { type, status, ...(error !== undefined && { error }) };
    this.#options.staged.noteUploads(packed, refusalToWrite);
    return { type, status: 200, files: facts };
  }

  /** Keeps a body in the staging area for longer. */
  async keep({ item, sha256 }: { item: string; sha256: string }, refusalToWrite?: RefusalToWrite): Promise<FileAnswer> {
    const record = this.#options.staged.finderFor([{ name: item }], refusalToWrite)(sha256);
    if (record === undefined) {
      return { type: "KEEP", item, status: 404, error: "This server does not have this file" };
    }
    const { size } = record;
    // The body may have been uploaded for a file with another name, and so with another content type. A GET checks
    // whether text is UTF-8.
    const byName = storedContentType(item, { isUtf8: true });
    const withoutCharset = withoutUtf8(byName);
    const contentType = record.contentType === withoutCharset ? withoutCharset : byName;
    const put = { type: "PUT", item, sha256, size, contentType } as const;
    const release = this.#options.driver.read((store) => store.holdVersions([sha256]));
    // The rest of the command may still be refused. A server without space fetches this file for the change.
    const { answer } = await this.#options.backend.request(stagingRequest(put, freeSpaceOnly)).finally(release);
    return { ...answer, type: "KEEP", item, sha256, contentType, isNew: this.isNew(item) };
  }
}
