/**
 * The space for due records (`lib/ring/repair/due_records.ts`) in a data directory. They have to be saved on a disk that
 * is full, so their files are set aside (`set_aside.ts`).
 *
 * - `due.0` and `due.1` are logs. The first frame of a log has all entries, and each further one has some changes. When
 *   a log is full, the next generation begins in the other file, so a crash always leaves a whole one.
 * - `due.bodies` has the bodies of some of these records, each after its size. It is only a cache: a body counts if a
 *   record has its hash.
 *
 * A log grows beyond its space if the disk has space. If it has none, the permissions are saved, and the mark that
 * other records were omitted.
 */
import { Buffer } from "node:buffer";
import { deflateRawSync, inflateRawSync } from "node:zlib";
import { listOf, objectOf, readCount, type Reader } from "../../protocol/field.ts";
import { readDueEntry, readIds } from "../../protocol/wire/due_entries.ts";
import { ProtocolError } from "../../protocol/wire/protocol_error.ts";
import { isLive, type MemberId } from "../../ring/membership/member.ts";
import type { SavedDue } from "../../ring/repair/due_records.ts";
import { type DueEntry, mergeDue } from "../../ring/repair/due_set.ts";
import { isPermission } from "../../ring/repair/urgency.ts";
import type { SavedRing } from "../../ring/step.ts";
import { ignoring } from "../../runtime/errors.ts";
import type { DueStore } from "../store.ts";
import { decodeFrame, encodeFrame, SetAsideFiles } from "./set_aside.ts";

/** The space of each log, in bytes: about 20,000 records. */
export const logBytes = 1280 * 1024;

/** How many bytes of a log beyond its space each entry may take, with its earlier states. */
const entryBytesMax = 200;

/** The space for bodies, in bytes. */
export const dueBodyBytesMax = 6 * 1024 * 1024;

/** The bytes before a body. */
export const bodyHeadBytes = 4;

const formatVersion = 1;

const readFrame = objectOf({ version: readCount, entries: listOf(readDueEntry, Infinity), omittedAt: readIds });

/** The end of the current log. */
interface LogEnd {
  readonly generation: number;
  readonly offset: number;
}

/** The files of due records in one data directory. */
export class DueSpace implements DueStore {
  isUnsaved = false;
  readonly #files: SetAsideFiles;
  readonly #entries = new Map<string, DueEntry>();
  /** The mark of omitted records, as the core has it. */
  #omittedAt: readonly MemberId[] = [];
  /** The members that were live at the last save, if there were any. */
  #sources: readonly MemberId[] = [];
  #end: LogEnd = { generation: 0, offset: Infinity };
  #bodiesEnd = 0;
  /** Whether the ring has a site folder, and whether all files have their size. */
  #isUsed = false;
  #isAllocated = false;

  constructor(directory: string) {
    this.#files = new SetAsideFiles(directory, "the due records");
    const logs = [0, 1].map((index) => readLog(this.#files.read(`due.${index}`)));
    const [log] = logs.flatMap((log) => log ?? []).sort((a, b) => b.end.generation - a.end.generation);
    if (log === undefined) return;
    for (const { entries } of log.frames) mergeDue(this.#entries, entries);
    [this.#end, this.#omittedAt, this.#isUsed] = [log.end, log.frames.at(-1)?.omittedAt ?? [], true];
  }

  /** The records of the last run; `undefined` if there are none. */
  load(): SavedDue | undefined {
    const isEmpty = this.#entries.size + this.#omittedAt.length === 0;
    return isEmpty ? undefined : { entries: [...this.#entries.values()], omittedAt: this.#omittedAt };
  }

  allocate(): boolean {
    this.#isUsed = true;
    const sizes = [["due.0", logBytes], ["due.1", logBytes], ["due.bodies", dueBodyBytesMax]] as const;
    this.#isAllocated ||= sizes.every(([name, bytes]) => this.#files.extend(name, bytes));
    if (this.isUnsaved) this.#beginLog();
    return this.#isAllocated && !this.isUnsaved;
  }

  /** Makes the changes of a `save` durable, as far as there is space. */
  save({ due, members }: SavedRing, self: MemberId): void {
    if (due === undefined) return;
    const others = members.filter((member) => member.id !== self && isLive(member)).map(({ id }) => id);
    if (others.length > 0) this.#sources = others;
    mergeDue(this.#entries, due.entries);
    this.#omittedAt = due.omittedAt;
    if (!this.#isUsed) this.isUnsaved = this.#entries.size > 0;
    else if (this.isUnsaved || this.#entries.size === 0 || !this.#append(due)) this.#beginLog();
  }

  loadBodies(): readonly Uint8Array[] {
    const [bytes, bodies]: [Buffer, Uint8Array[]] = [this.#files.read("due.bodies"), []];
    for (let at = 0; at + bodyHeadBytes <= bytes.length;) {
      const end = at + bodyHeadBytes + bytes.readUInt32LE(at);
      if (end === at + bodyHeadBytes || end > bytes.length) break;
      bodies.push(Uint8Array.from(bytes.subarray(at + bodyHeadBytes, end)));
      at = this.#bodiesEnd = end;
    }
    return bodies;
  }

  addBody(body: Uint8Array): void {
    const bytes = withSize(body);
    // The zeros end the list.
    const isWritten = this.#files.write("due.bodies", {
      bytes: Buffer.concat([bytes, Buffer.alloc(bodyHeadBytes)]),
      at: this.#bodiesEnd,
    });
    if (isWritten) this.#bodiesEnd += bytes.length;
  }

  replaceBodies(bodies: readonly Uint8Array[]): void {
    const kept = Buffer.concat(bodies.map(withSize));
    const bytes = Buffer.concat([kept], Math.max(kept.length + bodyHeadBytes, this.#bodiesEnd));
    if (this.#files.write("due.bodies", { bytes, at: 0, isDurable: true })) this.#bodiesEnd = kept.length;
  }

  /** Adds changes to the current log, unless that has outgrown both its space and its entries. */
  #append(due: SavedDue): boolean {
    const { generation, offset } = this.#end;
    const limit = Math.max(logBytes, this.#entries.size * entryBytesMax);
    return offset < limit && this.#writeFrame(due, { generation, offset });
  }

  /** Begins the next log with all entries. */
  #beginLog(): void {
    const start = { generation: this.#end.generation + 1, offset: 0 };
    const entries = [...this.#entries.values()];
    this.isUnsaved = !this.#writeFrame({ entries, omittedAt: this.#omittedAt }, start) && entries.length > 0;
    // Without its own space, a server would close its site only because its disk is full.
    if (!this.isUnsaved || !this.#isAllocated) return;
    const omittedAt = [...new Set([...this.#omittedAt, ...this.#sources])];
    const rest = [entries.filter(isPermission), []];
    rest.some((entries) => this.#writeFrame({ entries, omittedAt }, start));
  }

  #writeFrame(due: SavedDue, { generation, offset }: LogEnd): boolean {
    const bytes = encodeFrame({ generation, data: compressDue(due) });
    if (!this.#files.write(`due.${generation % 2}`, { bytes, at: offset, isDurable: true })) return false;
    this.#end = { generation, offset: offset + bytes.length };
    return true;
  }
}

function withSize(body: Uint8Array): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(bodyHeadBytes), body]);
  bytes.writeUInt32LE(body.length);
  return bytes;
}

/** Reads the frames of a log up to the first one that is damaged, or of an earlier generation. */
function readLog(bytes: Buffer): { readonly frames: readonly SavedDue[]; readonly end: LogEnd } | undefined {
  const frames: SavedDue[] = [];
  let end: LogEnd | undefined;
  for (let next = decodeFrame(bytes, 0); next !== undefined; next = decodeFrame(bytes, next.end)) {
    const { generation } = next;
    const frame = generation === (end?.generation ?? generation) ? decodeDue(next.data, readFrame) : undefined;
    if (frame === undefined) break;
    frames.push(frame);
    end = { generation, offset: next.end };
  }
  return end && { frames, end };
}

/** The data of a frame, here and in the log of the private due records. */
export function compressDue(due: object): Buffer {
  return deflateRawSync(JSON.stringify({ version: formatVersion, ...due }), { level: 1 });
}

/** Decodes the data of a frame; `undefined` if a later release has written it. */
export function decodeDue<Due extends { version: number }>(
  data: Uint8Array,
  read: Reader<Due>,
): Omit<Due, "version"> | undefined {
  return ignoring([ProtocolError], () => {
    const { version, ...due } = read(JSON.parse(inflateRawSync(data).toString()), "the due records");
    return version === formatVersion ? due : undefined;
  });
}
