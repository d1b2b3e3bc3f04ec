/** The versions of a file: reads, lists and restores them. */
import type { Version } from "../../protocol/http_replies.ts";
import { encodeReference } from "../../protocol/records/name.ts";
import { sizeText } from "../../runtime/counts.ts";
import { home, ringUrl } from "../addresses.ts";
import { ask } from "../controls/question.ts";
import { beginCommand, call, changeBack, type Done } from "../command.ts";
import { authorOf } from "./authors.ts";
import { button, element } from "../shared/element.ts";
import { readJson } from "../read_json.ts";
import type { Ring } from "../servers/ring.ts";
import { daysBetween, formatMoment } from "../../status/units.ts";
import { describeReaders } from "./undoing.ts";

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
    const view = button(
      { class: "quiet", "aria-label": `View the version of ${moment}` },
      () => onView(version),
      "View",
    );
    const kind = stamp === seen && index > 0 ? "seen" : index === 0 && !deleted ? "now" : "";
    const words = element("span", {}, moment, element("small", {}, details.filter(Boolean).join(", ")));
    return element("li", { class: kind }, words, !deleted && (stamp === seen ? element("small", {}, "shown") : view));
  });
  const count = versions.filter(({ deleted }) => !deleted).length;
  const title = count > 1 ? `${count} versions` : "One version";
  return element("section", { class: "versions" }, element("h3", {}, title), element("ol", {}, ...items));
}

/** Asks first if the version would get further readers, as after a move. Returns nothing if the user declines. */
export async function bringBack(
  name: string,
  version: Pick<Version, "written" | "stamp" | "name">,
): Promise<Done | undefined> {
  const query = { name, stamp: version.stamp, ...(version.name && { earlier: version.name }) };
  const plan = await changeBack("restore", { ...query, "dry-run": "" }, { what: `restore ${name}` });
  if ("error" in plan) return { text: `Not brought back: ${plan.error}` };
  if (plan.done.opened || plan.done.gains?.length) {
    const text = `${
      [...version.name ? [`Its name was ${version.name}`] : [], ...describeReaders(plan.done)].join(". ")
    }.`;
    if (await ask({ title: "Bring this version back?", text, confirm: "Bring back" }) === undefined) return undefined;
  }
  const { id, headers } = beginCommand(`restore ${name}`, { type: "restore" });
  const answer = await call("restore", query, { headers });
  if ("error" in answer) return { text: `Not brought back: ${answer.error}` };
  const passwords = answer.json.otherPasswords ? ". Its older passwords work again" : "";
  return { text: `The version of ${momentOf(version)} is back${passwords}`, command: id };
}
