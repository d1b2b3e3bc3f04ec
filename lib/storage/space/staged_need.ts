/**
 * The need of a staged file: what its command has announced, for the servers that get the file from another one. They
 * evict versions for it by the same rules as the first server (`eviction.ts`).
 */
import type { Facts } from "../../protocol/records/facts.ts";
import type { NewBody } from "../store.ts";

/** The need as records and messages have it. */
export type StagedNeed = Pick<Facts, "following" | "forPreview" | "replacing">;

/** The value of `following` if the first server cannot store the whole folder. JSON has no infinity. */
export const refusedFollowing = Number.MAX_SAFE_INTEGER;

/** The need of a file for which no version is evicted. */
export const freeSpaceOnly: StagedNeed = { following: refusedFollowing };

/** The need as a store takes it. */
export function needOf(
  { following, forPreview, replacing: replaces }: StagedNeed,
): Pick<NewBody, "following" | "forPreview" | "replaces"> {
  return { following: following === refusedFollowing ? Infinity : following, forPreview, replaces };
}
