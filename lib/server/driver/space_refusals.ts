/**
 * The answers to a write that has no space. Those to a restore advise
 * no purge. Only a known client that may read a folder learns its name.
 */
import type { Refusal } from "../../files/backend.ts";
import { currentRequester } from "../../files/client_changes.ts";
import { explain } from "../../protocol/advice.ts";
import type { Arguments, Explained } from "../../protocol/codes.ts";
import { bringsBack } from "../../protocol/records/command_kind.ts";
import { quotePath } from "../../protocol/records/name.ts";
import { utcText } from "../../ring/utc_text.ts";
import { sizeText } from "../../runtime/counts.ts";
import { FileTooLargeError, type Lack, type NewBody, StoreFullError } from "../../storage/store.ts";
import { fullDiskRefusal, isTooManyOpenFiles } from "../../storage/system/disk_error.ts";
import type { Driver } from "./driver.ts";

type StoreReader = Pick<Driver, "read">;

/** The answer to a PUT that does not fit on this server. */
export function refusalForLack(lack: Lack, driver: StoreReader): Refusal {
  const reason = lack === "quota"
    ? explain("This server has no room left within its quota", { code: "noSpace", args: { limit: "quota" } })
    : describeProtection(driver, { isCause: lack === "protection" }) ?? describeFullDisk(driver);
  return { status: 507, ...reason };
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
  const error = "This server has no room left beside its reserve for the site (--site-reserve)";
  return { status: 507, ...explain(error, { code: "noSpace", args: { limit: "reserve" } }) };
}

/** The answer to small files that would take the space of versions, although the rest of their change cannot fit. */
export function refuseSmallFiles(files: Pick<NewBody, "size" | "following">, driver: StoreReader): Refusal | undefined {
  const fits = !files.following || driver.read((store) => store.canHold({ ...files, isInline: true }));
  return fits ? undefined : refusalForLack("disk", driver);
}

/**
 * The reason for a refusal, if protected copies take space. Notes the refusal for the status.
 * `isCause` if the copies are known to have caused it.
 */
export function describeProtection(driver: StoreReader, { isCause = false } = {}): Explained | undefined {
  const { places, ms, hasQuota } = driver.read(({ protection }) => {
    const { places, ms, hasQuota } = protection;
    if (places.length > 0 || isCause) protection.refusedAt = Date.now();
    return { places, ms, hasQuota };
  });
  if (places.length === 0 && !isCause) return undefined;
  const refuse = (reason: string, args: Omit<Arguments["protectedSpace"], "hasQuota">) =>
    explain(`This server has no room left${reason}`, { code: "protectedSpace", args: { ...args, hasQuota } });
  if (ms > 0) return refuse(", because --keep-at-least protects deleted and overwritten files", { by: "keepAtLeast" });
  if (places.length === 0) {
    return refuse(" for this file beside the last copy of the one that it replaces", { by: "lastCopy" });
  }
  const client = currentRequester();
  const largest = places.find(({ place }) =>
    client !== undefined && !client.isGuest && client.mayRead?.(place) !== false
  );
  if (largest === undefined || bringsBack(client ?? {})) {
    return refuse(", as it protects recently deleted and overwritten files", { by: "recent" });
  }
  const { place, areDeleted, bytes, lastEnded } = largest;
  const until = driver.read(({ protection }) => protection.endFor(lastEnded));
  const by = areDeleted ? "deleted" : "overwritten";
  const files = `${sizeText(bytes)} of ${by} files in ${quotePath(place)}`;
  return refuse(`. It protects ${files} until ${utcText(until)}, so that they can be restored`, { by, folder: place });
}

function describeFullDisk(driver: StoreReader): Explained {
  const bytes = driver.read((store) => store.deletedBytes);
  const deleted = `. Deleted files take ${sizeText(bytes)}, but are evicted only for an upload of known size that ` +
    "then fits";
  return { ...fullDiskRefusal, error: fullDiskRefusal.error + (bytes > 0 ? deleted : "") };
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
