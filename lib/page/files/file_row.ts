/** One entry of the list of files: a row of the table, or a tile. */
import type { Lock } from "../../protocol/http_replies.ts";
import { folderAbove } from "../../protocol/records/name.ts";
import { countText, sizeText } from "../../runtime/counts.ts";
import { downloadAttributes } from "../addresses.ts";
import { button, element } from "../shared/element.ts";
import { isFolder, isPicture, isVideo, mayBeScript } from "../../file_kinds/file_kind.ts";
import type { Entry } from "./folder.ts";
import { fileIcon, icon } from "../controls/icon.ts";
import { lastPart } from "./names.ts";
import { fileRoute } from "../route.ts";
import { formatAge, formatExactly, stampMillis } from "../../status/units.ts";

/** Deletes files and folders, and restores an older version of a file. */
export interface RowActions {
  onDelete: (names: readonly string[]) => void;
  onBringBack: (name: string, version: { stamp: string; written: string }) => void;
}

/** The rest that a row shows. */
interface RowOptions extends RowActions {
  /** The past time that the list shows. */
  at: number | undefined;
  /** Whether the list has the results of a search. */
  isSearch: boolean;
  /** The word for who can read it; empty if the list does not say. */
  access: string;
  /** How many links open it; empty if none does. */
  links: string;
  /** Of a tile: the word in its corner, and the heading above it. Each may be empty. */
  badge: string;
  heading: string;
  /** Whether the guest's link does not send it. */
  isHeldBack: boolean | undefined;
  /** Whether only its name and its thumbnail are shown. */
  isTile: boolean;
  /** Of the file, or of its older version. */
  url: string;
  /** The checkbox, if it can be selected. */
  pick: readonly Node[];
  thumbnail: Node | undefined;
  lock: Lock | undefined;
}

export function fileRow(entry: Entry, options: RowOptions): HTMLTableRowElement {
  const { name, size, modified, contentType = "" } = entry;
  const { at, isSearch, isTile, access, links, badge, heading, url, pick, thumbnail, lock } = options;
  const attributes = { "data-name": name };
  const inFolder = folderAbove(name);
  const text = lastPart(name).replace(/\/$/, "");
  const shownSize = size === undefined ? "" : sizeText(size);
  const age = isTile ? "" : formatAge(modified);
  const count = entry.since === undefined ? countOf(entry) : `${entry.since} since`;
  const what = !isSearch || inFolder === "" ? count : `in ${inFolder}`;
  const state = options.isHeldBack ? "held back" : entry.isUnavailable && "missing";
  // A long line loses its end, and the folder of a result can be long.
  const lineOf = (...facts: (string | false)[]) =>
    (isSearch ? [state, access, ...facts] : [...facts, access, state]).filter(Boolean).join(" · ");
  const place = lineOf(!thumbnail && what);
  // An older version of a file opens in a new tab, not in the panel.
  const target = at === undefined || isFolder(entry)
    ? { href: fileRoute(name) }
    : { href: url, target: "_blank", rel: "noopener" };
  const meta = lineOf(what, links === "" && shownSize, links === "" && age);
  const link = element(
    "a",
    { ...target, title: text },
    isFolder(entry)
      ? icon("folder", "folder")
      : fileIcon(isPicture(entry) ? "image/" : mayBeScript(entry) ? "" : contentType),
    thumbnail,
    element("span", { class: "both" }, words(text), element("span", { class: "meta" }, meta)),
    place !== "" && element("span", { class: "path" }, place),
    links !== "" && element("span", { class: "shared" }, icon("share"), links),
    isTile && (badge !== "" || isVideo(entry)) &&
      element("span", { class: isVideo(entry) && !options.isHeldBack ? "badge film" : "badge" }, badge),
  );
  const cells = [
    element("td", { class: "pick" }, ...pick),
    element("td", { class: "name" }, heading !== "" && element("h2", {}, heading), link, lock && padlock(lock)),
  ];
  if (isTile) return element("tr", attributes, ...cells);
  const actions = at === undefined ? presentActions(entry, text, options) : pastActions(entry, text, options);
  return element(
    "tr",
    attributes,
    ...cells,
    element("td", { class: "size" }, shownSize),
    element("td", { class: "when", title: formatExactly(modified) }, age),
    element("td", { class: "do" }, element("span", {}, ...actions)),
  );
}

/** @param text its name without its folder */
function presentActions(entry: Entry, text: string, { onDelete, isHeldBack }: RowOptions): HTMLElement[] {
  const { name } = entry;
  const labelled = (title: string) => ({ "aria-label": `${title} ${text}`, title });
  const remove = button({ class: "quiet icon", ...labelled("Delete") }, () => onDelete([name]), icon("bin"));
  if (isFolder(entry) || isHeldBack) return [remove];
  const download = { ...downloadAttributes(name), class: "button quiet icon", ...labelled("Download") };
  return [element("a", download, icon("down")), remove];
}

/** @param text its name without its folder */
function pastActions({ name, stamp, since }: Entry, text: string, { onBringBack }: RowOptions): HTMLButtonElement[] {
  if (stamp === undefined || since === undefined) return [];
  const written = new Date(stampMillis(stamp)).toISOString();
  const title = `Bring ${text} back`;
  const bringBack = () => onBringBack(name, { stamp, written });
  return [button({ class: "quiet icon", "aria-label": title, title }, bringBack, icon("back"))];
}

/** A padlock for a locked file, with the owner and the end of the lock. */
function padlock({ owner, until }: Lock): HTMLSpanElement {
  const time = new Date(until).toLocaleTimeString("en", { timeStyle: "short" });
  const title = `Locked${owner === "" ? "" : ` by ${owner}`} until ${time}`;
  return element("span", { class: "lock", role: "img", "aria-label": title, title }, icon("lock"));
}

/**
 * The number of files in a folder as a text, for example `12 files`. Empty for a file, or if the files were not
 * counted.
 */
function countOf({ files, isMore }: Entry): string {
  if (files === undefined) return "";
  return isMore ? `over ${countText(files, "file")}` : countText(files, "file");
}

/** How many letters at the end of a long name are always visible. */
const endLength = 14;

/** The letters of Hebrew, Arabic and the other scripts that run from right to left. */
const rightToLeft = /[\u0590-\u08ff]/;

/**
 * A long name as two parts: the style sheet shortens only the first, so that the end stays visible. A name that runs
 * from right to left is split only before its extension, as the two parts are shown from left to right.
 */
export function words(name: string): HTMLSpanElement {
  const letters = [...name];
  const end = rightToLeft.test(name)
    ? /\.\w{1,8}$/.exec(name)?.[0] ?? ""
    : letters.length > 1.5 * endLength
    ? letters.slice(-endLength).join("")
    : "";
  const start = element("span", { dir: "auto" }, name.slice(0, name.length - end.length));
  return element("span", { class: "words" }, start, element("span", {}, end));
}

/**
 * Replaces the rows of a table. Rows that stay are never removed from the document: otherwise the browser would lose a
 * click if the row was removed while the mouse button was down.
 */
export function replaceRows(body: HTMLTableSectionElement, rows: readonly HTMLElement[]): void {
  const staying = new Set(rows);
  for (const row of [...body.rows]) {
    if (!staying.has(row)) row.remove();
  }
  for (const [index, row] of rows.entries()) {
    const there = body.rows[index] ?? null;
    if (there !== row) body.insertBefore(row, there);
  }
}
