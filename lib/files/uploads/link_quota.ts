/**
 * The quota of a link: keeps the folder of a link within its limit, for all links and servers together.
 *
 * A write that makes the folder larger needs a claim: a small internal file, with a name and a size.
 *
 * 1. The server stores the claim, and waits until all live servers have it.
 * 2. It adds up all claims, and then the files in the folder. If that is too much, it deletes the claim, and refuses.
 * 3. It deletes the claim after it has stored the file.
 *
 * Of two writes at the same time, at least one counts the other. If both refuse, they try again after random pauses.
 * Servers that cannot reach each other count only what they know.
 */
import { randomBytes } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { keyFileOf } from "../../protocol/internal_files/access_key.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { isInternalFile } from "../../protocol/records/name.ts";
import { type Stamp, stampMillis } from "../../ring/stamp.ts";
import { Queues } from "../../runtime/queues.ts";
import { findLink } from "../access/guest_marks.ts";
import { type Key, type Limit, untilOf } from "../access/key.ts";
import type { ClientFile } from "../client_file.ts";
import type { FileChange, Files } from "../backend.ts";
import { StatusError } from "../problem.ts";
import { overlay } from "../view.ts";
import { filesUnder, readJson, remove, sizeOf, storeJson } from "./parts.ts";

/** How long the claim of a single write counts if its server has failed to delete it, in milliseconds. */
const briefClaimMs = 10 * 60_000;

/** How often a claim is tried while others hold the space, and the longest pause in between, in milliseconds. */
const triesMax = 4;
const pauseMsMax = 100;

/** A file, or a part of the growth of a folder, that is on its way. */
export interface Claim {
  /** The name of the file, or of the folder. */
  readonly name: string;
  /** The rest of the name after the folder of a link, if the file follows that link: see {@linkcode currentName}. */
  readonly pathInLink?: string;
  /** Bytes. */
  readonly size: number;
  /** The key of the client; absent for the ring's secret. */
  readonly key?: { readonly name: string; readonly stamp: Stamp } | undefined;
  /** Whether it is for one write that is about to be made, and not for an upload that may take hours. */
  readonly isBrief?: true;
}

/** A claim, and the name of its file. */
interface StoredClaim {
  readonly name: string;
  readonly value: Claim;
}

/** The limits of all links, as one server enforces them. */
export class LinkQuota {
  /** In the queue of a folder, no task sees a file together with its claim. */
  readonly queues = new Queues();
  readonly #backend: Files;
  /** The claims that the last count has read, by the hashes of their files. */
  #known: ReadonlyMap<string | undefined, Claim> = new Map();

  constructor(backend: Files) {
    this.#backend = backend;
  }

  /**
   * Returns how many bytes are left, without claiming any. So a client can be refused before it sends a file.
   *
   * @throws {StatusError} 507 if fewer than `size` are left.
   */
  async check(limit: Limit, size: number): Promise<number> {
    const left = limit.bytes - await bytesIn(this.#backend, limit.folder);
    if (size > left) throw noSpace();
    return left;
  }

  /**
   * Stores a claim, and calls `act` in the same turn. The caller deletes the claim.
   *
   * @throws {StatusError} 507 if the claim does not fit.
   */
  async claim<Result>(
    { limit, ...claim }: StoredClaim & { readonly limit: Limit },
    act: () => Promise<Result>,
  ): Promise<Result> {
    for (let tries = 1; tries <= triesMax; tries++) {
      const attempt = async () => await this.#tryClaim(claim, limit) ? { result: await act() } : undefined;
      const done = await this.queues.run(limit.folder, attempt);
      if (done !== undefined) return done.result;
      await this.check(limit, claim.value.size);
      await delay(Math.random() * pauseMsMax);
    }
    throw noSpace();
  }

  async #tryClaim(claim: StoredClaim, limit: Limit): Promise<boolean> {
    const backend = this.#backend;
    await storeJson(backend, claim);
    let fits = false;
    try {
      // In this order: a file that is stored in between is counted twice, and never missed.
      const claimed = claim.value.size + await this.#claimedByOthers(claim, limit);
      fits = claimed + await bytesIn(backend, limit.folder) <= limit.bytes;
      return fits;
    } finally {
      if (!fits) await remove(backend, [claim]);
    }
  }

  /**
   * Makes a write that lets the folder of a key grow by `size` bytes.
   *
   * @throws {StatusError} 507 if the limit of the key does not allow that.
   */
  async spend<Result>(
    { key, size }: { readonly key: Key | undefined; readonly size: number },
    write: () => Promise<Result>,
  ): Promise<Result> {
    if (key?.limit === undefined || size <= 0) return await write();
    const { limit } = key;
    const name = `${internalNames.claims}${key.name}/${randomBytes(16).toString("hex")}`;
    const value: Claim = { name: limit.folder, size, key: ownerOf(key), isBrief: true };
    return await this.claim({ name, value, limit }, async () => {
      try {
        return await write();
      } finally {
        // If this fails, the claim expires.
        await this.#backend.request({ type: "DELETE", item: name });
      }
    });
  }

  /** The `files` of a key, whose writes keep to its limit in every front end. */
  limited(files: Files, key: Key): Files {
    const { limit } = key;
    if (limit === undefined) return files;
    const growthBy = ({ name, size, source }: FileChange) =>
      isInternalFile(name) || !key.mayWrite(name) ? 0 : (size ?? source?.size ?? 0) - (files.look(name)?.size ?? 0);
    // One at a time: a file could be moved away between the count and the write that replaces it.
    const change = <Result>(lines: readonly FileChange[], write: () => Promise<Result>) =>
      this.queues.run(`/${limit.folder}`, () => {
        const size = lines.reduce((sum, line) => sum + growthBy(line), 0);
        return this.spend({ key, size }, write);
      });
    return overlay(files, {
      request: (ask, options) =>
        ask.type === "PUT" && !isInternalFile(ask.item)
          ? change([{ name: ask.item, size: ask.size }], () => files.request(ask, options))
          : files.request(ask, options),
      // Deletions must not wait: a change in several steps makes them within its turn.
      changeFiles: (lines, options) =>
        lines.every(({ size, source }) => (size ?? source) === undefined)
          ? files.changeFiles(lines, options)
          : change(lines, () => files.changeFiles(lines, options)),
    });
  }

  /** The bytes that all other claims have in a folder. */
  async #claimedByOthers({ name }: StoredClaim, { folder }: Limit): Promise<number> {
    const backend = this.#backend;
    const known = new Map<string | undefined, Claim>();
    let bytes = 0;
    for (const file of await filesUnder(backend, internalNames.claims)) {
      if (file.name === name) continue;
      const claim = this.#known.get(file.sha256) ?? await readJson<Claim>(backend, file);
      known.set(file.sha256, claim);
      if (currentName(backend, claim).startsWith(folder) && !hasEnded(backend, { claim, file })) bytes += claim.size;
    }
    this.#known = known;
    return bytes;
  }
}

/** A key as claims name it. A later key of the same name has another stamp. */
export function ownerOf(key: Key | undefined): Claim["key"] {
  return key && { name: key.name, stamp: key.record.stamp };
}

/** The name that the file of a claim gets now: its link may have followed its folder since the upload began. */
export function currentName(backend: Files, { name, pathInLink, key }: Claim): string {
  if (pathInLink === undefined || key === undefined) return name;
  const record = backend.look(keyFileOf(key.name));
  const place = record?.stamp === key.stamp ? backend.server.linkStateOf(record).place : undefined;
  return place === undefined ? name : place + pathInLink;
}

/** Whether a claim has ended: with its key, or because it was for one write long ago. */
export function hasEnded(
  backend: Files,
  { claim: { key, isBrief }, file }: { readonly claim: Claim; readonly file: ClientFile },
): boolean {
  if (isBrief) return stampMillis(file.stamp) + briefClaimMs < Date.now();
  if (key === undefined) return false;
  const record = backend.look(keyFileOf(key.name));
  if (record?.stamp !== key.stamp) return true;
  const link = findLink(backend, key.name);
  return link !== undefined &&
    (backend.server.linkStateOf(record).hasEnded || untilOf(backend, { ...link, record }) <= Date.now());
}

/** The size of all files in a folder, and in the buckets that are mounted in it. */
export async function bytesIn(backend: Files, folder: string): Promise<number> {
  const { bytes: all, mounts = [] } = backend.status();
  const counted = folder === "" ? all : backend.folderOf(folder).countBytes?.(folder);
  let bytes = counted ?? sizeOf(await filesUnder(backend, folder));
  for (const mount of mounts) {
    if (mount !== folder && mount.startsWith(folder)) {
      bytes += sizeOf(await filesUnder(backend, mount));
    }
  }
  return bytes;
}

function noSpace(): StatusError {
  return new StatusError(507, "There is no space for more files: tell the person who sent you the link");
}
