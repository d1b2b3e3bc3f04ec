/** The links of `ring key`: `ring key add --link` makes one, as Share does on the page (`lib/web/api/shares.ts`). */
import type { RingClient } from "../../client/client.ts";
import { RingError, unlessFailed } from "../../client/ring_error.ts";
import {
  type AccessKey,
  atPath,
  createKey,
  decodeKey,
  decodeLinkTime,
  encodeKey,
  gpsFieldsOfLink,
  gpsRemovalOf,
  keyFileOf,
  linkDaysMax,
  linkTimeOf,
  passwordOf,
  pathOfLink,
} from "../../protocol/internal_files/access_key.ts";
import {
  decodeLinkNote,
  decodeMoveNotes,
  lastMove,
  type LinkNote,
  linkNoteOf,
  moveNotesOf,
} from "../../protocol/internal_files/link_note.ts";
import { markerNameOf } from "../../protocol/internal_files/marker.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { isTopFolder } from "../../protocol/internal_files/privacy.ts";
import { collectHeldBack, describeHeldBack } from "../../status/held_back.ts";
import { isInternalFile, quotePath } from "../../protocol/records/name.ts";
import type { Privacy, StatusAnswer } from "../../protocol/requests.ts";
import { pageAddress } from "../../protocol/wire/entrances.ts";
import { findUpgradeNeed } from "../../protocol/wire/last_release.ts";
import { linkReferenceOf } from "../../protocol/wire/link_ticket.ts";
import { Secret } from "../../protocol/wire/secret.ts";
import { localAddressOf } from "../../ring/address.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { stampLast } from "../../ring/stamp.ts";
import { numberText } from "../../runtime/counts.ts";
import { groupBy } from "../../runtime/group_by.ts";
import { LocalError } from "../../sync/local_error.ts";
import { areInBucket } from "../../sync/ring_paths.ts";
import { findPublic } from "../../sync/public_paths.ts";
import { findRecord, readText, unlessMissing } from "../../sync/ring_files.ts";
import { claimFolder } from "../../sync/send/marked_folders.ts";
import type { CommandContext, JsonFields } from "../context.ts";
import { UsageError } from "../errors.ts";
import type { GivenFlags } from "../flags/parse_flags.ts";
import { readRingFolders } from "../flags/ring_names.ts";
import { warnIfPlain } from "./plain_http.ts";

type NewKey = Omit<AccessKey, "nonce">;

const originalsText = "To send the originals, make a link with --keep-places";

/** How long the server may look for the files that a new link holds back, in milliseconds. */
const searchMs = 2000;

/** How many of them are printed. */
const printedMax = 20;

/** Reads the rights of a new link from the flags. `key` has its name, and the folders of `--read` and `--write`. */
export function linkIn(given: GivenFlags, key: NewKey): NewKey {
  const fail = (text: string) => new UsageError(text, "ring key");
  const add = readRingFolders(given.value("add-to"));
  const [folder = "", ...others] = new Set([...key.read, ...key.write, ...add]);
  if (key.read.length + key.write.length + add.length === 0 || others.length > 0) {
    throw fail("A link needs exactly one folder: name it with --read, --add-to or --write");
  }
  if (isInternalFile(folder)) throw fail("This folder is reserved for the ring's internal files: choose another one");
  const isWriter = key.write.length > 0;
  const places = given.has("hide-places") ? "hide" : given.has("keep-places") ? "keep" : undefined;
  if (isWriter && places === "hide") throw fail("--hide-places cannot be given with --write: use --read or --add-to");
  const days = given.has("days") ? Number(given.value("days")?.text) : undefined;
  if (days !== undefined && !(Number.isInteger(days) && days > 0 && days <= linkDaysMax)) {
    throw fail(`--days must be a whole number from 1 to ${linkDaysMax}`);
  }
  return {
    name: key.name,
    isLink: true,
    write: isWriter ? [folder] : [],
    read: !isWriter && key.read.length > 0 ? [folder] : [],
    ...(!isWriter && add.length > 0 && { add }),
    ...(days !== undefined && { until: Date.now() + days * 86_400_000 }),
    ...gpsFieldsOfLink(key, places),
  };
}

/** Stores a key or a link, and returns its password. For a computer, the server does that. */
export async function storeKey(
  client: RingClient,
  { rights, secret, replaces }: { readonly rights: NewKey; readonly secret: Secret; readonly replaces: string },
): Promise<string> {
  const { key, key: { name }, body } = createKey(rights);
  if (secret.computer !== undefined) {
    return await client.askToMake({ act: "key", name, file: encodeKey(key), replaces });
  }
  await client.put(keyFileOf(name), { size: body.length, body, modified: Date.now(), replaces });
  return passwordOf(secret, key);
}

/** Reads a key with the path and the expiry that it has now. There is no `key` if a later release has made it. */
export async function readKeyNow(
  client: RingClient,
  record: FileRecord,
): Promise<{ key: AccessKey | undefined; until: number; hasLostPlace: boolean }> {
  const name = record.name.slice(internalNames.keys.length);
  const stored = decodeKey(name, await readText(client, record.name), record);
  const note = stored?.isLink ? await readLastNote(client, { name, stamp: record.stamp }) : undefined;
  const key = stored && atPath(stored, note?.place);
  const { until: first = Infinity } = key ?? {};
  const until = first < Infinity && await findRecord(client, linkTimeOf(name)) !== undefined
    ? decodeLinkTime(await readText(client, linkTimeOf(name)), record.stamp) ?? first
    : first;
  return { key, until, hasLostPlace: note?.ended !== undefined };
}

/** Stores a link, and prints its address. */
export async function addLink(
  client: RingClient,
  context: CommandContext,
  { link, secret }: { readonly link: NewKey; readonly secret: Secret },
): Promise<JsonFields> {
  const [{ name }, folder, status] = [link, pathOfLink(link), await client.status()];
  const web = status.outerPage ?? pageAddress(status);
  if (web === undefined) {
    throw new LocalError(
      `Cannot make a share link, as the server ${localAddressOf(status.address)} has no web UI: start it without ` +
        "--no-http, or use another server",
    );
  }
  if (await findRecord(client, keyFileOf(name)) !== undefined) {
    throw new LocalError(
      `There is a key or a share link with the name ${name}: choose another name, ` +
        `or first run \`ring key remove ${name}\``,
    );
  }
  const { value: file } = await client.list(folder).next();
  const isThere = folder === "" || file !== undefined || await findRecord(client, markerNameOf(folder)) !== undefined;
  if (!isThere && link.read.length > 0 && link.add === undefined) {
    throw new RingError("notFound", `There is no folder ${folder}; \`ring list\` lists the files`);
  }
  if (folder !== "") await claimFolder(client, folder);
  const met = file === undefined || areInBucket([file], status.mounts) ? stampLast : file.stamp;
  const password = await storeKey(client, { rights: { ...link, met }, secret, replaces: "" });
  const url = `${new URL(linkReferenceOf({ name, secret: new Secret(password) }), web)}`;
  // Only the address, for scripts.
  context.printAnswer(url);
  const held = await reportHeldBack(client, context, { link, status });
  if ((await findPublic(client, [folder])).length > 0) {
    context.warn(describePublic(folder, { ...status, kind: "link" }));
  }
  warnIfPlain(context, { what: "This link", urls: [web] });
  return { name, url, ...held };
}

/** Says which files a new link holds back. The link exists already, so a search that fails is no error. */
async function reportHeldBack(
  client: RingClient,
  context: CommandContext,
  { link, status }: { readonly link: NewKey; readonly status: StatusAnswer },
): Promise<JsonFields> {
  const [folder, removal] = [link.read[0], gpsRemovalOf(link)];
  if (folder === undefined || removal === undefined) return {};
  const endsAt = performance.now() + searchMs;
  const found = await collectHeldBack((after) => unlessFailed(client.findHeldBack(folder, { removal, after })), {
    goesOn: () => performance.now() < endsAt,
  }) ?? { names: [], isComplete: false };
  if (found.names.length > 0) {
    for (const line of [`${describeHeldBack(found)}:`, ...listNames(found.names), originalsText]) context.warn(line);
  } else if (link.sendsOthers) {
    context.remark(`This link removes GPS locations from photos and videos. ${originalsText}`);
  }
  const need = link.sendsOthers && findUpgradeNeed(status.members);
  if (need !== undefined) context.warn(`An older server sends raw photos and sidecars with their locations: ${need}`);
  else if (!found.isComplete) {
    context.warn(
      "Not all files were checked yet. To see all that this link holds back, click Share and Show in the web UI",
    );
  }
  return { heldBack: found.names, checkedAll: found.isComplete };
}

/** A line for each of the first names, and one for the kinds of the others. */
function listNames(names: readonly string[]): string[] {
  const others = names.slice(printedMax);
  const kinds = [...groupBy(others, (name) => /\.\w{1,5}$/.exec(name)?.[0].toLowerCase() ?? "without an ending")]
    .sort(([, a], [, b]) => b.length - a.length).slice(0, printedMax)
    .map(([ending, { length }]) => `${numberText(length)} ${ending}`);
  const rest = others.length === 0 ? [] : [`and ${numberText(others.length)} more: ${kinds.join(", ")}`];
  return [...names.slice(0, printedMax).map(quotePath), ...rest].map((line) => `  ${line}`);
}

/** The warning about a link or a key for a public folder. With a site folder, only other top folders can be closed. */
export function describePublic(folder: string, { site, kind }: Privacy & { readonly kind: "link" | "key" }): string {
  const remedy = site === undefined || (isTopFolder(folder) && folder !== site)
    ? `To change that: ring private ${folder || "/"}`
    : `Keep private files outside of ${folder.slice(0, folder.indexOf("/") + 1)}`;
  return `/${folder} is public: everybody who can reach a server can read it without this ${kind}. ${remedy}`;
}

/** The note for the path that a link has reached last. It names that `place` if the link has moved. */
async function readLastNote(
  client: RingClient,
  { name, stamp }: Pick<FileRecord, "name" | "stamp">,
): Promise<LinkNote & { readonly place?: string } | undefined> {
  const text = await unlessMissing(readText(client, linkNoteOf(name)));
  const first = text === undefined ? undefined : decodeLinkNote(text, stamp);
  const moves = decodeMoveNotes(await unlessMissing(readText(client, moveNotesOf(name))) ?? "", stamp);
  return lastMove(first, moves) ?? first;
}
