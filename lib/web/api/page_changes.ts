/**
 * Decides which clients are told that a stored record changes more than one file in the web UI. These events have no
 * data: the page asks again, and gets only what its user may read.
 */
import type { Key } from "../../files/access/key.ts";
import { internalNames, kindOf, placeOf } from "../../protocol/internal_files/names.ts";
import { publishedPathOf } from "../../protocol/internal_files/privacy.ts";
import type { Topic } from "../../protocol/page_topics.ts";
import { factOf, type Move } from "../../protocol/records/facts.ts";
import { folderAbove, isHeadersFile } from "../../protocol/records/name.ts";
import type { FileRecord } from "../../ring/file_record.ts";

type Stored = Pick<FileRecord, "name" | "more" | "deleted">;

/** The clients of one stream. */
export interface Audience {
  /** Whether they have the secret, or the ring has none. */
  readonly isOwner: boolean;
  readonly key: Key | undefined;
  /** Whether they may not read a file or a folder. */
  readonly isClosed: (name: string) => boolean;
}

/** The kinds of internal files that only the owner's page shows. */
const ownerKinds: Readonly<Partial<Record<Topic, readonly (keyof typeof internalNames)[]>>> = {
  folder: ["mounts"],
  share: ["keys", "linkNotes", "linkMoves", "linkTimes", "logins", "computers", "computerUses", "invitations"],
  // A preview is a staged list.
  past: ["deploys", "deployRecords", "previewNames", "previewEnds", "staged", "lastCommands"],
  status: ["mirrors", "dismissed", "certificates", "domains", "sites"],
};

const ownerTopics = new Map(
  Object.entries(ownerKinds).flatMap(([topic, kinds]) => kinds.map((kind) => [internalNames[kind], topic as Topic])),
);

/** The topic that a record changes for these clients; `undefined` if there is none, or they may not know. */
export function topicOf(record: Stored, audience: Audience): Topic | undefined {
  const { isOwner, key, isClosed } = audience;
  const place = readersChangedBy(record);
  if (place !== undefined) return seesReadersOf(place, audience) ? "folder" : undefined;
  const { prefix = "" } = kindOf(record.name) ?? {};
  if (prefix !== internalNames.purges) return isOwner ? ownerTopics.get(prefix) : undefined;
  const purged = record.name.slice(prefix.length);
  return (isOwner || key?.mayWrite(purged)) && !isClosed(purged) ? "past" : undefined;
}

/** The move between two folders that has written a tombstone, if these clients may know both folders. */
export function folderMoveOf(record: Stored, { isOwner, key, isClosed }: Audience): Move | undefined {
  const move = record.deleted ? factOf(record, "moved") : undefined;
  // A link follows its folder by itself.
  if (move === undefined || key?.isLink) return undefined;
  const isKnown = (folder: string) => folder.endsWith("/") && (isOwner || key?.mayWrite(folder)) && !isClosed(folder);
  return isKnown(move.from) && isKnown(move.to) ? { from: move.from, to: move.to } : undefined;
}

/** The file or the folder that a record may have given other readers, or made or removed as an empty folder. */
function readersChangedBy(record: Stored): string | undefined {
  const { name } = record;
  const { prefix } = kindOf(name) ?? {};
  if (prefix === internalNames.markers) return placeOf(name);
  if (prefix === internalNames.privacy) return publishedPathOf(name) ?? "";
  if (prefix !== undefined) return undefined;
  if (isHeadersFile(name)) return folderAbove(name);
  return factOf(record, "acl") === undefined ? undefined : name;
}

function seesReadersOf(place: string, { key, isClosed }: Audience): boolean {
  if (!isClosed(place)) return true;
  // The folders of a key have the readers of the folders around them.
  if (key !== undefined) return /(^|\/)$/.test(place) && key.leadsFrom(place);
  // The path has just left the list that a visitor sees.
  return place === "" || !isClosed(folderAbove(place));
}
