/**
 * Warns of an upload that has missed its private folder. After `ring private photos/`, the command `ring put photos/`
 * stores the photos at the top of the ring, and the shell adds that slash by itself.
 */
import { basename, dirname, resolve, sep } from "node:path";
import type { Remote } from "../../client/remote.ts";
import { countText } from "../../runtime/counts.ts";
import { askReaders } from "../access/readers_report.ts";
import { findPublic } from "../public_places.ts";
import type { Report } from "../report.ts";
import { namesText, shellWord } from "../words.ts";

/** A path from the command line. */
export interface GivenPath {
  readonly path: string;
  readonly isFolder: boolean;
}

/**
 * Tells the user if uploaded files are public, although they come from a local folder with the name of a private one.
 * Returns their names for `--json`. With `isDone: false`, they are not uploaded yet.
 */
export async function reportBesidePrivate(
  context: Remote & Report,
  { paths, names, privateFolders, isDone = true }: {
    readonly paths: readonly GivenPath[];
    readonly names: readonly string[];
    readonly privateFolders: ReadonlySet<string>;
    readonly isDone?: boolean;
  },
): Promise<{ readonly public?: readonly string[] }> {
  const [missed] = paths.flatMap((given) => findMeant(given, privateFolders) ?? []);
  const outside = names.filter((name) => missed && !name.normalize().startsWith(missed.folder));
  if (missed === undefined || outside.length === 0) return {};
  const open = await context.ask((client) => findPublic(client, outside));
  if (open.length === 0) return {};
  const files = countText(open.length, "file");
  const undo = isDone ? `ring undo ${context.commandId}, and then ` : "";
  context.warn(
    `This ${isDone ? "has put" : "would put"} ${files} outside the private folder ${missed.folder}` +
      `${namesText(open)}. To upload into that folder: ${undo}${missed.command}`,
  );
  const readers = isDone ? await askReaders(context, open) : undefined;
  const exposed = open.filter((name) => readers?.files.get(name.normalize()) === "everybody");
  if (exposed.length > 0) {
    context.warn(`Everybody can read ${countText(exposed.length, "file")}${namesText(exposed)}`);
  }
  return { public: open };
}

/** The private folder that has the name of a folder in a path, and the command that uploads into it. */
function findMeant(
  { path, isFolder }: GivenPath,
  privateFolders: ReadonlySet<string>,
): { readonly folder: string; readonly command: string } | undefined {
  const local = isFolder ? path : dirname(path);
  // Only the folders that the user has typed count, or else the current folder.
  const typed = local.split("/").filter((part) => !["", ".", ".."].includes(part));
  const parts = resolve(local).normalize().split(sep).slice(-Math.max(typed.length, 1));
  for (const folder of privateFolders) {
    const name = basename(folder).toLowerCase();
    const index = parts.findLastIndex((part) => part.toLowerCase() === name);
    if (index === -1) continue;
    const to = shellWord(folder + parts.slice(index + 1).map((part) => `${part}/`).join(""));
    const from = shellWord(path);
    return { folder, command: isFolder ? `ring sync ${from} --to ${to} --no-delete` : `ring put ${from} --as ${to}` };
  }
  return undefined;
}
