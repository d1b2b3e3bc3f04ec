/**
 * The answers to a write that has no space. None advises a purge: the write may be part of a restore. All say "no room
 * left", which clients look for.
 */
import type { Refusal } from "../../files/backend.ts";
import { sizeText } from "../../runtime/counts.ts";
import { FileTooLargeError, type Lack, type NewBody, StoreFullError } from "../../storage/store.ts";
import { isTooManyOpenFiles } from "../../storage/system/disk_error.ts";
import type { Driver } from "./driver.ts";

type StoreReader = Pick<Driver, "read">;

/** The answer to a PUT that does not fit on this server. */
export function refusalForLack(lack: Lack, driver: StoreReader): Refusal {
  const protects = lack === "protection" || driver.read((store) => store.protection.bytes > 0);
  const error = lack === "quota"
    ? "This server has no room left within its quota: delete files, or raise --max-bytes or --max-files"
    : (protects ? describeProtection(driver) : undefined) ?? describeFullDisk(driver);
  return { status: 507, error };
}

/** The answer to small files that would take the space of versions, although the rest of their change cannot fit. */
export function refuseSmallFiles(files: Pick<NewBody, "size" | "following">, driver: StoreReader): Refusal | undefined {
  const fits = !files.following || driver.read((store) => store.canHold({ ...files, isInline: true }));
  return fits ? undefined : refusalForLack("disk", driver);
}

/** The reason and the ways out, if `--keep-at-least` has made this server refuse a write. */
export function describeProtection(driver: StoreReader): string | undefined {
  if (!driver.read((store) => store.protection.ms > 0)) return undefined;
  const ways = driver.read((store) => store.protection.hasQuota) ? "--max-bytes, or a larger disk" : "a larger disk";
  return "This server has no room left, because --keep-at-least protects deleted and overwritten files. If they " +
    "were changed by mistake, see `ring log`, and run `ring undo`. Otherwise give it more disk space " +
    `(${ways}), wait until the protection ends, or shorten it`;
}

function describeFullDisk(driver: StoreReader): string {
  const bytes = driver.read((store) => store.deletedBytes);
  const deleted = `. Deleted files take ${sizeText(bytes)}, but are evicted only for an upload of known size that ` +
    "then fits";
  return `There is no room left on this server's disk: free some disk space${bytes > 0 ? deleted : ""}`;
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
