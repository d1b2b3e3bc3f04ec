/** Sittings: the changes of files that one person has made without a long pause. The history has one row for each. */
import { commonFolder } from "../files/names.ts";
import { type Deed, describeTally, namedMax, type Tally } from "./history.ts";

/** The longest pause within a sitting, in milliseconds. */
const pauseMsMax = 30 * 60_000;

/** The newest first. A deploy, and an event of servers or links, stands alone. */
export type Sitting = [Deed, ...Deed[]];

/** @param deeds the newest first */
export function sittingsOf(deeds: readonly Deed[]): Sitting[] {
  const sittings: Sitting[] = [];
  const open = new Map<string | undefined, Sitting>();
  for (const deed of deeds) {
    if (deed.isDeploy) open.delete(deed.by);
    const sitting = deed.kind === "files" ? open.get(deed.by) : undefined;
    if (sitting !== undefined && (sitting.at(-1)?.at ?? 0) - deed.at <= pauseMsMax) sitting.push(deed);
    else {
      const begun: Sitting = [deed];
      sittings.push(begun);
      if (deed.kind === "files" && !deed.isDeploy && deed.by !== undefined) open.set(deed.by, begun);
    }
  }
  return sittings;
}

/** The changes of a sitting that are in effect: neither undone, nor an undo. Repeated saves of a file count once. */
export function lastingIn(sitting: Sitting): Deed[] {
  const lasting = sitting.filter(({ tally, isUndone }) => tally !== undefined && !isUndone);
  const savedName = ({ names = [], tally }: Deed) =>
    tally && tally.added + tally.changed === 1 && names.length === 1 && names[0];
  // The first save tells whether the file is new.
  return lasting.filter((deed) =>
    !savedName(deed) || deed === lasting.findLast((other) => savedName(other) === savedName(deed))
  );
}

/** A sitting as one entry, which cannot be undone as a whole. */
export function sumUp(sitting: Sitting): Deed {
  const [{ at, by }] = sitting;
  const lasting = lastingIn(sitting);
  const [first = sitting[0]] = lasting;
  // A change of empty folders has no files to count.
  const counted = lasting.filter(({ tally }) => tally !== undefined && describeTally({ ...tally, folder: "" }) !== "");
  const tallies = counted.flatMap(({ tally }) => tally ?? []);
  const sum = (field: Exclude<keyof Tally, "folder">) => tallies.reduce((sum, tally) => sum + tally[field], 0);
  const folder = commonFolder(tallies.map(({ folder }) => folder));
  const total = {
    added: sum("added"),
    pictures: sum("pictures"),
    changed: sum("changed"),
    restored: sum("restored"),
    deleted: sum("deleted"),
    moved: sum("moved"),
    folder,
  };
  const names = [...new Set(lasting.flatMap(({ names = [] }) => names))];
  return {
    at,
    ...(by !== undefined && { by }),
    kind: "files",
    text: counted.length > 1 ? describeTally(total) : (counted[0] ?? first).text,
    names: names.slice(0, namedMax),
    more: names.length > namedMax || lasting.some(({ more }) => more !== "") ? " …" : "",
    tone: "plain",
    icon: lasting.every(({ icon }) => icon === first.icon) ? first.icon : "pen",
  };
}
