/**
 * Finds the page of records with which a server answers a COMPARE (`lib/ring/repair/pull.ts`).
 *
 * All records are compared by the digests of their buckets, which a store keeps up to date. Buckets are chosen by the
 * hash of a name, so each has files of every folder. The records in some paths, such as the site, are therefore
 * compared in the order of their names, by a digest for each page. That reads no record outside these paths.
 */
import { hash } from "node:crypto";
import type { EffectOf, ResultOf } from "../ring/effects.ts";
import { type FileRecord, pageOf } from "../ring/file_record.ts";
import { pageDigestsMax } from "../ring/message.ts";
import type { PathRange } from "../ring/step.ts";
import type { Store } from "./store.ts";
import { compareName } from "./store_rules.ts";

/** The part of a store that a comparison reads. */
export type ComparedStore = Pick<Store, "look" | "scan" | "digests" | "compare">;

/** `limit` is the number of records in a page. */
type PagedRange = PathRange & { readonly limit: number };

/** The next page of the records in which a store may differ from another one. */
export function comparePage(
  store: ComparedStore,
  { digests, after, limit, within }: Omit<EffectOf<"compare">, "type" | "token">,
): ResultOf<"compared"> {
  // One more than asked for, to know whether there are more.
  if (within === undefined) return resultOf(store.compare({ digests, after, limit: limit + 1 }), limit);
  if (digests === store.digests()) return { records: [] };
  let next = after;
  for (const theirs of within.pages) {
    const page = readPage(store, { places: within.places, after: next, limit });
    if (digestOf(page.records) !== theirs) return page;
    if (page.next === undefined) return { records: [] };
    next = page.next;
  }
  return { records: [], next };
}

/** The digests of the next pages in some paths: at least one. */
export function pageDigests(store: ComparedStore, range: PagedRange): readonly string[] {
  const digests: string[] = [];
  for (let after: string | undefined = range.after; after !== undefined && digests.length < pageDigestsMax;) {
    const { records, next } = readPage(store, { ...range, after });
    digests.push(digestOf(records));
    after = next;
  }
  return digests;
}

function readPage(store: ComparedStore, { places, after, limit }: PagedRange): ResultOf<"compared"> {
  const found: FileRecord[] = [];
  for (const place of [...places].sort(compareName)) {
    if (found.length > limit) break;
    if (place.endsWith("/")) {
      found.push(...store.scan({ prefix: place, after, limit: limit + 1 - found.length, tombstones: true }));
    } else if (compareName(place, after) > 0) {
      const record = store.look(place);
      if (record !== undefined) found.push(record);
    }
  }
  return resultOf(found, limit);
}

function resultOf(found: readonly FileRecord[], limit: number): ResultOf<"compared"> {
  const records = pageOf(found, limit);
  const next = found.length > records.length ? records.at(-1)?.name : undefined;
  return { records, ...(next === undefined ? {} : { next }) };
}

function digestOf(records: readonly FileRecord[]): string {
  return hash("sha256", records.map(({ name, stamp, sha256 }) => `${name}\0${stamp}\0${sha256}`).join("\0"), "hex");
}
