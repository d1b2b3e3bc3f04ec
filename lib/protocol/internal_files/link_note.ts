/**
 * The notes of a link: say that its file or folder is gone, has come back, or has moved
 * (`lib/server/access/link_targets.ts`).
 *
 * A link has a note for each path that it has opened. The note for the path in its key has a file of its own.
 */
import { isStamp, type Stamp } from "../../ring/stamp.ts";
import { ignoring } from "../../runtime/errors.ts";
import { nameError } from "../records/name.ts";
import { isJsonObject, parseFields } from "../wire/frame.ts";
import { internalNames } from "./names.ts";

/** The content of a note. */
export interface LinkNote {
  /** The stamp of the key: a later key of the same name is another link. */
  readonly key: Stamp;
  /** The stamp of the deletion that has ended the link. */
  readonly ended?: Stamp | undefined;
  /** The ID of the command of that deletion, if it is known. Its undo also brings back a folder without files. */
  readonly command?: string | undefined;
  /** The stamp of the last write that has brought its files here. */
  readonly resumed?: Stamp | undefined;
  /** The stamp at which the owner has given this path to the link. Only the history shows it. */
  readonly given?: Stamp | undefined;
  /** The earlier ends, each with the write that has undone it. Files from between the two belong to another folder. */
  readonly pauses?: readonly (readonly [ended: Stamp, resumed: Stamp])[] | undefined;
}

/** The note for a path to which a link has followed its folder. */
export interface MoveNote extends LinkNote {
  readonly place: string;
  readonly resumed: Stamp;
}

/** The file with the note for the path in the key of a link. */
export function linkNoteOf(name: string): string {
  return internalNames.linkNotes + name;
}

/** The file with the notes for its other paths, the latest last. */
export function moveNotesOf(name: string): string {
  return internalNames.linkMoves + name;
}

/** The note for the path that a link has reached last; `undefined` if that is the path in its key. */
export function lastMove(first: LinkNote | undefined, moves: readonly MoveNote[]): MoveNote | undefined {
  const last = moves.at(-1);
  return last !== undefined && last.resumed > (first?.resumed ?? "") ? last : undefined;
}

export function encodeLinkNote(note: LinkNote): Uint8Array<ArrayBuffer> {
  return encode(note);
}

export function encodeMoveNotes(moves: readonly MoveNote[]): Uint8Array<ArrayBuffer> {
  return encode({ moves });
}

/**
 * Reads the note of the key with this stamp; `undefined` if it is that of another key. A damaged note ends the link.
 */
export function decodeLinkNote(text: string, key: Stamp): LinkNote | undefined {
  const value: unknown = ignoring([SyntaxError], () => JSON.parse(text));
  return isJsonObject(value) ? noteIn(value, key) : { key, ended: key };
}

/**
 * Reads the notes of the key with this stamp. Without them the first note counts, which says that the link has ended.
 */
export function decodeMoveNotes(text: string, key: Stamp): readonly MoveNote[] {
  const value = parseFields(text);
  const moves: readonly unknown[] = Array.isArray(value.moves) ? value.moves : [];
  return moves.filter(isJsonObject).flatMap((fields) => {
    const [note, { place }] = [noteIn(fields, key), fields];
    const isPath = typeof place === "string" && nameError(place.replace(/\/$/, "")) === undefined;
    return isPath && note?.resumed !== undefined ? [{ ...note, place, resumed: note.resumed }] : [];
  });
}

function noteIn(value: Readonly<Record<string, unknown>>, key: Stamp): LinkNote | undefined {
  if (value.key !== key) return undefined;
  const command = typeof value.command === "string" ? value.command : undefined;
  const pauses = (Array.isArray(value.pauses) ? value.pauses : []).flatMap((pause) => {
    const [ended, resumed] = Array.isArray(pause) ? pause.map(stampIn) : [];
    return ended === undefined || resumed === undefined ? [] : [[ended, resumed] as const];
  });
  return {
    key,
    ended: stampIn(value.ended),
    command,
    resumed: stampIn(value.resumed),
    given: stampIn(value.given),
    pauses,
  };
}

function encode(fields: object): Uint8Array<ArrayBuffer> {
  return new TextEncoder().encode(`${JSON.stringify({ version: 1, ...fields })}\n`);
}

function stampIn(value: unknown): Stamp | undefined {
  return typeof value === "string" && isStamp(value) ? value : undefined;
}
