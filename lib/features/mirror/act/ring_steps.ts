/** Turns the steps of a mirror's plan into those of `send`: the names of the ring, and renamed files as one step. */
import { extname } from "node:path";
import type { RingClient } from "../../../client/client.ts";
import { optional } from "../../../protocol/field.ts";
import { storedContentType } from "../../../file_kinds/content_type.ts";
import { factOf, withFacts } from "../../../protocol/records/facts.ts";
import { factsWithoutOrigin } from "../../../protocol/records/origin.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import { Turns } from "../../../runtime/turn.ts";
import type { Deletion, FileFields, Step, Upload } from "../../../sync/send/step.ts";
import { FolderIdentities } from "../folders/folder_identity.ts";
import type { Content, Contents, MirrorParts } from "../note/bookkeeping.ts";
import { closedOnlyHere } from "../note/state.ts";
import { askEach } from "../observe/ring_versions.ts";
import type { Put, RingStep } from "../plan.ts";
import type { KeptContents } from "./kept_contents.ts";

export interface SentSteps {
  /** The steps for `send`, each with the steps of the plan that it carries out. */
  readonly sent: ReadonlyMap<Step, readonly RingStep[]>;
  /** The files whose state gets {@linkcode closedOnlyHere}. */
  readonly onlyHere: ReadonlySet<string>;
}

/** Makes the steps for `send`. Moved files come first, and deletions last. */
export async function stepsToSend(
  steps: readonly RingStep[],
  { contents, kept, ...parts }: Pick<MirrorParts, "remote" | "tree" | "ring" | "state"> & {
    readonly contents: Contents;
    readonly kept: KeptContents;
  },
): Promise<SentSteps> {
  const { ring, state, tree } = parts;
  const puts = steps.filter((step) => step.type === "put");
  const removals = new Map(steps.flatMap((step) => step.type === "remove" ? [[step.name, step]] : []));
  const folders = new FolderIdentities(parts);
  const sources = await findSources(puts, { ...parts, folders });
  const deletionFor = ({ name, replaces, series }: RingStep, more: string | undefined): Deletion => ({
    type: "delete",
    name: ring.nameInRing(name),
    replaces,
    mirrored: { series },
    ...optional("more", more),
  });
  const removed = new Set(removals.keys());
  const moves = new Map<Step, readonly RingStep[]>();
  const others = new Map<Step, readonly RingStep[]>();
  const onlyHere = new Set<string>();
  const turns = new Turns();
  for (const put of puts) {
    if (turns.isOver) await turns.share();
    const { replaces, series, sha256, oldName = put.from === put.name ? undefined : put.from } = put;
    const removal = removals.get(put.from ?? "");
    // A moved file keeps its old name until it has the new one.
    removals.delete(put.from ?? "");
    const content = contents.get(put.name);
    if (content === undefined) continue;
    const source = sources.get(put);
    const upload = uploadOf(put.name, { ...parts, content });
    const body = kept.find(put.name, sha256);
    // A file that is moved, or gets another executable bit, keeps its mark or its lack of one, unless it was open.
    const before = source && state.findFile(put.from ?? "")?.closedInode;
    const closes = upload.isOwnerOnly && !before;
    const isMarkedCopy = closes && source && factOf(source, "ownerOnly") && !tree.findFile(put.name)?.hasClosedMode;
    if (isMarkedCopy || (before === closedOnlyHere && content.closedInode)) onlyHere.add(put.name);
    const fields = fieldsOf(put, { source, upload: { ...upload, isOwnerOnly: closes } });
    const base = {
      name: upload.name,
      replaces,
      mirrored: { series },
      // The step fails if another mirror has moved the file first. The next plan then names it as the source.
      ...(removal &&
        { old: { ...deletionFor(removal, folders.factsOfMove({ from: removal.name, to: put.name })), isMoved: true } }),
    };
    const isSent = ring.missing.has(put.from ?? "");
    const step: Step = source !== undefined && (!isSent || put.successor !== undefined)
      ? { type: "copy", ...base, content: { ...fields, sha256, size: upload.size } }
      : {
        ...upload,
        ...base,
        ...optional("content", body && { body, modified: Math.max(0, content.facts.modified) }),
        ...optional("fields", fields),
        isOwnerOnly: closes,
        ...optional("renamedFrom", oldName && ring.nameInRing(oldName)),
      };
    if (removal === undefined) others.set(step, [put]);
    else moves.set(step, [put, removal]);
  }
  const facts = removals.size === 0 ? undefined : folders.factsOfLast(removed);
  for (const removal of removals.values()) others.set(deletionFor(removal, facts?.get(removal.name)), [removal]);
  return { sent: new Map([...moves, ...others]), onlyHere };
}

/** The steps for the server's verdict in a dry run. They have only the names, and the old names of moved files. */
export function stepsToJudge(
  steps: readonly RingStep[],
  { tree, ring }: Pick<MirrorParts, "tree" | "ring">,
): readonly Step[] {
  const removed = new Set(steps.flatMap(({ type, name }) => type === "remove" ? name : []));
  const deletionOf = (name: string): Deletion => ({ type: "delete", name: ring.nameInRing(name) });
  const uploads = steps.filter((step) => step.type === "put").map(({ name, from = "" }): Upload => ({
    type: "upload",
    name: ring.nameInRing(name),
    path: tree.pathOf(name),
    size: tree.findFacts(name)?.size ?? 0,
    ...(removed.delete(from) && { old: { ...deletionOf(from), isMoved: true } }),
  }));
  return [...uploads, ...removed.values().map(deletionOf)];
}

/** The upload of a file of the folder, if it still has this content. */
export function uploadOf(
  name: string,
  { tree, ring, content }: Pick<MirrorParts, "tree" | "ring"> & { readonly content: Content },
): Upload {
  const { sha256, facts, closedInode } = content;
  return {
    type: "upload",
    name: ring.nameInRing(name),
    path: tree.pathOf(name),
    size: facts.size,
    // The file may have been closed since the plan.
    isOwnerOnly: closedInode !== closedOnlyHere && Boolean(tree.findFile(name)?.closedInode ?? closedInode),
    mirrored: {},
    expected: { sha256, isUnchanged: () => tree.isUnchanged(name, facts) },
  };
}

/**
 * Reads the records of the files whose contents get another name, or another executable bit. A renamed folder needs one
 * list, and so does each other file.
 */
async function findSources(
  puts: readonly Put[],
  { remote, ring, folders }: Pick<MirrorParts, "remote" | "ring"> & { readonly folders: FolderIdentities },
): Promise<ReadonlyMap<Put, FileRecord>> {
  const wanted = puts.filter(({ from }) => from !== undefined);
  const renamings = await folders.findRenamingsOf(wanted);
  const lists = Map.groupBy(wanted, (put) => renamings.get(put)?.from.concat("/") ?? put.from ?? "");
  const sources = new Map<Put, FileRecord>();
  const read = async (client: RingClient, [place, puts]: [string, Put[]]) => {
    const bySource = new Map(puts.map((put) => [put.from, put]));
    for await (const record of client.list(ring.nameInRing(place))) {
      const put = bySource.get(ring.localName(record));
      if (put?.sha256 === record.sha256) sources.set(put, record);
      if (!place.endsWith("/")) break;
    }
  };
  if (lists.size > 0) await remote.ask((client) => Array.fromAsync(askEach([...lists], (list) => read(client, list))));
  return sources;
}

/** The fields that a file takes from its `source`, and those for its mode; `undefined` if there are none. */
function fieldsOf(
  { isExecutable, opens, replaces }: Put,
  { source, upload: { name, isOwnerOnly } }: { readonly source: FileRecord | undefined; readonly upload: Upload },
): FileFields | undefined {
  const mark = isOwnerOnly ? { ownerOnly: true } : opens && { ownerOnly: false, opened: replaces };
  const mode = { executable: isExecutable || undefined, ...mark };
  const more = withFacts(source && factsWithoutOrigin(source), mode);
  if (source === undefined) return isExecutable || mark ? { more } : undefined;
  const contentType = extname(name) === extname(source.name)
    ? source.contentType
    : storedContentType(name, { isUtf8: source.contentType.endsWith("utf-8") });
  return { contentType, ...optional("modified", source.modified), more };
}
