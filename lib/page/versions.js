/** The versions of a file: lists and restores them. */
import { home, ringUrl } from "./addresses.js";
import { authorOf } from "./authors.js";
import { beginCommand, send } from "./command.js";
import { element } from "./element.js";
import { encodeName } from "./names.js";
import { readJson } from "./read_json.js";
import { daysBetween, formatMoment, formatSize } from "./units.js";

/**
 * A version, as `versions.json` has it.
 *
 * @typedef {object} Version
 * @property {string} written when the version was written
 * @property {string} stamp
 * @property {boolean} [deleted] whether this version is a deletion
 * @property {number} [size]
 * @property {string} [sha256]
 * @property {string} [contentType]
 * @property {string} [by] the IP address of the client
 */

/** How many versions are shown. */
const shownMax = 20;

/**
 * Requests the versions of a file, the newest first. The list is empty if this user may not see them.
 *
 * @param {string} name
 * @returns {Promise<Version[]>}
 */
export async function readVersions(name) {
  return (await readJson(`versions.json?${new URLSearchParams({ name })}`))?.versions ?? [];
}

/**
 * The URL of an older version of a file.
 *
 * @param {string} name
 * @param {Pick<Version, "written">} version
 */
export function versionUrl(name, { written }) {
  return ringUrl(home, `at/${written}/${encodeName(name)}`);
}

/**
 * Restores a version.
 *
 * @param {string} name
 * @param {Pick<Version, "written" | "stamp">} version
 * @returns {Promise<{ text: string, command?: string }>} what was done, and the ID of the command
 */
export async function bringBack(name, version) {
  const { id, headers } = beginCommand(`restore ${name}`);
  const query = new URLSearchParams({ name, stamp: version.stamp });
  const answer = await send(ringUrl(home, `restore?${query}`), { method: "POST", headers });
  if ("error" in answer) return { text: `Not brought back: ${answer.error}` };
  return { text: `The version of ${momentOf(version)} is on all servers again`, command: id };
}

/**
 * Formats the time of a version. Versions of today include the seconds, as several may be from the same minute.
 *
 * @param {Pick<Version, "written">} version
 */
function momentOf({ written }) {
  const date = new Date(written);
  return daysBetween(date, new Date()) === 0 ? date.toTimeString().slice(0, 8) : formatMoment(date.getTime());
}

/**
 * The list of versions.
 *
 * @param {readonly Version[]} versions the newest first
 * @param {{ seen: string, ring: import("./ring.js").Ring, onView: (version: Version) => void }} options `seen` is the
 *   stamp of the version that is shown
 */
export function versionList(versions, { seen, ring, onView }) {
  const items = versions.slice(0, shownMax).map((version, index) => {
    const { stamp, deleted, size = 0, by } = version;
    const moment = momentOf(version);
    const details = [...(by === undefined ? [] : [authorOf(by, ring)]), deleted ? "deleted" : formatSize(size)];
    const view = element(
      "button",
      { type: "button", class: "quiet", "aria-label": `View the version of ${moment}` },
      "View",
    );
    view.addEventListener("click", () => onView(version));
    const end = deleted ? [] : stamp === seen ? [element("small", {}, "shown")] : [view];
    const kind = stamp === seen && index > 0 ? "seen" : index === 0 && !deleted ? "now" : "";
    const words = element("span", {}, moment, element("small", {}, details.join(", ")));
    return element("li", { class: kind }, words, ...end);
  });
  const count = versions.filter(({ deleted }) => !deleted).length;
  const title = count > 1 ? `${count} versions` : "One version";
  return element("section", { class: "versions" }, element("h3", {}, title), element("ol", {}, ...items));
}
