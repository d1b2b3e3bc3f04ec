/** One entry of the list of files: a row of the table, or a tile. */
import { downloadAttributes } from "./addresses.js";
import { element } from "./element.js";
import { isFilm, isFolder } from "./file_kind.js";
import { fileIcon, icon } from "./icon.js";
import { lastPart, parentOf } from "./names.js";
import { fileRoute } from "./route.js";
import { formatAge, formatCount, formatExactly, formatSize, stampMillis } from "./units.js";

/** @typedef {import("./folder.js").Entry} Entry */

/**
 * The rest that a row shows, and its actions.
 *
 * @typedef {object} RowOptions
 * @property {Record<string, string | number>} attributes of the row
 * @property {number | undefined} at the past time that the list shows
 * @property {boolean} isSearch whether the list has the results of a search
 * @property {boolean} isTile whether only its name and its thumbnail are shown
 * @property {string} url of the file, or of its older version
 * @property {readonly Node[]} pick the checkbox, if it can be selected
 * @property {readonly Node[]} thumbnail
 * @property {import("./locks.js").Lock | undefined} lock
 * @property {(names: readonly string[]) => void} onDelete
 * @property {(name: string, version: { stamp: string, written: string }) => void} onBringBack
 */

/**
 * @param {Entry} entry
 * @param {RowOptions} options
 */
export function fileRow(entry, options) {
  const { name, size, modified, contentType = "" } = entry;
  const { at, isSearch, isTile, url, attributes, pick, thumbnail, lock } = options;
  const inFolder = parentOf(name);
  const text = lastPart(name).replace(/\/$/, "");
  const sizeText = size === undefined ? "" : formatSize(size);
  const age = isTile ? "" : formatAge(modified);
  const count = entry.since === undefined ? countOf(entry) : `${entry.since} since`;
  const what = !isSearch || inFolder === "" ? count : `in ${inFolder}`;
  const place = [what, entry.isPrivate && "private"].filter(Boolean).join(" · ");
  // An older version of a file opens in a new tab, not in the panel.
  const target = at === undefined || isFolder(entry)
    ? { href: fileRoute(name) }
    : { href: url, target: "_blank", rel: "noopener" };
  const link = element(
    "a",
    { ...target, title: text, class: isFilm(entry) && "film" },
    isFolder(entry) ? icon("folder", "folder") : fileIcon(contentType),
    ...thumbnail,
    element(
      "span",
      { class: "both" },
      words(text),
      element(
        "span",
        { class: "meta" },
        [count, sizeText, age, isFolder(entry) && entry.isPrivate && "private"].filter(Boolean).join(" · "),
      ),
    ),
    ...(place === "" ? [] : [element("span", { class: "path" }, place)]),
  );
  const cells = [
    element("td", { class: "pick" }, ...pick),
    element("td", { class: "name" }, link, ...(lock === undefined ? [] : [padlock(lock)])),
  ];
  if (isTile) return element("tr", attributes, ...cells);
  const actions = at === undefined ? presentActions(entry, text, options) : pastActions(entry, text, options);
  return element(
    "tr",
    attributes,
    ...cells,
    element("td", { class: "size" }, sizeText),
    element("td", { class: "when", title: formatExactly(modified) }, age),
    element("td", { class: "do" }, element("span", {}, ...actions)),
  );
}

/**
 * @param {Entry} entry
 * @param {string} text its name without its folder
 * @param {RowOptions} options
 */
function presentActions(entry, text, { onDelete }) {
  const { name } = entry;
  const remove = element("button", {
    type: "button",
    class: "quiet icon",
    "aria-label": `Delete ${text}`,
    title: "Delete",
  }, icon("bin"));
  remove.addEventListener("click", () => onDelete([name]));
  if (isFolder(entry)) return [remove];
  const attributes = { "aria-label": `Download ${text}`, title: "Download" };
  const download = element(
    "a",
    { ...downloadAttributes(name), class: "button quiet icon", ...attributes },
    icon("down"),
  );
  return [download, remove];
}

/**
 * @param {Entry} entry
 * @param {string} text its name without its folder
 * @param {RowOptions} options
 */
function pastActions({ name, stamp, since }, text, { onBringBack }) {
  if (stamp === undefined || since === undefined) return [];
  const written = new Date(stampMillis(stamp)).toISOString();
  const title = `Bring ${text} back`;
  const back = element("button", { type: "button", class: "quiet icon", "aria-label": title, title }, icon("back"));
  back.addEventListener("click", () => onBringBack(name, { stamp, written }));
  return [back];
}

/**
 * A padlock for a locked file, with the owner and the end of the lock.
 *
 * @param {import("./locks.js").Lock} lock
 */
function padlock({ owner, until }) {
  const time = new Date(until).toLocaleTimeString("en", { timeStyle: "short" });
  const title = `Locked${owner === "" ? "" : ` by ${owner}`} until ${time}`;
  return element("span", { class: "lock", role: "img", "aria-label": title, title }, icon("lock"));
}

/**
 * The number of files in a folder as a text, for example `12 files`. Empty for a file, or if the files were not
 * counted.
 *
 * @param {Entry} entry
 */
function countOf({ files, isMore }) {
  if (files === undefined) return "";
  return isMore ? `over ${formatCount(files, "file")}` : formatCount(files, "file");
}

/** How many letters at the end of a long name are always visible. */
const endLength = 14;

/**
 * A long name as two parts: the style sheet shortens only the first, so that the end stays visible.
 *
 * @param {string} name
 */
export function words(name) {
  const letters = [...name];
  const start = letters.length > 1.5 * endLength ? letters.length - endLength : letters.length;
  const parts = [letters.slice(0, start).join(""), letters.slice(start).join("")];
  return element("span", { class: "words" }, ...parts.map((part) => element("span", {}, part)));
}
