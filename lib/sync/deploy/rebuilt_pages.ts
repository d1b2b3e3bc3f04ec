/**
 * Refuses a deploy in which a new public folder has the text of a protected one.
 *
 * A generator writes a page's address into it, so a renamed section has other bytes. If its old pages stay, as they do
 * with Hugo, no password is idle either, and the server sees only new pages (`kept_passwords.ts`). So the command
 * compares what the pages say. Names only choose the pages to compare.
 */
import type { Remote } from "../../client/remote.ts";
import { isPage } from "../../files/change_order.ts";
import { folderAbove, foldersAbove, indexName, type Named, quoteText } from "../../protocol/records/name.ts";
import { decodeText } from "../../runtime/text.ts";
import { PasswordRules } from "../access/password_rules.ts";
import type { LocalFile } from "../folder/local_files.ts";
import { readFile as readLocalFile, readPasswords } from "../folder/site_rule_files.ts";
import { LocalError } from "../local_error.ts";
import { findPublic } from "../public_paths.ts";
import { readFile, unlessMissing } from "../ring_files.ts";
import type { Observed } from "./observe.ts";
import { isDeclaredOpen } from "./password_gaps.ts";

/** Larger pages are not compared. */
const pageBytesMax = 4 * 1024 * 1024;

/** How many words of its own the only page of a section needs. Any two apps say "You need to enable JavaScript". */
const lonePageWordsMin = 12;

/** A deploy to the folder `prefix` of the ring. */
interface Deploy {
  readonly seen: Pick<Observed, "files" | "listed" | "before">;
  readonly prefix: string;
  readonly deleted: readonly Named[];
}

/** A protected folder of the ring, and the names of its pages within it. */
interface Section {
  readonly folder: string;
  readonly pages: readonly string[];
}

/** A new folder, and those of its pages whose names a section has, too. */
interface Pair {
  readonly section: Section;
  readonly folder: string;
  readonly pages: LocalFile[];
}

/** @throws {LocalError} If everybody could read most pages of a protected folder in a new one. */
export async function assertNoRebuiltPages(remote: Remote, deploy: Deploy): Promise<void> {
  const { seen: { files }, prefix, deleted } = deploy;
  const pairs = findPairs(deploy);
  if (pairs.length === 0) return;
  const texts = new PageTexts(remote, files.find(({ name }) => name === prefix + indexName));
  for (const pair of pairs) {
    const { section, folder } = pair;
    const repeated = await texts.findRepeated(pair);
    if (2 * repeated.length <= section.pages.length) continue;
    const shown = await remote.ask((client) => findPublic(client, repeated));
    const rules = (await PasswordRules.download(remote, shown)).after([...deleted, ...files]);
    const open = shown.find((name) => !rules.passwordOf(name) && !isDeclaredOpen(name, { rules, within: "" }));
    if (open === undefined) continue;
    throw new LocalError(
      `Nothing was changed, as ${quoteText(open)} would lose its password: the new folder ${folder} has the text of ` +
        `${section.folder}. Give it the same passwords. To make it public, write the line "! Basic-Auth" for its path`,
    );
  }
}

/** Compares local pages with those of the ring, which it downloads once. */
class PageTexts {
  readonly #remote: Remote;
  /** The words of the site's start page. They are no secret, and the frame of each page has some of them. */
  readonly #usual: ReadonlySet<string>;
  readonly #inRing = new Map<string, Promise<readonly string[]>>();

  constructor(remote: Remote, start: LocalFile | undefined) {
    this.#remote = remote;
    this.#usual = new Set(linesOf(start && readLocalFile(start.path)).flatMap(wordsOf));
  }

  /** The names of the new pages that say the same as those of the section. */
  async findRepeated({ section, folder, pages }: Pair): Promise<readonly string[]> {
    const plain = (lines: readonly string[]) => withoutNames(lines, [section.folder, folder]);
    const repeated: string[] = [];
    for (const page of pages) {
      const { name } = page;
      const old = plain(await this.#download(section.folder + name.slice(folder.length)));
      const own = new Set([...old].flatMap(wordsOf)).difference(this.#usual);
      if (own.size < (section.pages.length === 1 ? lonePageWordsMin : 1)) continue;
      if (old.symmetricDifference(plain(linesOf(readLocalFile(page.path)))).size === 0) repeated.push(name);
    }
    return repeated;
  }

  #download(name: string): Promise<readonly string[]> {
    const read = () => this.#remote.ask((client) => unlessMissing(readFile(client, name)));
    return this.#inRing.getOrInsertComputed(name, () => read().then(linesOf));
  }
}

/** The new folders that have most names of a section's pages, and no password from the deploy itself. */
function findPairs(deploy: Deploy): readonly Pair[] {
  const { files, listed, before } = deploy.seen;
  if (!before.hasPasswords) return [];
  const known = new Set(listed.flatMap(({ name }) => foldersAbove(name)));
  const added = files.filter((file) =>
    isPage(file) && file.size <= pageBytesMax && file.name.includes("/") &&
    !known.has(folderAbove(file.name))
  );
  if (added.length === 0) return [];
  const byPage = new Map<string, Section[]>();
  for (const section of findSections(deploy)) {
    for (const page of section.pages) byPage.getOrInsert(page, []).push(section);
  }
  const [pairs, passwordOf] = [new Map<string, Pair>(), readPasswords(files)];
  for (const file of added.filter(({ name }) => passwordOf(name) === undefined)) {
    const { name } = file;
    for (const folder of foldersAbove(name).filter((one) => !known.has(one))) {
      for (const section of byPage.get(name.slice(folder.length)) ?? []) {
        pairs.getOrInsert(`${section.folder}/${folder}`, { section, folder, pages: [] }).pages.push(file);
      }
    }
  }
  return pairs.values().filter(({ section, pages }) => 2 * pages.length > section.pages.length).toArray();
}

/**
 * The folders in which all pages have a password. An inner one needs several: a folder with one page is a post, and
 * people publish their drafts.
 */
function findSections({ seen: { listed, before }, prefix }: Deploy): readonly Section[] {
  const [pagesIn, mixed] = [new Map<string, string[]>(), new Set([prefix])];
  for (const { name } of listed.filter((file) => isPage(file) && file.size <= pageBytesMax)) {
    for (const folder of foldersAbove(name).filter((one) => one.startsWith(prefix))) {
      if (before.files.get(name) === "password") pagesIn.getOrInsert(folder, []).push(name.slice(folder.length));
      else mixed.add(folder);
    }
  }
  return Array.from(pagesIn, ([folder, pages]) => ({ folder, pages }))
    .filter(({ folder, pages }) => !mixed.has(folder) && (pages.length > 1 || mixed.has(folderAbove(folder))));
}

/** The pieces of text between the tags of a page, without its scripts and styles. */
export function linesOf(page: Uint8Array | undefined): readonly string[] {
  const html = decodeText(page ?? new Uint8Array());
  return html.split(/<(?:script\b.*?(?:<\/script>|$)|style\b.*?(?:<\/style>|$)|!--.*?(?:-->|$)|[^<>]*>)/is)
    .map((line) => line.replace(/\s+/g, " ").trim()).filter((line) => line !== "");
}

/** These lines without the words in the names of some folders: titles and menus have those, also in the plural. */
function withoutNames(lines: readonly string[], folders: readonly string[]): ReadonlySet<string> {
  const names = new Set(
    folders.flatMap((folder) => wordsOf(folder.slice(folderAbove(folder).length))).flatMap((
      word,
    ) => [word, `${word}s`]),
  );
  return new Set(lines.map((line) => wordsOf(line).filter((word) => !names.has(word)).join(" ")).filter(Boolean));
}

function wordsOf(text: string): readonly string[] {
  return text.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? [];
}
