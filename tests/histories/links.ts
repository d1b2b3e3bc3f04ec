/**
 * The model of links: when they end with their file or folder, when they come back, and what they show.
 *
 * The manual fixes most cases. Where it allows both results, the model takes that of the ring. Either way the grant of the
 * guest follows, and the doors then show whether the link gives exactly that.
 */
import type { Intent, Model } from "./model.ts";
import { encodePath, isFolder, isWithin, mountedFolder } from "./names.ts";
import { type Grant, isBeforeLink, type Person } from "./people.ts";
import type { Step } from "./script.ts";
import type { Ring, Server } from "./servers.ts";
import { followLink } from "./steps/access.ts";
import type { View } from "./view.ts";

/** A step that was played. */
interface Played {
  readonly step: Step & {
    readonly place?: string;
    readonly to?: string;
    readonly via?: string;
    readonly step?: number;
  };
  readonly person: Person;
  readonly intent: Intent & { readonly guest?: number };
  readonly isOk: boolean;
  readonly before: View;
  readonly after: View;
  readonly model: Model;
  readonly server: Server;
  readonly ring: Ring;
}

/** The kinds of steps that know no folders: a folder goes with its last file. */
const withoutFolders = ["sync", "publish", "purge"];

/** Lets the grants of links follow a step. Returns what the ring has done wrong. */
export async function followLinks(played: Played): Promise<string[]> {
  const { model, server, step, person, intent } = played;
  const guests = [...model.guests.values()].filter(({ shared }) => shared !== undefined);
  if (guests.length === 0) return [];
  const { status, text } = await server.get(server.owner, "_ring/shares.json");
  if (status !== 200) return [];
  const { shares }: { shares: { name: string }[] } = JSON.parse(text);
  const wrong = [...restoredByGuest(played)];
  for (const guest of guests) {
    const { name, shared, grant } = guest;
    const works = shares.some((share) => share.name === name);
    if (shared === undefined) continue;
    // A restore may bring back files from the time in which the link had ended.
    const isEndedAgain = guest.endedBy !== undefined && intent.writes?.some(({ isRestored }) => isRestored);
    const due = grant === undefined ? dueAfterEnd(played, guest) : isEndedAgain ? undefined : dueAfter(played, shared);
    if (due !== undefined && due !== works) {
      wrong.push(`${name} to ${shared.place} ${works ? "works" : "does not work"}`);
    }
    if (grant !== undefined && !works) guest.endedBy = step.id;
    if (grant === undefined && works) {
      guest.pastFrom = Date.now();
      await followLink(server, guest);
    }
    guest.grant = works ? shared : undefined;
    const isConcerned = guest === person || guest === model.guests.get(intent.guest ?? -1);
    if (works && isConcerned) wrong.push(...await findAddresses(played, guest));
    if (step.do !== "link" || !isConcerned) continue;
    wrong.push(...await findUnnamed(played, shared), ...findUnreachable(played, guest));
  }
  return wrong;
}

/** Whether a link that has worked has to work after a step; `undefined` if both are right. */
function dueAfter({ step, intent, isOk, before, after }: Played, { place, kind }: Grant) {
  const [had, has] = [namesAt(before, place), namesAt(after, place)];
  if (step.do === "race") return undefined;
  if (has.length > 0) {
    // WebDAV removes the destination first.
    const isReplaced = step.via === "dav" && step.to !== undefined && place.startsWith(step.to.replace(/\/?$/, "/"));
    // A guest who removes the shared folder cannot delete the rule files in it.
    const isRemoved = step.do === "delete" && isFolder(place) && step.place === place;
    return isReplaced || isRemoved ? undefined : true;
  }
  if (had.length === 0 || !isOk) return undefined;
  if (!isFolder(place)) return false;
  const hasFolders = ["delete", "move"].includes(step.do) && step.via !== "s3";
  if (hasFolders && isWithin(place, step.place ?? "/")) {
    return kind === "add" && place.startsWith(mountedFolder) ? undefined : false;
  }
  if (step.do === "purge" && kind === "add" && intent.purges?.endsWith("/")) return undefined;
  // A mirror brings an emptied folder back, unless it is stopped before. A renamed one is gone.
  if (step.do === "mirror") {
    return kind === "add" && !isWithin(place, step.place ?? "/") ? true : undefined;
  }
  if (withoutFolders.includes(step.do) || step.via === "s3") return kind === "add";
  // The page shows the empty folder.
  const isInside = step.place?.startsWith(place) === true;
  return hasFolders && step.via !== "cli" && isInside ? true : undefined;
}

/** Whether a link that has lost its place has to work after a step; `undefined` if both are right. */
function dueAfterEnd({ step, intent, isOk }: Played, { endedBy, shared }: Person) {
  if (!intent.writes?.some(({ isRestored }) => isRestored)) return false;
  const isUndone = isOk && intent.returnsTo !== undefined && step.step === endedBy;
  const place = shared?.place ?? "";
  return isUndone && namesAt(intent.returnsTo, place).length > 0 ? true : undefined;
}

function namesAt({ files }: View, place: string): string[] {
  return [...files.keys()].filter((name) => isWithin(name, place));
}

/** The versions from before the link that its guest has brought back. */
function* restoredByGuest({ person, intent, isOk }: Played): Generator<string> {
  for (const { name, source } of isOk ? intent.writes ?? [] : []) {
    if (source === undefined || !isBeforeLink(person, source)) continue;
    yield `${person.name} has brought back ${source.content} of ${name}`;
  }
}

/** The private folders with files that a link opens, and that the dialog does not name. */
async function findUnnamed({ server, after }: Played, { place }: Grant): Promise<string[]> {
  if (!isFolder(place)) return [];
  const { text } = await server.get(server.owner, `_ring/shares.json?folder=${encodePath(place)}`);
  const named: readonly string[] = JSON.parse(text).place?.privateInside ?? [];
  return [...after.privateFolders].filter((folder) =>
    folder !== place && isWithin(folder, place) && !named.includes(folder)
  ).filter((folder) => namesAt(after, folder).length > 0).map((folder) =>
    `the dialog for ${place} does not name ${folder}`
  );
}

/** A new link that leads to a hidden server, although another one runs. Guests in other networks could not open it. */
function* findUnreachable({ step, ring }: Played, { name, link = "" }: Person): Generator<string> {
  const reachable = ring.live.filter(({ isHidden }) => !isHidden);
  if (reachable.length === 0 || !ring.at(step.at ?? 0).isHidden) return;
  // A new server may have had no page of its own when the hidden one asked. Its site redirects browsers to the page.
  if (!reachable.flatMap(({ pageUrl, url }) => [pageUrl.port, url.port]).includes(URL.parse(link)?.port ?? "")) {
    yield `${name} does not lead to a server that guests can reach`;
  }
}

/** The answers in which a guest sees the address of a server or of the owner. */
async function findAddresses({ server, model }: Played, guest: Person): Promise<string[]> {
  const [host = ""] = server.address.split(":");
  const name = model.files.keys().find((name) => isWithin(name, guest.grant?.place ?? "/")) ?? "";
  const found: string[] = [];
  for (const path of ["status.json", "locks.json", `versions.json?name=${encodePath(name)}`]) {
    const { text } = await server.get(guest, `_ring/${path}`);
    if (text.includes(host)) found.push(`${guest.name} sees an address in ${path}`);
  }
  return found;
}
