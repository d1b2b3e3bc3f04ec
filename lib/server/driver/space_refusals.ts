/**
 * The answers to a write that has no space. All say "no room left", which clients look for. Those to a restore advise
 * no purge. Only a known client that may read a folder learns its name.
 */
import type { Refusal } from "../../files/backend.ts";
import { currentRequester } from "../../files/client_changes.ts";
import { bringsBack } from "../../protocol/records/command_kind.ts";
import { quoteFolder, quotePath } from "../../protocol/records/name.ts";
import { utcText } from "../../ring/utc_text.ts";
import { sizeText } from "../../runtime/counts.ts";
import { FileTooLargeError, type Lack, type NewBody, StoreFullError } from "../../storage/store.ts";
import { fullDiskRefusal, isTooManyOpenFiles } from "../../storage/system/disk_error.ts";
import type { Driver } from "./driver.ts";

type StoreReader = Pick<Driver, "read">;

/** The answer to a PUT that does not fit on this server. */
export function refusalForLack(lack: Lack, driver: StoreReader): Refusal {
  const error = lack === "quota"
    ? "This server has no room left within its quota: delete files, or raise --max-bytes or --max-files"
    : describeProtection(driver, { isCause: lack === "protection" }) ?? describeFullDisk(driver);
  return { status: 507, error };
}

/**
 * Admits the upload of a missing file as a spare copy (`site_reserve.ts`), or refuses it. Dispose of the admission when
 * the upload has ended.
 */
export function admitMissing(name: string, { known, freshness, reserve }: Driver): Disposable | Refusal {
  // The file may have arrived from another client meanwhile. The files of the site may use its reserve.
  const record = freshness.isFirstFile(name) ? undefined : known.newest(name, undefined);
  const release = record === undefined ? () => {} : reserve.admit(record);
  if (release !== undefined) return { [Symbol.dispose]: release };
  return { status: 507, error: "This server has no room left beside its reserve for the site (--site-reserve)" };
}

/** The answer to small files that would take the space of versions, although the rest of their change cannot fit. */
export function refuseSmallFiles(files: Pick<NewBody, "size" | "following">, driver: StoreReader): Refusal | undefined {
  const fits = !files.following || driver.read((store) => store.canHold({ ...files, isInline: true }));
  return fits ? undefined : refusalForLack("disk", driver);
}

/**
 * The reason for a refusal and the ways out, if protected copies take space. Notes the refusal for the status.
 * `isCause` if the copies are known to have caused it.
 */
export function describeProtection(driver: StoreReader, { isCause = false } = {}): string | undefined {
  const { places, ms, hasQuota } = driver.read(({ protection }) => {
    const { places, ms, hasQuota } = protection;
    if (places.length > 0 || isCause) protection.refusedAt = Date.now();
    return { places, ms, hasQuota };
  });
  if (places.length === 0 && !isCause) return undefined;
  const enlarge = `give it more disk space (${hasQuota ? "--max-bytes, or a larger disk" : "a larger disk"})`;
  if (ms > 0) {
    return "This server has no room left, because --keep-at-least protects deleted and overwritten files. If they " +
      "were changed by mistake, see `ring log`, and run `ring undo`. Otherwise " +
      `${enlarge}, wait until the protection ends, or shorten it`;
  }
  const client = currentRequester();
  if (places.length === 0) {
    return `This server has no room left for this file beside the last copy of the one that it replaces: ${enlarge}`;
  }
  const largest = places.find(({ place }) =>
    client !== undefined && !client.isGuest && client.mayRead?.(place) !== false
  );
  if (largest === undefined || bringsBack(client ?? {})) {
    return "This server has no room left, as it protects recently deleted and overwritten files. " +
      `Its owner can ${enlarge}, or see \`ring status\``;
  }
  const { place, areDeleted, bytes, lastEnded } = largest;
  const until = driver.read(({ protection }) => protection.endFor(lastEnded));
  return `This server has no room left. It protects ${sizeText(bytes)} of ${areDeleted ? "deleted" : "overwritten"} ` +
    `files in ${quotePath(place)} until ${utcText(until)}, so that they can be restored. To free that ` +
    `space now, and lose them: \`ring purge ${quoteFolder(place)} ${
      areDeleted ? "--deleted" : "--older"
    }\`. Or ${enlarge}`;
}

function describeFullDisk(driver: StoreReader): string {
  const bytes = driver.read((store) => store.deletedBytes);
  const deleted = `. Deleted files take ${sizeText(bytes)}, but are evicted only for an upload of known size that ` +
    "then fits";
  return fullDiskRefusal.error + (bytes > 0 ? deleted : "");
}

/** The answer if the store cannot take a body now, but works; `undefined` for other errors. */
export function storeRefusal(error: unknown, driver: StoreReader): Refusal | undefined {
  if (error instanceof FileTooLargeError) {
    return { status: 507, error: "The file is too large for the file system of this server's disk" };
  }
  if (error instanceof StoreFullError) return refusalForLack("disk", driver);
  if (!isTooManyOpenFiles(error)) return undefined;
  return { status: 503, error: "This server has too many open files; try again" };
}
