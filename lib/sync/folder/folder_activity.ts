/** Finds out from events which files of a folder are still being written. */
import { basename, dirname } from "node:path";
import { system } from "../../runtime/system/system.ts";
import type { FolderEvent } from "./watches.ts";
import { infoOf } from "./folder_survey.ts";

/**
 * How long a program may pause while it writes a file, in milliseconds. Only Linux reports that a file was closed. On
 * other systems, a file is complete after such a pause.
 */
const pauseMsMax = system.watcher.reportsClose ? 60_000 : 1000;

/** How long after it was closed a file may get its date and its permissions, in milliseconds. */
const attributesMs = 1000;

/**
 * Finds out from the events of a folder when it has changed, and which of its files are still being written. A file
 * that is being written changes the folder only when it is complete.
 */
export class FolderActivity {
  readonly #isWritten: (path: string) => boolean;
  readonly #pauseMs: number;
  /** When the files that are being written got their last bytes; the latest is the last. */
  readonly #writing = new Map<string, number>();
  /** When files were closed; the latest is the last. */
  readonly #closed = new Map<string, number>();

  /**
   * `isWritten` tells whether the last change of a path was that a program wrote into a file. `pauseMs` shortens the
   * pause after which an open file is complete.
   */
  constructor(isWritten: (path: string) => boolean, { pauseMs = pauseMsMax } = {}) {
    this.#isWritten = isWritten;
    this.#pauseMs = Math.min(pauseMs, pauseMsMax);
  }

  /** Whether a program is still writing this file. */
  isWriting(path: string): boolean {
    return this.#writing.has(path);
  }

  /**
   * Corrects the event for the close of a file that was opened without a name (O_TMPFILE). Qt's programs link such a
   * file just before they close it. Deno reports that close as the removal of `#` and the number of the inode.
   */
  withNamedClose(event: FolderEvent): FolderEvent {
    const { kind, paths: [path = ""] } = event;
    const inode = kind === "remove" ? /^#(\d+)$/.exec(basename(path))?.[1] : undefined;
    if (inode === undefined) return event;
    const named = this.#writing.keys().find((one) =>
      dirname(one) === dirname(path) && infoOf(one)?.ino === Number(inode)
    );
    return named === undefined ? event : { kind: "access", paths: [named] };
  }

  /** Handles an event. Returns whether the folder has changed. */
  handleEvent({ kind, paths, flag }: FolderEvent, now: number): boolean {
    if (flag === "rescan") {
      // There were too many events, and some were lost.
      this.#writing.clear();
      return true;
    }
    return paths.map((path) => this.#handlePath(path, { kind, now })).includes(true);
  }

  /** Checks the timeouts. Returns whether a file now counts as completely written, which is a change of the folder. */
  handleTime(now: number): boolean {
    removeOlder(this.#closed, now - attributesMs);
    return removeOlder(this.#writing, now - this.#pauseMs);
  }

  #handlePath(path: string, { kind, now }: { kind: Deno.FsEvent["kind"]; now: number }): boolean {
    // Sent for new permissions, too, which programs set after they have closed the file.
    const isWrite = kind === "create" ||
      (kind === "modify" && (this.#closed.get(path) ?? -Infinity) < now - attributesMs);
    const isWriting = isWrite && this.#isWritten(path);
    this.#writing.delete(path);
    if (isWriting) this.#writing.set(path, now);
    if (kind === "access") {
      this.#closed.delete(path);
      this.#closed.set(path, now);
    }
    return !isWriting;
  }
}

/** Removes the entries with older times, which are the first. Returns whether there were any. */
function removeOlder(times: Map<string, number>, before: number): boolean {
  const { size } = times;
  for (const [path, time] of times) {
    if (time >= before) break;
    times.delete(path);
  }
  return times.size < size;
}

/**
 * Whether the last change of a path was that a program wrote into a file. That sets the date and the change time to the
 * same time. A new name, permissions or a date set only the change time, which Deno returns in whole seconds.
 */
export function isJustWritten(path: string): boolean {
  // Another event reports a file that is gone.
  const info = infoOf(path);
  // A second name for a complete file (a hard link) is created without writing.
  return info?.isFile === true && info.nlink === 1 && secondOf(info.mtime) === secondOf(info.ctime);
}

function secondOf(date: Date | null): number | undefined {
  return date === null ? undefined : Math.floor(date.getTime() / 1000);
}
