/** The note of a link: says that its file or folder is gone, or has come back (`lib/server/access/link_ends.ts`). */
import { isStamp, type Stamp } from "../../ring/stamp.ts";
import { isJsonObject } from "../wire/frame.ts";
import { ownNames } from "./own_files.ts";

/** The content of a note. */
export interface LinkNote {
  /** The stamp of the key: a later key of the same name is another link. */
  readonly key: Stamp;
  /** The stamp of the deletion that has ended the link. */
  readonly ended?: Stamp | undefined;
  /** The ID of the command of that deletion, if it is known. Its undo also brings back a folder without files. */
  readonly command?: string | undefined;
  /** The stamp of the last write that has brought its files back. */
  readonly resumed?: Stamp | undefined;
  /** The earlier ends, each with the write that has undone it. Files from between the two belong to another folder. */
  readonly pauses?: readonly (readonly [ended: Stamp, resumed: Stamp])[] | undefined;
}

/** The file with the note of a link. */
export function linkNoteOf(name: string): string {
  return ownNames.linkNotes + name;
}

export function encodeLinkNote(note: LinkNote): Uint8Array<ArrayBuffer> {
  return new TextEncoder().encode(`${JSON.stringify({ version: 1, ...note })}\n`);
}

/** Reads the note of the key with this stamp; `undefined` if it is that of another key. A damaged note ends the link. */
export function decodeLinkNote(text: string, key: Stamp): LinkNote | undefined {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  if (!isJsonObject(value)) return { key, ended: key };
  if (value.key !== key) return undefined;
  const command = typeof value.command === "string" ? value.command : undefined;
  const pauses = (Array.isArray(value.pauses) ? value.pauses : []).flatMap((pause) => {
    const [ended, resumed] = Array.isArray(pause) ? pause.map(stampIn) : [];
    return ended === undefined || resumed === undefined ? [] : [[ended, resumed] as const];
  });
  return { key, ended: stampIn(value.ended), command, resumed: stampIn(value.resumed), pauses };
}

function stampIn(value: unknown): Stamp | undefined {
  return typeof value === "string" && isStamp(value) ? value : undefined;
}
