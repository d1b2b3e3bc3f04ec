/**
 * Empties the trash: purges deleted files, and no others. With `older`, it purges only older versions.
 *
 * It writes only marks, and each names the tombstone before which it purges. So a file that appears meanwhile stays,
 * and gets versions like any other.
 */
import { isMarker } from "../../protocol/internal_files/marker.ts";
import { isLongerThan } from "../../protocol/records/name.ts";
import type { DeletedFile, EmptyAnswer, EmptyRequest, ErrorAnswer, PurgedName } from "../../protocol/requests.ts";
import { nameBytesMax, purgedFolder } from "../../ring/file_record.ts";
import { type Stamp, stampLast } from "../../ring/stamp.ts";
import { forEachInTurns, Turns } from "../../runtime/turn.ts";
import type { Files } from "../backend.ts";
import { forEachFile } from "../change.ts";
import { nameForms } from "../file_request.ts";
import { positionOf } from "../trash_order.ts";
import { findSpan, spansOf } from "../versions/deployed_spans.ts";
import { earlierVersions, holdsLivePast } from "../versions/earlier_names.ts";
import { markPurged } from "../versions/version_requests.ts";
import type { Versions } from "../versions/versions.ts";
import { pageByPosition, type Trash } from "./trash.ts";

/** The purge of one name, with its logs and earlier names. These come first, as only the file leads to them. */
interface Purge {
  readonly name: string;
  readonly purged: PurgedName[];
  readonly skipped: string[];
}

type Purged = Pick<DeletedFile, "record" | "deletion"> & Pick<PurgedName, "isEarlier">;

type WithTrash = Versions & { readonly trash: Trash };

/** The deploy of a site. */
interface Deploy {
  readonly id: string;
  readonly folder: string;
  readonly stamp: Stamp;
}

/** Answers an EMPTY. */
export async function emptyTrash(
  backend: Files & { readonly past: WithTrash },
  { request, deploys }: { readonly request: EmptyRequest; readonly deploys: readonly Deploy[] },
): Promise<EmptyAnswer | ErrorAnswer> {
  const lack = await backend.past.findLack();
  if (lack !== undefined) return { type: "ERROR", status: 503, ...lack };
  const page = await backend.past.trash.readNames(request);
  const planned: Purge[] = [];
  const turns = new Turns();
  for (const name of page.names) {
    if (isMarker(name)) {
      if (!request.older) planned.push(planFolder(backend.past, { ...request, name }));
      await turns.share();
      continue;
    }
    const purge = await (request.older ? planOlder : planPurge)(backend.past, { ...request, name });
    const withAll = (one: PurgedName) => request.older ? one : withOthers(backend.past, one);
    planned.push({ ...purge, purged: await Promise.all(purge.purged.map(withAll)) });
    await turns.share();
  }
  const purges = pageByPosition(planned);
  const isByName = request.byName === true;
  const givenUp = isByName ? [] : purges.flatMap(({ purged }) => purged);
  const ending = await findEnding(backend.past, { purged: givenUp, deploys });
  let failure: ErrorAnswer | undefined;
  await forEachFile(request.upTo === undefined ? [] : purges, async ({ purged }) => {
    for (const { name, stamp } of purged) {
      if (failure !== undefined) return;
      const { status, error = "The ring has not confirmed the purge; try again" } = await markPurged(backend, {
        name,
        before: stamp,
        isByName,
        keepsContent: request.older,
      });
      if (status >= 400) failure = { type: "ERROR", status, error };
    }
  });
  const next = purges.length < planned.length ? positionOf(purges.at(-1)?.name ?? "") : page.next;
  const { files = [], folders } = Object.groupBy(
    purges.flatMap(({ purged }) => purged),
    ({ name }) => isMarker(name) ? "folders" : "files",
  );
  return failure ?? {
    type: "EMPTY",
    status: 200,
    purged: files,
    ...(folders && { folders }),
    skipped: purges.flatMap(({ skipped }) => skipped),
    ...(ending.length > 0 && { deploys: ending }),
    ...(next !== undefined && { next }),
    ...(request.older && { older: true }),
  };
}

/** The IDs of the deploys that need one of the purged versions. */
async function findEnding(
  past: Versions,
  { purged, deploys }: { readonly purged: readonly PurgedName[]; readonly deploys: readonly Deploy[] },
): Promise<readonly string[]> {
  const whole = new Set(deploys);
  await forEachInTurns(purged, ({ name, stamp }) => {
    const around = [...whole].filter(({ folder }) => name.startsWith(folder));
    const spans = around.length === 0 ? [] : spansOf(past.versions(name), stamp);
    for (const deploy of around) if (findSpan(spans, deploy) !== undefined) whole.delete(deploy);
  });
  return deploys.filter((deploy) => !whole.has(deploy)).map(({ id }) => id);
}

/** The purge of the marker of a deleted empty folder. Its tombstone stays, and so does its permission. */
function planFolder({ trash }: WithTrash, { name, upTo = stampLast }: EmptyRequest & { name: string }): Purge {
  const { stamp } = trash.findFolder(name)?.deletion ?? {};
  const isPurged = stamp !== undefined && stamp <= upTo && !isTooLong(name);
  return { name, purged: isPurged ? [{ name, stamp, size: 0 }] : [], skipped: [] };
}

/** The purge of all that is older than the last content of a name. `size` and `otherSizes` are those of the versions. */
function planOlder(past: WithTrash, { name, upTo = stampLast }: EmptyRequest & { name: string }): Purge {
  const [last, ...older] = past.versions(name).filter(({ deleted }) => !deleted);
  const contents = new Map(
    older.filter(({ sha256 }) => sha256 !== last?.sha256).map(({ sha256, size }) => [sha256, size]),
  );
  const [size, ...otherSizes] = contents.values();
  if (last === undefined || size === undefined || last.stamp > upTo) return { name, purged: [], skipped: [] };
  return isTooLong(name)
    ? { name, purged: [], skipped: [name] }
    : { name, purged: [{ name, stamp: last.stamp, size, ...(otherSizes.length > 0 && { otherSizes }) }], skipped: [] };
}

async function planPurge(
  past: WithTrash,
  { name, prefix, upTo = stampLast }: EmptyRequest & { name: string },
): Promise<Purge> {
  const { trash } = past;
  const purge: Purge = { name, purged: [], skipped: [] };
  if (trash.liveFile(name) !== undefined || await trash.isLog(name)) return purge;
  const file = await trash.find(name) ?? await findSaved(past, { name, upTo });
  const isAskedFor = file !== undefined || name === prefix;
  if (isAskedFor && holdsLivePast(past, name)) return { ...purge, skipped: [name] };
  if (file === undefined || file.deletion.stamp > upTo) return purge;
  for (const logName of await trash.logsOf(name)) {
    const log = await trash.find(logName);
    if (log !== undefined) addFile(purge, { past, file: log });
  }
  addFile(purge, { past, file });
  return purge;
}

/** The temporary file of a save, if its document is deleted. It would be in the trash after the purge of that. */
async function findSaved(
  { trash }: WithTrash,
  { name, upTo }: { name: string; upTo: Stamp },
): Promise<Purged | undefined> {
  const [last] = trash.filesOf(name);
  if (last?.end.type !== "saved") return undefined;
  const document = await trash.find(last.end.document);
  if (document === undefined || document.deletion.stamp > upTo) return undefined;
  return { record: last.contents[0], deletion: last.end.tombstone, isEarlier: true };
}

/** Adds the further deleted files that go with a name. */
async function withOthers({ trash }: WithTrash, purged: PurgedName): Promise<PurgedName> {
  const { others } = await trash.findAll(purged.name);
  return others.length === 0 ? purged : { ...purged, otherSizes: others.map(({ record }) => record.size) };
}

/** Adds a deleted file, and those of its earlier names that have nothing else. */
function addFile({ purged, skipped }: Purge, { past, file }: { past: WithTrash; file: Purged }): void {
  const { record: { name, size }, deletion, isEarlier } = file;
  // A later file may have been moved away from this name, and deleted.
  const [last] = past.versions(name);
  const { stamp } = last?.deleted ? last : deletion;
  if (!mayPurge(past, name)) return void skipped.push(name);
  const versions = isEarlier ? [] : earlierVersions(past, name);
  for (const [earlier, own] of Map.groupBy(versions.toReversed(), (version) => version.name)) {
    const [newest, ...older] = past.versions(earlier);
    const hasNothingElse = newest?.deleted && older.filter(({ deleted }) => !deleted).length === own.length;
    if (hasNothingElse && mayPurge(past, earlier)) {
      purged.push({ name: earlier, stamp: newest.stamp, size: own.at(-1)?.size ?? 0, isEarlier: true });
    } else skipped.push(earlier);
  }
  purged.push({ name, stamp, size, ...(isEarlier && { isEarlier }) });
}

function mayPurge(past: WithTrash, name: string): boolean {
  return !isTooLong(name) && !holdsLivePast(past, name);
}

function isTooLong(name: string): boolean {
  return nameForms(name).some((form) => isLongerThan(purgedFolder + form, nameBytesMax));
}
