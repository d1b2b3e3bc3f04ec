/** `ring purge`: deletes a file, or the files of a folder, with all versions (`lib/sync/purge.ts`). */
import type { ListedMirror } from "../../protocol/internal_files/mirror_list.ts";
import { isFolderName, isInternalFile, isWithin, namesText, quoteText, toName } from "../../protocol/records/name.ts";
import { localAddressOf } from "../../ring/address.ts";
import { isLive } from "../../ring/membership/member.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { countText, sizeText } from "../../runtime/counts.ts";
import { nameMirror } from "../../status/mirrors.ts";
import { keepMsDefault } from "../../storage/versions/version_rules.ts";
import { asideDays, asideFolder } from "../../sync/folder/mirror_folder.ts";
import { readMirrorList } from "../../sync/listed_mirrors.ts";
import {
  countVersions,
  type EarlierName,
  listEarlierNames,
  listFilesOf,
  listPurged,
  type PurgedNames,
  purgeFolder,
} from "../../sync/purge.ts";
import { judge, reportVerdict } from "../../sync/send/judge.ts";
import type { Deletion } from "../../sync/send/step.ts";
import { dateText, shellWord } from "../../sync/words.ts";
import { type Command, readCaution } from "../command.ts";
import type { CommandContext, Outcome } from "../context.ts";
import { exitCode } from "../errors.ts";
import { confirmDeletion } from "../steps/confirm_deletion.ts";
import { dryRunFlag, yesFlag } from "../connection/common_flags.ts";
import { readNames } from "../flags/ring_names.ts";

/** Names the copies that a purge does not reach. */
const copiesElsewhere =
  "Copies outside the ring remain: downloads, caches, backups, .ring/ in mirrors, and files with the name " +
  "ring.db.damaged-… in the servers' folders. If a file was copied, purge the " +
  "copy, too. If it had a password or a key, change that";

export const purgeCommand: Command<PurgeOptions> = {
  argument: { value: "NAME", existing: true, isInRing: true },
  usage: `\
  ring purge .env                a leaked key
  ring purge films/              all files that the folder has, or has had
  ring purge films/ --deleted    only its deleted files: this frees disk space
  ring purge films/ --older      only the older versions of its files

This cannot be undone. Servers that are switched off delete the file when they return.
Copies outside the ring remain: downloads, caches, backups, and for 30 days
.ring/replaced/ and .ring/databases/ in mirrors. If the file had a password
or a key, change it.
`,
  flags: [dryRunFlag, yesFlag, {
    name: "deleted",
    synonyms: ["trash", "bin"],
    help: "empty the trash: purge only deleted files; needs all servers",
  }, {
    name: "older",
    synonyms: ["versions"],
    help: "purge only older versions; needs all servers",
    excludes: ["deleted"],
  }],
  read: (given) => ({
    name: readNames(given.argument)[0] ?? "",
    ...readCaution(given),
    ...(given.has("deleted") && { deleted: true }),
    ...(given.has("older") && { older: true }),
  }),
  async run(context, options) {
    await context.useProxy();
    if (options.deleted) return await (await import("./trash/purge_deleted.ts")).purgeDeleted(context, options);
    if (options.older) return await (await import("./trash/purge_deleted.ts")).purgeOlder(context, options);
    return await purge(context, options);
  },
};

export type PurgeOptions = {
  readonly name: string;
  readonly yes: boolean;
  readonly dryRun?: boolean;
  readonly deleted?: boolean;
  readonly older?: boolean;
};

/** Purges a file. Asks before it purges a folder, or a name that has had several files. */
export async function purge(
  context: CommandContext,
  { name, yes, dryRun }: PurgeOptions,
): Promise<Outcome> {
  context.beginCommand(`purge ${name}`, { type: "purge" });
  const isFolder = isFolderName(name);
  const { names, previewed } = isFolder
    ? await context.askPast((client) => listPurged(client, name))
    : { names: [name], previewed: new Map() };
  // A purge of all files also removes staged bodies, whose names mean nothing to the user.
  const shown = names.filter((one) => !isFolder || !isInternalFile(one));
  const mirrors = await findMirrors(context, names);
  const noteMirrors = () => mirrorLines(mirrors, name).forEach((line) => context.warn(line));
  const earlier = await listEarlierNames(context, names);
  await warnOfEarlierNames(context, earlier);
  const earlierNames = earlier.map(({ name }) => name);
  if (!isFolder && (dryRun || !yes)) await confirmSeveral(context, { name, dryRun });
  const remaining = {
    mirrors: mirrors.map(({ machine, path, folder }) => ({ machine, path, folder })),
    ...(earlierNames.length > 0 && { earlierNames }),
  };
  if (dryRun) {
    const outcome = await showPurged(context, { name, names: shown, previewed });
    noteMirrors();
    return { ...outcome, json: { ...outcome.json, ...remaining } };
  }
  if (isFolder && !yes) {
    noteMirrors();
    const files = `${countText(shown.length, "file")}${namesText(shown)}`;
    confirmDeletion(`${files} with all older versions, permanently`, "deleted");
  }
  const results = isFolder
    ? purgeFolder(context, { folder: name, names, previewed })
    : [{ ...await context.ask((client) => client.purge(name)), name }];
  const files: { name: string; copies: number }[] = [];
  for await (const { name, copies = 1 } of results) {
    if (isFolder && isInternalFile(name)) continue;
    context.print(`purged ${name}, ${countText(copies, "server")}`);
    files.push({ name, copies });
  }
  const { members } = await context.status();
  const away = members.filter((one) => !isLive(one) && !context.unreached?.has(one.address)).map((one) => one.address);
  if (away.length > 0) {
    const what = isFolder ? "files" : "file";
    context.warn(
      `These servers are not running, and will delete the ${what} when they return: ` +
        `${away.map(localAddressOf).join(", ")}`,
    );
  }
  noteMirrors();
  context.warn(copiesElsewhere);
  const json = { name, ...(isFolder ? { files } : files[0]), away, ...remaining };
  return { json };
}

/** Advises purging only those earlier names that no other file has had. */
async function warnOfEarlierNames(context: CommandContext, earlier: readonly EarlierName[]): Promise<void> {
  const { own, shared } = Object.groupBy(earlier, ({ isShared }) => isShared ? "shared" : "own");
  if (own) {
    context.warn(
      `Copies remain under earlier names, until you purge those, too${namesText(own.map(({ name }) => name))}`,
    );
  }
  if (shared === undefined) return;
  const { keepMs = keepMsDefault } = await context.status();
  const until = new Date(keepMs + shared.reduce((last, { leftAt }) => Math.max(last, leftAt), 0));
  context.warn(
    `A copy stays until ${dateText(until)} under an earlier name${namesText(shared.map(({ name }) => name))}. ` +
      "Purging such a name would destroy another file that has had it",
  );
}

/** Lists the files of a name if it has had several, and asks unless this is a dry run. */
async function confirmSeveral(
  context: CommandContext,
  { name, dryRun }: { readonly name: string; readonly dryRun: boolean | undefined },
): Promise<void> {
  const files = await listFilesOf(context, name);
  if (files.length < 2) return;
  context.warn(`${files.length} files have had the name ${quoteText(name)}:`);
  for (const { contents: [{ size, stamp }], end } of files) {
    const state = end.type === "moved"
      ? `stays as ${quoteText(end.to)}, without its versions from before the move`
      : end.type === "there"
      ? "has it now"
      : "deleted";
    context.warn(`  ${sizeText(size)} of ${dateText(new Date(stampMillis(stamp)))}, ${state}`);
  }
  if (!dryRun) {
    confirmDeletion(
      `all versions of these ${files.length} files under the name ${quoteText(name)}, permanently`,
      "purged",
    );
  }
}

/** The mirrors, running or not, whose folders have one of these names. */
async function findMirrors(context: CommandContext, names: readonly string[]): Promise<readonly ListedMirror[]> {
  const { mirrors } = await context.ask(async (client) => readMirrorList(client, await client.status()));
  const composed = names.map(toName);
  return mirrors.filter(({ folder }) => composed.some((name) => isWithin(name, folder)));
}

/** Says what the purge of a file or a folder does in these mirrors, and how to remove their copies. */
function mirrorLines(mirrors: readonly ListedMirror[], place: string): readonly string[] {
  if (mirrors.length === 0) return [];
  const commands = mirrors.map((mirror) => {
    const [purged, folder] = [toName(place), mirror.folder];
    const inner = place !== "/" && purged.startsWith(folder) ? purged.slice(folder.length) : "";
    const copies = `${shellWord(`${mirror.path}/${asideFolder}`)}/*${inner && `/${shellWord(inner)}`}`;
    return `  on ${nameMirror(mirror)}: rm -r ${copies}`;
  });
  return [
    `These mirrors remove the purged files from their folders, but keep a copy in ${asideFolder}/ for ${asideDays} ` +
    "days. To remove that copy, wait until the mirror has caught up, and run:",
    ...commands,
  ];
}

/** `--dry-run`: prints each file with the number and the size of its versions. */
async function showPurged(
  context: CommandContext,
  { name, names, previewed }: PurgedNames & { readonly name: string },
): Promise<Outcome> {
  const counted = (await Array.fromAsync(context.each(names, { act: countVersions }))).map((file) =>
    file.versions === 0 && previewed.has(file.name)
      ? { ...file, versions: 1, size: previewed.get(file.name) ?? 0 }
      : file
  );
  const files = counted.filter(({ versions }) => versions > 0).sort((a, b) => a.name < b.name ? -1 : 1);
  for (const { name, versions, size } of files) {
    context.print(`would purge ${name}: ${countText(versions, "version")}, ${sizeText(size)}`);
  }
  if (files.length === 0) context.remark(`There is nothing to purge at ${name}`);
  const steps = files.map(({ name }): Deletion => ({ type: "delete", name }));
  const verdict = reportVerdict(context, await judge(context, steps, { mode: "alone" }));
  const isMissing = files.length === 0 && !isFolderName(name);
  return { ...(isMissing && { exitCode: exitCode.notFound }), json: { name, dryRun: true, files, ...verdict } };
}
