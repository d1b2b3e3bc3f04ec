/** The question before a first start merges two folders that both have files: they may be those of two people. */
import { isInternalFile, pathBelow, printable, toName } from "../../../protocol/records/name.ts";
import { countText, numberText } from "../../../runtime/counts.ts";
import { ignoring } from "../../../runtime/errors.ts";
import { Selection } from "../../../sync/folder/selection.ts";
import { LocalError } from "../../../sync/local_error.ts";
import type { MirroredPath } from "../start/mirrored_path.ts";
import { shellWord } from "../../../sync/words.ts";
import type { CommandContext } from "../../../cli/context.ts";

/**
 * Shows how many files each side has, and asks. Only a clear yes goes on. `ask` returns `null` after Ctrl-C or Ctrl-D.
 *
 * @throws {LocalError} after any other answer.
 */
export async function confirmMerge(
  context: CommandContext,
  { folder, place: { prefix, isPrivate }, ask = prompt }: {
    readonly folder: string;
    readonly place: MirroredPath;
    readonly ask?: (question: string) => string | null;
  },
): Promise<void> {
  const scope = isPrivate ? "private" : "site";
  const selection = await Selection.read(folder, { prefix: "", scope, secrets: [], isMirror: true });
  const here = new Set(filesBelow("", { root: folder, selection }));
  if (here.size === 0) return;
  const records = await context.ask((client) => Array.fromAsync(client.list(prefix)));
  const there = records.filter(({ name }) => !isInternalFile(name)).map(({ name }) => pathBelow(name, prefix));
  if (there.length === 0) return;
  const files = (count: number) => countText(count, "file");
  const place = prefix === "" ? "the ring" : `the folder ${printable(prefix)} of the ring`;
  const command = `ring mirror ${shellWord(folder)} --to NAME/${isPrivate ? " --private" : ""}`;
  context.print(
    `${folder} has ${files(here.size)}, and ${place} has ${files(there.length)}; ` +
      `names on both sides: ${numberText(there.filter((name) => here.has(name)).length)}.`,
  );
  context.print("Yes: both get all files, and so does every other mirror of that folder.");
  context.print("     A file that was deleted in the ring stays only here. An older version of a file is replaced.");
  context.print(`No: change nothing. To keep the files apart, choose another folder of the ring: ${command}`);
  if (/^y(es)?$/i.test(ask("Merge them? [y/N]")?.trim() ?? "")) return;
  throw new LocalError(`Nothing was mirrored. To use another folder of the ring: ${command}`);
}

/** The files that take part, by their names. `folder` is empty, or ends in a slash. */
function* filesBelow(folder: string, options: { root: string; selection: Selection }): Generator<string> {
  for (const entry of readableEntries(`${options.root}/${folder}`)) {
    const name = folder + entry.name + (entry.isDirectory ? "/" : "");
    if (options.selection.reasonForName(name) !== undefined) continue;
    if (entry.isDirectory) yield* filesBelow(name, options);
    else if (entry.isFile) yield toName(name);
  }
}

function readableEntries(path: string): readonly Deno.DirEntry[] {
  // The mirror reports an unreadable folder later.
  return ignoring([Deno.errors.PermissionDenied, Deno.errors.NotFound], () => [...Deno.readDirSync(path)]) ?? [];
}
