/** The kinds of first files (`first_files.ts`), and which of them a server gets and keeps first. */
import { type FileRecord, internalFolder } from "../file_record.ts";

/** Whether a file has rules for the other files of a site. */
export function isRuleFile(name: string): boolean {
  return /(?:^|\/)_(?:headers|redirects)$/.test(name);
}

/** Whether a file decides who may read others. */
export function isPermission({ name }: Pick<FileRecord, "name">): boolean {
  return name.startsWith(internalFolder) || isRuleFile(name);
}

/** The content types of pages, styles, scripts, and the data and fonts that they load. */
const pageTypes = /^font\/|^[^;]*\b(?:x?html|css|javascript|json|wasm|svg)\b/;

/** Whether a page works without a file, such as a photo, a video or a download. */
export function isMedia(record: FileRecord): boolean {
  return record.deleted !== true && !isPermission(record) && !pageTypes.test(record.contentType);
}

/** The order in which first files get the line and the disk: permissions, pages, media; of each, the smallest first. */
export function compareUrgency(a: FileRecord, b: FileRecord): number {
  const rankOf = (record: FileRecord) => isPermission(record) ? 0 : isMedia(record) ? 2 : 1;
  return rankOf(a) - rankOf(b) || a.size - b.size;
}
