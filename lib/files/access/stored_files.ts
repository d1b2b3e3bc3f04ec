/**
 * The view of visitors at a server that lacks files, in a ring without a site folder.
 *
 * Any public file of such a ring may be a part of a site. Nothing fetches its pages first, or keeps space for them, so
 * one deploy that does not fit would take the site down with its holder. Visitors therefore get the stored files in
 * place of the due ones that no live server has. A file that is private in either record stays closed.
 */
import { describeFile, exists, type FileRecord } from "../../ring/file_record.ts";
import type { Answered } from "../../storage/store.ts";
import type { Files } from "../backend.ts";
import { isDue, isUnstored } from "../missing.ts";
import { overlay } from "../view.ts";
import { aclOf } from "./private_folders.ts";

/** A view without the private due records. */
export function storedFiles(files: Files): Files {
  const look = (name: string): FileRecord | undefined => {
    const newest = files.look(name);
    return isDue(files, name) && aclOf(newest) !== "private" ? files.server.lookStored(name) : newest;
  };
  // A new file has no stored one. It exists, so a request for it gets 503, and not 404.
  const isNew = (name: string) => !exists(look(name)) && exists(files.look(name));
  return overlay(files, {
    look,
    request: (ask, options) =>
      ask.type === "GET" && !ask.bodyLost && isUnstored(files, ask.item) && !isNew(ask.item)
        ? Promise.resolve(open(files, { item: ask.item, record: look(ask.item) }))
        : files.request(ask, options),
  });
}

function open(files: Files, { item, record }: { item: string; record: FileRecord | undefined }): Answered {
  const answer = { type: "GET", item } as const;
  if (record === undefined || record.deleted) {
    return { answer: { ...answer, status: 404, error: "This server has no file of this name" } };
  }
  const body = files.openBody(record.sha256);
  return body === undefined
    ? {
      answer: {
        ...answer,
        status: 503,
        error: "Only a server that is off has this file; try again when that server is back",
      },
    }
    : { answer: { ...answer, status: 200, ...describeFile(record) }, body, more: record.more };
}
