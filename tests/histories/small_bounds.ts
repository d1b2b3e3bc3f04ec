/**
 * Small bounds: with `--small-bounds`, the product's memories, pages and batches hold only a handful. So a history with
 * a dozen files takes the paths of a ring with 200,000. `plant.ts` sets them while a player loads its modules.
 *
 * A bound belongs here if the result has to be the same beyond it. Bounds beyond which a request is refused, or which
 * users can see, such as the number of versions of a file, stay as they are.
 */

/** The values of constants, by their names. A string is code. */
export type Constants = Readonly<Record<string, number | string>>;

/** The bounds, by their files below `lib/`. */
export const smallBounds: Readonly<Record<string, Constants>> = {
  // The wire. Some pages have half as many records.
  "ring/file_record.ts": { pageRecordsMax: 4, packedFilesMax: 3 },
  "protocol/wire/computer_messages.ts": { accessRowsMax: 2 },
  "protocol/wire/history_messages.ts": { logCommandsMax: 3 },
  "protocol/wire/shared_texts.ts": { textsMax: 2 },

  // Replication and repair
  "ring/repair/tombstone_gc.ts": { collectRecordsMax: 2 },
  "ring/replication/fetch_queues.ts": { smallFetchesMax: 2, largeFetchesMax: 1 },
  "ring/replication/writes.ts": { writesMax: 2 },
  "server/repair/missed_versions.ts": { fetchesMax: 2, batchVersionsMax: 2 },
  "server/peers/page_bodies.ts": { pageBodyBytesMax: 100 },
  "server/peers/bodies/chunk_lists.ts": { pagesMax: 1, basesMax: 1 },
  "server/repair/lost_bodies.ts": { repairNamesMax: 2 },
  "server/repair/scrub.ts": { stepRecordsMax: 2 },

  // The store
  "storage/disk/change_writer.ts": { appliedRecords: "{ first: 2, min: 1, max: 3 }" },
  "storage/space/batch_writer.ts": { fewRecords: 1 },
  "storage/pending_records.ts": { pageRecordsMax: 2 },
  "storage/database/record_table.ts": {
    bodyRowsMax: 2,
    searchedNames: 3,
    searchedRows: 3,
    foundFiles: 2,
    searchedHashes: 2,
  },
  "storage/damage/salvage.ts": { batchRows: 2 },
  "storage/sorted_list.ts": { partItemsMax: 4 },
  "storage/versions/version_choice.ts": { censusStep: 3 },
  "storage/database/version_dropper.ts": { checkedEntries: 2 },
  "storage/versions/version_rules.ts": { dropStep: 2 },
  "storage/versions/version_gaps.ts": { gapNamesMax: 2 },
  "storage/database/staged_files.ts": { countedRows: 2 },
  "storage/versions/version_trimmer.ts": { dropsAtOnce: 2 },

  // The server
  "server/backend/change_feed.ts": { watchedNamesMax: 4, answeredNamesMax: 2 },
  "server/ports/answer_queue.ts": { pipelineMax: 3 },
  "server/driver/write_queue.ts": { batchWritesMax: 2 },
  "server/driver/file_versions.ts": { changedNamesMax: 2, recentBytesMax: 1000, listedBytesMax: 1000 },
  "server/backend/status_answers.ts": { countedRecords: 2 },
  "server/driver/change_lists.ts": { fetchesMax: 2, rememberedBytesMax: 500 },
  "server/backend/changes/site_changes.ts": { shortListBytesMax: 500 },
  "server/backend/changes/stored_previews.ts": { lookedAtOnce: 2 },
  "server/access/known_links.ts": { pageRecords: 2 },
  "server/access/marked_files.ts": { markedNamesMax: 3 },
  "server/conversions/ring_records.ts": { pageRecords: 2 },
  "server/backend/folders.ts": { keptBytesMax: 2000 },
  "server/backend/ring_files.ts": { scannedRecordsMax: 2 },
  "features/buckets/key_order.ts": { pageKeysMax: 2 },
  "features/s3/object_index.ts": { writesMax: 2 },

  // Files, their readers and their past
  "files/access/private_folders.ts": { knownMax: 2 },
  "files/access/recent_answers.ts": { answersMax: 2 },
  "files/access/rule_files.ts": { pastHeadersMax: 1 },
  "files/change.ts": { linesAtOnce: 2, changesAtOnce: 2 },
  "files/history/command_list.ts": { unlistedMax: 2 },
  "files/file_cache.ts": { cacheBytesMax: 4000, namesMax: 4 },
  "files/versions/versions.ts": { readRecordsMax: 2 },
  "files/history/command_log.ts": { emptyReadsMax: 2, plannedAtOnce: 2 },
  "files/history/plan_answer.ts": { checkedAtOnce: 2 },
  "files/history/undo_plan.ts": { plannedMax: 2 },
  "files/site/site_headers.ts": { keptMax: 2 },
  "files/uploads/parts.ts": { sweptRecords: 2 },
  "files/walk.ts": { pageRecords: 2 },

  // HTTP
  "web/auth/keys.ts": { knownMax: 1 },
  "web/files/body_cache.ts": { keptBytesMax: 100_000, lentBytesMax: 100_000 },
  "web/files/content_coding.ts": { keptBytesMax: 4000, checksMax: 2 },
  "web/files/packed_puts.ts": { conditionalAtOnceMax: 2 },
  "web/http/quick_reader.ts": { keptBytesMax: 4000, seenMax: 4 },
  "web/files/restic.ts": { pageRecords: 2 },
  "features/s3/deletions.ts": { objectsAtOnce: 2 },
  "features/s3/merged_keys.ts": { groupedRecords: 2 },
  "features/photos/albums.ts": { pageFiles: 2 },
  "web/api/folder.ts": { countedAtOnce: 2 },
  "features/photos/archives.ts": { crcsMax: 2 },
  "features/photos/dates.ts": { rememberedMax: 2 },
  "features/photos/held_back.ts": { rememberedMax: 2, listedFiles: 3, checkedFiles: 2 },

  // The commands
  "features/backup/cli/restore_backup.ts": { ownAtOnce: 2 },
  "sync/access/readers_report.ts": { pathsMax: 2, othersPerPath: 1 },
  "sync/folder/backup_list.ts": { linesAtOnce: 2 },
  "sync/folder/disk_syncs.ts": { syncsAtOnce: 2 },
  "sync/deploy/deploy_list.ts": { listedFilesMin: 2 },
  "sync/folder/excluded_files.ts": { requestsMax: 2 },
  "sync/folder/known_hashes.ts": { filesMax: 3, foldersMax: 2 },
  "sync/folder/read_file.ts": { keptBytesMax: 1500 },
  "sync/receive.ts": { pipelinedMax: 3, pipelinedMin: 1, smallFilesMin: 2, requestsAtOnce: 2 },
  "sync/send/packs.ts": { packsMax: 2 },

  // The mirror
  "sync/folder/folder_watcher.ts": { burstEvents: 6, foundPathsMax: 4, overflowEvents: 12 },
  "sync/folder/watched_tree.ts": { singleWatchesMax: 3 },
  "features/mirror/note/bookkeeping.ts": { savedNamesMax: 2 },
  "features/mirror/act/folder_changes.ts": { copiesAtOnceMax: 2, lanesMax: 2, provenAtOnceMax: 2 },
  "features/mirror/notice/mirrored_folder.ts": { slicedNames: 4 },
  "features/mirror/wait/turn_budget.ts": { plannedFilesMax: 3 },
  "features/mirror/report/notes.ts": { notedMax: 3 },
  "features/mirror/act/ring_changes.ts": { losersAtOnceMax: 1 },
  "features/mirror/observe/ring_versions.ts": { askedAtOnceMax: 2 },
  "features/mirror/note/state.ts": { pageNames: 2 },
  "features/mirror/act/transfers.ts": { batchFilesMax: 3 },
};

/**
 * Gives constants at the top of a module other values.
 *
 * @throws {Error} If the text lacks one of them.
 */
export function withConstants(text: string, constants: Constants): string {
  return Object.entries(constants).reduce((patched, [name, value]) => {
    const declaration = new RegExp(`^((?:export )?const ${name} = )[^;]+;`, "m");
    if (!declaration.test(patched)) throw new Error(`There is no constant ${name}: correct small_bounds.ts`);
    return patched.replace(declaration, (_, start) => `${start}${value};`);
  }, text);
}
