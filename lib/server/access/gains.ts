/** Finds the links and keys that read further files after a move, a copy or a restore. Plain uploads do not count. */
import { Buffer } from "node:buffer";
import { listKeys } from "../../files/access/links.ts";
import { findProtection } from "../../files/access/listed_readers.ts";
import { SiteRules } from "../../files/access/site_rules.ts";
import type { Files, NamedChange } from "../../files/backend.ts";
import { sourcesOf } from "../../files/path_move.ts";
import type { KeyRights } from "../../files/key_rights.ts";
import { earlierVersions } from "../../files/versions/earlier_names.ts";
import type { Share } from "../../protocol/http_replies.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { isHiddenFromGuests } from "../../file_kinds/secret_paths.ts";
import { foldersAbove, isInternalFile, isWithin, toName } from "../../protocol/records/name.ts";
import { type Gain, gainedNamesMax, gainsMax } from "../../protocol/wire/judge_messages.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { forEachInTurns, Turns } from "../../runtime/turn.ts";
import { compareStamps } from "../../storage/versions/version_rules.ts";
import type { LinkTargets } from "./link_targets.ts";

/** The most bytes of the names in all gains: the rest of a verdict may almost fill a frame. */
const namesBytesMax = 20_000;

/** How many files with its content are compared with a restored one. */
const sourcesMax = 16;

/** A file that a change moves, copies or restores. Its names are normalized. */
interface Arrival {
  readonly name: string;
  /** The names under which it can be read now. */
  readonly sources: readonly string[];
  /** For an older version: its name, if that was another one. */
  readonly earlier?: string | undefined;
  /** For an older version: when it was deleted or replaced, in milliseconds since 1970. */
  readonly endedAt?: number | undefined;
  /** Whether it replaces a later version of the same file. */
  readonly isRevert?: boolean;
}

/** A link or a key, with the paths that it opens now, after the change, and before it has moved. */
type Reader = Share & Readonly<Record<"now" | "after" | "former", readonly string[]>>;

/** The gains of a change. A client with a `key` gets them as one, and only for the files that it may write. */
export async function findGains(
  files: readonly NamedChange[],
  { backend, links, key }: {
    readonly backend: Files;
    readonly links: LinkTargets;
    readonly key: KeyRights | undefined;
  },
): Promise<readonly Gain[]> {
  if (key?.isLink || !files.some((line) => line.moved || line.source || factOf(line, "restores"))) return [];
  const byPath = new Map<string, Reader[]>();
  for (const reader of await listReaders(files, { backend, links })) {
    for (const place of reader.after) byPath.getOrInsert(place, []).push(reader);
  }
  /** For each name: whether the file was deleted or replaced before the link was made. */
  const gained = new Map<Reader | undefined, Map<string, boolean>>();
  const [rules, turns] = [new SiteRules(backend), new Turns()];
  for (const arrival of byPath.size === 0 ? [] : await findArrivals(files, backend)) {
    const { name, sources, earlier = name } = arrival;
    if (turns.isOver) await turns.share();
    if (key !== undefined && ![name, earlier, ...sources].every((one) => key.mayWrite(one))) continue;
    for (const reader of ["", ...foldersAbove(name), name].flatMap((place) => byPath.get(place) ?? [])) {
      if (!isNewFor(reader, arrival)) continue;
      // The key of a deploy learns nothing from a file of the site.
      if (!reader.isLink && backend.privacy.now.site && !await findProtection(name, { backend, rules })) continue;
      const names = gained.getOrInsertComputed(key === undefined ? reader : undefined, () => new Map());
      names.set(name, names.get(name) || isBefore(reader, arrival));
    }
  }
  const gains = Array.from(gained, gainOf).sort((a, b) => (b.deletedBefore ?? 0) - (a.deletedBefore ?? 0));
  let bytes = 0;
  const fits = (name: string) => (bytes += Buffer.byteLength(JSON.stringify(name))) < namesBytesMax;
  return gains.slice(0, gainsMax).map((gain) => ({ ...gain, names: gain.names.filter(fits) }));
}

/** The links that work or may come back, and the keys. One that reads all files gains none. */
async function listReaders(
  files: readonly NamedChange[],
  { backend, links }: { readonly backend: Files; readonly links: LinkTargets },
): Promise<readonly Reader[]> {
  const { shares = [], ended = [] } = await listKeys(backend, { isWhole: true }) ?? {};
  if (shares.length + ended.length === 0) return [];
  const foreseen = await links.foresee(files);
  return [...shares, ...ended].flatMap((share) => {
    const own = [...share.read, ...share.write, ...share.files ?? []];
    const now = share.lost === undefined ? own : [];
    const { after = now, former = [] } = foreseen.get(share.name) ?? {};
    return own.length === 0 || (own.includes("") && !share.isLink) ? [] : { ...share, now, after, former };
  });
}

async function findArrivals(files: readonly NamedChange[], backend: Files): Promise<readonly Arrival[]> {
  // The undo of a move restores a content under one name, and deletes it under another.
  const leaving = new Map<string, string[]>();
  await forEachInTurns(files, ({ name, sha256, moved }) => {
    const record = sha256 === undefined && !moved ? backend.look(name) : undefined;
    if (record !== undefined && !record.deleted) leaving.getOrInsert(record.sha256, []).push(name);
  });
  const arrivals: Arrival[] = [];
  await forEachInTurns([...files.entries()], ([index, line]) => {
    const [name, restores] = [line.name, factOf(line, "restores")];
    if (line.sha256 === undefined || isInternalFile(name)) return;
    if (restores === undefined) {
      const sources = sourcesOf(files, index).map((source) => toName(source.name));
      return void (sources.length > 0 && arrivals.push({ name, sources }));
    }
    const moved = restores.name === undefined ? [] : earlierVersions(backend.past, line.name);
    const records = [...backend.past.versions(line.name), ...moved].sort(compareStamps);
    // The name may be in use again. The line of a backup names no version.
    const since = restores.stamp ?? records.find(({ sha256 }) => sha256 === line.sha256)?.stamp ?? records[1]?.stamp ??
      "";
    const later = records.filter(({ stamp }) => stamp > since);
    const isRevert = records.length > 0 && !later.some(({ deleted }) => deleted);
    // A move writes the same content again.
    const end = later.findLast(({ deleted, sha256 }) => deleted || sha256 !== line.sha256);
    if (isRevert && records[0]?.sha256 === line.sha256) return;
    const sources = leaving.get(line.sha256)?.slice(0, sourcesMax) ?? [];
    arrivals.push({
      name,
      sources,
      earlier: restores.name,
      endedAt: end && stampMillis(end.stamp),
      isRevert,
    });
  });
  return arrivals;
}

/** Whether a version had ended when a link was made, or was given its path. */
function isBefore({ isLink, made, given = made }: Reader, { endedAt = Infinity }: Arrival): boolean {
  return isLink === true && endedAt <= given;
}

function isNewFor(reader: Reader, arrival: Arrival): boolean {
  const [{ isLink, write, now, after, former }, { name, sources, earlier }] = [reader, arrival];
  const shows = (places: readonly string[], file: string) =>
    places.some((place) => isWithin(file, place) && !(isLink && isHiddenFromGuests(file.slice(place.length))));
  if (!shows(after, name) || sources.some((source) => shows(now, source))) return false;
  if (earlier !== undefined) return !shows([...now, ...former], earlier) || isBefore(reader, arrival);
  if (arrival.isRevert && shows(now, name)) return isBefore(reader, arrival);
  // Where a key may write, it has the files that were deleted since it was made.
  return isLink === true || sources.length > 0 || (arrival.endedAt ?? Infinity) <= reader.made ||
    !shows(write, name);
}

function gainOf([reader, files]: [Reader | undefined, ReadonlyMap<string, boolean>]): Gain {
  const { old = [], others = [] } = Object.groupBy(files.keys(), (name) => files.get(name) ? "old" : "others");
  return {
    ...(reader && { name: reader.label ?? reader.name }),
    ...(reader?.isLink && { isLink: true }),
    count: files.size,
    names: [...old.sort(), ...others.sort()].slice(0, gainedNamesMax),
    ...(old.length > 0 && { deletedBefore: old.length }),
  };
}
