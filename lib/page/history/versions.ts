/** The versions of a file: reads and lists them. */
import type { Version } from "../../protocol/http_replies.ts";
import { encodeReference } from "../../protocol/records/name.ts";
import { sizeText } from "../../runtime/counts.ts";
import { home, ringUrl } from "../addresses.ts";
import { authorOf } from "./authors.ts";
import { element } from "../shared/element.ts";
import { readJson } from "../read_json.ts";
import type { Ring } from "../servers/ring.ts";
import { daysBetween, formatMoment } from "../../status/units.ts";

/** Requests the versions of a file, the newest first. The list is empty if this user may not see them. */
export async function readVersions(name: string): Promise<readonly Version[]> {
  return (await readJson("versions.json", { name, earlier: "" }))?.versions ?? [];
}

/** The URL of an older version of a file. */
export function versionUrl(current: string, { written, name = current }: Pick<Version, "written" | "name">): string {
  return ringUrl(home, `at/${written}/${encodeReference(name)}`);
}

/** Formats the time of a version. Versions of today include the seconds, as several may be from the same minute. */
export function momentOf({ written }: Pick<Version, "written">): string {
  const date = new Date(written);
  return daysBetween(date, new Date()) === 0 ? date.toTimeString().slice(0, 8) : formatMoment(date.getTime());
}

/**
 * The list of versions.
 *
 * @param versions the newest first
 * @param options `seen` is the stamp of the version that is shown
 */
export function versionList(
  versions: readonly Version[],
  { seen, ring, onView }: { seen: string; ring: Ring; onView: (version: Version) => void },
): HTMLElement {
  const items = versions.map((version, index) => {
    const { name, movedFrom, movedTo, stamp, deleted, size = 0 } = version;
    const moment = momentOf(version);
    const details = [
      authorOf(version, ring),
      movedTo ? `moved to ${movedTo}` : deleted ? "deleted" : sizeText(size),
      name && `as ${name}`,
      movedFrom && `moved from ${movedFrom}`,
    ];
    const view = element(
      "button",
      { type: "button", class: "quiet", "aria-label": `View the version of ${moment}` },
      "View",
    );
    view.addEventListener("click", () => onView(version));
    const end = deleted ? [] : stamp === seen ? [element("small", {}, "shown")] : [view];
    const kind = stamp === seen && index > 0 ? "seen" : index === 0 && !deleted ? "now" : "";
    const words = element("span", {}, moment, element("small", {}, details.filter(Boolean).join(", ")));
    return element("li", { class: kind }, words, ...end);
  });
  const count = versions.filter(({ deleted }) => !deleted).length;
  const title = count > 1 ? `${count} versions` : "One version";
  return element("section", { class: "versions" }, element("h3", {}, title), element("ol", {}, ...items));
}
