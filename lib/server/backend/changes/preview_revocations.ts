/**
 * The revocations of previews before their week is over. A preview ends if somebody withdraws it, or a later one of its
 * name, and with the key or the computer that has made it.
 *
 * A withdrawal is an internal file, so a server that was away gets it, too. All previews of a name share that file.
 */
import { hash } from "node:crypto";
import { Computers } from "../../../files/access/computers.ts";
import type { Files } from "../../../files/backend.ts";
import { withoutRequester } from "../../../files/client_changes.ts";
import { receiveBytes } from "../../../files/file_request.ts";
import { findFile } from "../../../files/find_file.ts";
import { listOrEmpty } from "../../../files/walk.ts";
import type { PreviewFacts } from "../../../protocol/change_list.ts";
import { internalNames } from "../../../protocol/internal_files/names.ts";
import { factOf, withFacts } from "../../../protocol/records/facts.ts";
import type { FileAnswer } from "../../../protocol/requests.ts";
import { pageRecordsMax } from "../../../ring/file_record.ts";
import type { BodyName } from "../../../ring/step.ts";

/** How many files of expired previews one withdrawal deletes. */
const expiredMax = 4;

/** A preview whose list is on this server's disk. */
export interface FoundPreview {
  readonly list: BodyName;
  readonly facts: PreviewFacts;
}

export class PreviewRevocations {
  readonly #backend: Files;
  readonly #computers: Computers;

  constructor(backend: Files) {
    [this.#backend, this.#computers] = [backend, new Computers(backend)];
  }

  /**
   * Returns why a preview has ended; `undefined` if it has not.
   *
   * @throws {ResourceError} if this server may have missed the end, and cannot ask the others.
   */
  async find(preview: FoundPreview): Promise<string | undefined> {
    const { until = 0, by = "", keyStamp, computerId } = preview.facts;
    const find = (name: string) => findFile(this.#backend, name, { isGuess: true, skipsBody: true });
    const withdrawal = await find(fileOf(preview));
    if (withdrawal && until <= (factOf(withdrawal, "endsPreviews") ?? 0)) return "This preview was ended";
    if (keyStamp !== undefined && (await find(internalNames.keys + by))?.stamp !== keyStamp) {
      return "This preview has ended, as the key that made it was revoked or replaced";
    }
    const isForgotten = computerId !== undefined && await this.#computers.findActive(computerId) === undefined;
    return isForgotten ? "This preview has ended with the access of the computer that made it" : undefined;
  }

  /** Revokes a preview that has not ended, and the earlier ones of its name. */
  async withdraw(preview: FoundPreview): Promise<FileAnswer> {
    const backend = this.#backend;
    const more = withFacts(undefined, { endsPreviews: preview.facts.until });
    const { answer } = await backend.request({ ...await receiveBytes(backend, fileOf(preview)), more });
    if (answer.status < 300) await withoutRequester(() => this.#deleteExpired());
    return answer;
  }

  async #deleteExpired(): Promise<void> {
    const files = await listOrEmpty(this.#backend, { prefix: internalNames.previewEnds, limit: pageRecordsMax });
    const expired = files.filter((file) => (factOf(file, "endsPreviews") ?? 0) < Date.now());
    for (const { name, stamp } of expired.slice(0, expiredMax)) {
      await this.#backend.request({ type: "DELETE", item: name, replaces: stamp });
    }
  }
}

function fileOf({ list, facts: { folder = "", name } }: FoundPreview): string {
  return internalNames.previewEnds + (name === undefined ? list.sha256 : hash("sha256", folder + name));
}
