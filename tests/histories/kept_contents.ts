/**
 * The model of what a server may give up. It knows no feature: **every content that was ever confirmed can be read at
 * every server, unless one of five reasons applies**. It works the reason out from the manual, and never asks the
 * server.
 *
 * Two of them, number and room, apply only to a step that gives the server new content. So **no other step drops
 * anything**, at any door, however full the disk is (`full_disk.ts`).
 */
import type { Result } from "./actor.ts";
import type { Model, Version } from "./model.ts";
import { areSimilar, type Content, isLarge, mountedFolder, textOf } from "./names.ts";
import { littleRoomBytes, type Setup } from "./script.ts";
import type { Stored, View } from "./view.ts";

/** How long versions are kept, in milliseconds, and how much earlier they may end because a step takes time. */
export const keptMs = 30 * 86_400_000 - 60_000;

/** How many versions of a file are kept. */
const versionsMax = 100;

/** The most bytes that a version takes besides its content, together with the version of a tombstone. */
const rowBytes = 1024;

/** The most bytes of the internal files, and of files that exist only during a step. */
const unseenBytes = 8 * 1024;

/** A step that has just ended. */
export interface EndedStep {
  readonly model: Model;
  readonly result: Result;
  /** The view of each running server, by its name. */
  readonly views: ReadonlyMap<string, View>;
  /** The contents that the step has written, as far as it has said so. */
  readonly written: readonly Content[];
}

/** Follows the contents of all servers through one history. */
export class KeptContents {
  readonly #setup: Setup;
  /** The versions that each server has given up for a reason. */
  readonly #givenUp = new Map<string, Set<Version>>();
  /** The last view of each server, also of those that are away. */
  readonly #lastViews = new Map<string, View>();
  /** The servers that ran after the step before. */
  #running: ReadonlySet<string> = new Set();

  constructor(setup: Setup) {
    this.#setup = setup;
  }

  /** Returns the contents that are gone without a reason. */
  follow(step: EndedStep): readonly string[] {
    const { model, views } = step;
    const confirmed = [...model.ended, ...model.files.values()].filter(({ name }) => !name.startsWith(mountedFolder));
    const findings: string[] = [];
    for (const [server, view] of views) {
      const givenUp = this.#givenUp.getOrInsertComputed(server, () => new Set());
      for (const version of confirmed) {
        if (isReadable(version, view)) givenUp.delete(version);
        else if (givenUp.has(version) || this.#reasonFor(version, { server, step })) {
          givenUp.add(version);
        } else {
          const { content, name } = version;
          findings.push(`${server} has given up ${content} of ${name} without a reason`);
        }
      }
    }
    for (const [server, view] of views) this.#lastViews.set(server, view);
    this.#running = new Set(views.keys());
    return findings;
  }

  #reasonFor(version: Version, { server, step }: { server: string; step: EndedStep }): string | undefined {
    const { name, content, endedAt, isPurged } = version;
    const { model, result, views } = step;
    if (isPurged) return "purge";
    if (endedAt === undefined) return undefined;
    if (Date.now() - endedAt >= keptMs) return "time";
    // A large version may be a difference from the one that is lost.
    const lost = result.lostEverywhere;
    if (lost !== undefined && (lost === content || (isLarge(lost) && isLarge(content)))) {
      return "lost";
    }
    // A server that was away gets only what the others have kept. These answer for their own losses.
    const others = [...views].filter(([other]) => other !== server && this.#running.has(other));
    const isBack = !this.#running.has(server) && others.length > 0;
    if (isBack && !others.some(([, view]) => isReadable(version, view))) return "lost";
    // A difference whose base was dropped needs more room at a new server, which can store it only whole.
    const lacksBase = isBack && this.#setup.hasLittleRoom && isLarge(content) &&
      others.some(([other]) => this.#givenUp.get(other)?.values().some((one) => one.name === name));
    if (lacksBase) return "room";
    if (!this.#getsContent(server, step)) return undefined;
    if (model.ended.filter((other) => other.name === name).length > versionsMax) return "number";
    const hasFilledDisk = result.isOk && result.filledDisk === server;
    return hasFilledDisk || this.#exceedsQuota({ server, step }) ? "room" : undefined;
  }

  /**
   * Whether a step has brought a content to a server that no file or version had there, or has uploaded one to a full
   * disk.
   */
  #getsContent(server: string, { views, written, result }: EndedStep): boolean {
    if (!this.#running.has(server) || result.filledDisk === server) return true;
    const had = new Set(this.#lastViews.get(server)?.stored.map(({ content }) => content));
    const has = views.get(server)?.stored.map(({ content }) => content) ?? [];
    return [...written, ...has].some((content) => !had.has(content));
  }

  /** Whether a write of this step may have left the versions with more than their share of `--max-bytes`. */
  #exceedsQuota({ server, step }: { server: string; step: EndedStep }): boolean {
    const { model, views, written } = step;
    if (!this.#setup.hasLittleRoom) return false;
    const last = this.#lastViews.get(server);
    // A new server has the same room as the others, but it gets whole versions where they may have differences.
    const isNew = last === undefined && this.#running.size > 0;
    if (isNew && [...views].some(([other, view]) => other !== server && view.isAtLimit)) return true;
    // If every version is similar to its file, the new server makes the same differences, and these fit.
    const isSimilar = ({ name, content }: Version) => areSimilar(content, model.files.get(name)?.content ?? "");
    if (isNew && model.ended.every((old) => isSimilar(old) && !wasDeleted(old, model))) return false;
    const current = new Set(model.files.values().map(keyOf));
    const givenUp = this.#givenUp.get(server);
    const known = [
      // A large version that was dropped may still take room, as the base of a difference.
      ...model.ended.filter((version) => !givenUp?.has(version) || isLarge(version.content)),
      ...[last, ...views.values()].flatMap((view) => view?.stored ?? []),
    ];
    const versions = new Map(known.map((one) => [keyOf(one), one.content]));
    const contents = [...versions].filter(([key]) => !current.has(key)).map(([, content]) => content);
    const versionBytes = bytesOf([...contents, ...written]) + rowBytes * versions.size;
    const files = [last, views.get(server)].flatMap((view) => [...view?.files ?? []]);
    const fileBytes = bytesOf([
      ...new Map(files.map(([name, file]) => [keyOf({ ...file, name }), file.content])).values(),
    ]);
    return versionBytes > littleRoomBytes / 10 + Math.max(0, littleRoomBytes - fileBytes - unseenBytes);
  }
}

/** Whether a version is of a deleted file: its name has no file, or a deletion has ended it. */
function wasDeleted(version: Version, { files, steps }: Model): boolean {
  const { name } = version;
  return !files.has(name) ||
    steps.values().some(({ before, after }) => before.get(name) === version && !after.has(name));
}

function isReadable(version: Version, { stored }: View): boolean {
  return stored.some((one) => one.hasBody && keyOf(one) === keyOf(version));
}

function keyOf({ name, stamp }: Pick<Stored, "name" | "stamp">): string {
  return `${stamp} ${name}`;
}

function bytesOf(contents: readonly Content[]): number {
  return contents.reduce((sum, content) => sum + textOf(content).length, 0);
}
