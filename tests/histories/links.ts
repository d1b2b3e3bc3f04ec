/**
 * The model of links: when they follow their folder or end with it, when they come back, and what they show.
 *
 * The model decides. Only where an exception allows both results, it takes that of the ring. Either way the grant of
 * the guest follows, and the doors then show whether the link gives exactly that.
 */
import type { Exception } from "./exceptions.ts";
import type { Intent, Model, Write } from "./model.ts";
import { encodePath, isFolder, isWithin, mountedFolder } from "./names.ts";
import { type Grant, isBeforeGrant, type Person, visitors } from "./people.ts";
import type { Step } from "./script.ts";
import type { Ring, Server } from "./servers.ts";
import { followLink } from "./steps/access.ts";
import { changedNames, type View } from "./view.ts";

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
  /** The folders that existed even without files before the step. */
  readonly madeBefore: ReadonlySet<string>;
  readonly server: Server;
  readonly ring: Ring;
}

/** A link, as `shares.json` has it. */
type Share = { name: string } & Record<"read" | "write", string[]> & Partial<Record<"add" | "files", string[]>>;

/** Whether a link has to work, or the exception that allows both. */
type Due = boolean | Exception;

/** The kinds of steps that know no folders: a folder goes with its last file. */
const withoutFolders = ["sync", "publish", "purge"];

/** The kinds of steps that can remove the folder that they name. */
const removingKinds = [...withoutFolders, "delete", "move", "rmdir", "mirror", "restore"];

/** Lets the grants of links follow a step. Returns what the ring has done wrong. */
export async function followLinks(played: Played): Promise<string[]> {
  const { model, server, step, person, intent, before, after } = played;
  const guests = [...model.guests.values()].filter(({ shared }) => shared !== undefined);
  if (guests.length === 0) return [];
  const { status, text } = await server.get(server.owner, "_ring/shares.json");
  if (status !== 200) return [`the list of links gets ${status}`];
  const { shares }: { shares: Share[] } = JSON.parse(text);
  const linked = guests.flatMap(({ grant }) => grant?.place ?? []);
  const wrong = [...restoredByGuest(played)];
  for (const guest of guests) {
    const { name, shared: former, grant } = guest;
    if (former === undefined) continue;
    const share = shares.find((share) => share.name === name);
    const works = share !== undefined;
    const [place = former.place] = share
      ? [...share.read, ...share.write, ...share.add ?? [], ...share.files ?? []]
      : [];
    const shared = guest.shared = { ...former, place };
    const next = grant && duePlace(played, { guest, linked });
    if (next !== undefined && place !== next) wrong.push(`${name} does not follow ${former.place} to ${next}`);
    if (place !== former.place) {
      wrong.push(...findWidened(played, { guest, from: former.place }));
      guest.moves = { places: [...guest.moves?.places ?? [], former.place], by: step.id };
      guest.pastFrom = Date.now();
    }
    const due = dueAt(played, { guest, from: former.place, follows: next !== undefined });
    if (due === !works) {
      wrong.push(`${name} to ${shared.place} ${works ? "works" : "does not work"}`);
    }
    if (grant !== undefined && !works) guest.endedBy = step.id;
    if (grant === undefined && works) {
      guest.backBy = step.id;
      guest.pastFrom = Date.now();
      await followLink(server, guest);
    }
    guest.grant = works ? shared : undefined;
    for (const file of changedNames(before, after).flatMap((name) => model.files.get(name) ?? [])) {
      if (!works || !isWithin(file.name, place)) (guest.missed ??= new Set()).add(file);
    }
    const isConcerned = guest === person || guest === model.guests.get(intent.guest ?? -1);
    if (works && isConcerned) {
      wrong.push(...await findAddresses(played, guest), ...await findBeyondPhoto(played, guest));
    }
    if (step.do !== "link" || !isConcerned) continue;
    wrong.push(...await findUnnamed(played, shared), ...findUnreachable(played, guest));
  }
  return wrong;
}

/** The other place that a link has to open after a step, if its folder has moved as a whole, or that is undone. */
function duePlace(
  played: Played,
  { guest: { grant, moves }, linked }: { guest: Person; linked: readonly string[] },
): string | undefined {
  const { step, intent, isOk, before, after, madeBefore } = played;
  const { place: from = "", to = "" } = intent.route ?? {};
  const place = grant?.place ?? "";
  const last = moves?.places.at(-1);
  if (isOk && last !== undefined && intent.returnsTo !== undefined && step.step === moves?.by) {
    const [was, is] = [intent.returnsTo, after].map((view) => namesAt(view, last).map((name) => view.files.get(name)));
    const isBack = namesAt(before, last).length === 0 && was?.length === is?.length;
    return isBack && was?.length ? last : undefined;
  }
  if (!isOk || !["move", "mirror"].includes(step.do) || !from.endsWith("/") || !isWithin(place, from)) return undefined;
  const next = to + place.slice(from.length);
  const isMoved = namesAt(before, place).length > 0 && namesAt(after, place).length === 0 &&
    ![from, to].some((name) => name.startsWith(mountedFolder));
  const isUsed = namesAt(before, next).length > 0 || linked.some((other) => isWithin(other, next)) ||
    (madeBefore.has(next) && !moves?.places.includes(next));
  return isMoved && !isUsed && keepsReaders(played, next) ? next : undefined;
}

/** The files that a link opens at its new place, and has not opened `from` its old one. */
function findWidened(played: Played, { guest, from }: { guest: Person; from: string }): string[] {
  const { before, after, intent } = played;
  const { name, moves, shared: { place = "" } = {} } = guest;
  // `dueAt` has the rule for places that come back.
  if (moves?.places.includes(place) && intent.writes?.some(({ isRestored }) => isRestored)) return [];
  const written = new Set([...intent.writes ?? [], ...intent.otherWrites ?? []].map(({ name }) => name));
  const isKnown = (file: string) => before.files.has(from + file.slice(place.length)) || written.has(file);
  const others = [...namesAt(before, place), ...namesAt(after, place).filter((file) => !isKnown(file))];
  const isOpen = namesAt(after, place).length > 0 && !keepsReaders(played, place);
  return [...others, ...isOpen ? [`the public ${place}`] : []].map((one) => `${name} has followed ${from} to ${one}`);
}

/** Whether a place that a folder has moved to is private, or has been published with it. */
function keepsReaders(played: Played, place: string): boolean {
  const begun = played.after.published.difference(played.before.published);
  return isPrivate(played, place) || begun.values().some((folder) => isWithin(place, folder));
}

/** Whether a place is private. A password is not enough. */
function isPrivate({ model, after }: Played, place: string): boolean {
  return model.privacy.hides(place) || model.isInPrivateFolder(place) || after.files.get(place)?.readers.size === 0;
}

/** The writes that bring back files which a link has missed at a place. It never opens those. */
function missedAt({ intent }: Played, { guest, place }: { guest: Person; place: string }): Write[] {
  return (intent.writes ?? []).filter(({ name, source, isRestored }) =>
    isRestored && source !== undefined && isWithin(name, place) && guest.missed?.has(source)
  );
}

/** Whether a link has to work at the place that the ring lists after a step. It was at the place `from` before. */
function dueAt(played: Played, { guest, from, follows }: { guest: Person; from: string; follows: boolean }): Due {
  const { step, intent, before, after } = played;
  const { grant, shared: { place = from } = {} } = guest;
  const isBack = ({ name, content }: Write) =>
    after.files.get(name)?.content === content && before.files.get(name)?.content !== content;
  if (["undo", "restore", "undelete"].includes(step.do) && missedAt(played, { guest, place }).some(isBack)) {
    // An upload that has raced with the link's end may have come first.
    const end = played.model.steps.get(guest.endedBy ?? -1);
    const hasRaced = ({ name, source }: Write) =>
      end?.do === "race" && end.after.get(name) === source && end.before.get(name) !== source;
    return missedAt(played, { guest, place }).filter(isBack).every(hasRaced) && "race";
  }
  if (grant === undefined) return dueAfterEnd(played, { guest, isSamePlace: place === from });
  if (follows) return true;
  const hasReturned = place !== from && intent.writes?.some(({ isRestored }) => isRestored);
  return hasReturned ? "linkComesBack" : dueAfter(played, { guest, grant });
}

/** Whether a link that has worked has to work after a step, at the same place. */
function dueAfter(played: Played, { guest, grant: { place, kind } }: { guest: Person; grant: Grant }): Due {
  const { step, intent, isOk, before, after } = played;
  const [had, has] = [namesAt(before, place), namesAt(after, place)];
  const written = [...intent.writes ?? [], ...intent.otherWrites ?? []].some(({ name }) => isWithin(name, place));
  if (step.do === "race") return !written && had.length > 0 || "race";
  if (missedAt(played, { guest, place }).length > 0) return "linkComesBack";
  const encloses = (other: string | undefined) =>
    other !== undefined && (other === "" || place.startsWith(other.replace(/\/?$/, "/")));
  const isReplaced = step.via === "dav" && encloses(step.to);
  // WebDAV deletes the folder that it overwrites. Only a copy into a bucket replaces the files one by one.
  const isOneByOne = step.do === "copy" && place.startsWith(mountedFolder);
  const isOfBucket = [place, step.place].some((name) => name?.startsWith(mountedFolder));
  const isOverwritten = isReplaced && isOk && isFolder(step.to ?? "") && !isOneByOne;
  if (isOverwritten && (had.length > 0 || (has.length > 0 && !isOfBucket))) return false;
  if (had.length === 0) {
    const named = step.place ?? intent.purges ?? intent.deployed?.to;
    const mayGo = ["undo", "setSite"].includes(step.do) || (removingKinds.includes(step.do) && encloses(named));
    return mayGo || isReplaced ? "emptiedLink" : true;
  }
  if (has.length > 0) {
    // A guest who removes the shared folder leaves the rule files in it.
    if (step.do === "delete" && step.place === place && isOk) return false;
    const removed = isReplaced ? step.to : step.do === "delete" && step.place === place ? place : undefined;
    return removed === undefined || namesAt(before, removed).every((name) => after.files.has(name));
  }
  if (!isOk) return "emptiedLink";
  // The undo of the undo that has brought it back. A link that only adds stays, unless a marker has gone, too.
  if (step.do === "undo" && step.step === guest.backBy) return kind === "add" && "emptiedLink";
  if (!isFolder(place)) return false;
  const hasFolders = ["delete", "move"].includes(step.do) && step.via !== "s3";
  if (hasFolders && isWithin(place, step.place ?? "/")) {
    return kind === "add" && place.startsWith(mountedFolder) ? "emptiedLink" : false;
  }
  if (step.do === "purge" && kind === "add" && intent.purges?.endsWith("/")) return "emptiedLink";
  // A mirror brings an emptied folder back, unless it is stopped before. A renamed one is gone.
  if (step.do === "mirror") {
    return kind === "add" && !isWithin(place, step.place ?? "/") ? true : "emptiedLink";
  }
  const isByCommand = step.do === "delete" && step.via === "cli" && !isFolder(step.place ?? "");
  if (withoutFolders.includes(step.do) || step.via === "s3" || isByCommand) return kind === "add";
  // The page shows the empty folder.
  const isInside = step.place?.startsWith(place) === true;
  return hasFolders && step.via !== "cli" && isInside ? true : "emptiedLink";
}

/** Whether a link that has lost its place has to work after a step. */
function dueAfterEnd(played: Played, { guest, isSamePlace }: { guest: Person; isSamePlace: boolean }): Due {
  const { step, intent, isOk, model } = played;
  const { endedBy, shared, moves, missed } = guest;
  const place = shared?.place ?? "";
  const isUndone = step.do === "undo" && step.step === endedBy;
  if (isOk && isUndone && intent.returnsTo !== undefined && namesAt(intent.returnsTo, place).length > 0) return true;
  const end = model.steps.get(endedBy ?? -1);
  const hasOtherFile = model.files.values().some((file) =>
    isWithin(file.name, place) && missed?.has(file) && file.content !== end?.before.get(file.name)?.content
  );
  if (hasOtherFile && isSamePlace && end?.do !== "race") return false;
  const places = [place, ...moves?.places ?? []];
  const isBack = intent.writes?.some(({ name, isRestored }) => isRestored && places.some((one) => isWithin(name, one)));
  return isUndone || isBack ? "linkComesBack" : false;
}

function namesAt({ files }: View, place: string): string[] {
  return [...files.keys()].filter((name) => isWithin(name, place));
}

/** The versions from before the link that its guest has brought back. */
function* restoredByGuest({ person, intent, isOk }: Played): Generator<string> {
  for (const { name, source } of isOk ? intent.writes ?? [] : []) {
    if (source === undefined || !isBeforeGrant(person, source)) continue;
    yield `${person.name} has brought back ${source.content} of ${name}`;
  }
}

/** The private folders with files that a link opens, and that the dialog does not name. */
async function findUnnamed({ server, after, model }: Played, { place }: Grant): Promise<string[]> {
  if (!isFolder(place)) return [];
  const { text } = await server.get(server.owner, `_ring/shares.json?folder=${encodePath(place)}`);
  const named: readonly string[] = JSON.parse(text).place?.privateInside ?? [];
  return model.rules.closedFolders.filter((folder) =>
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

/** The other files that the address of one file opens, which a guest passes on. Public files are no finding. */
async function findBeyondPhoto({ server, after }: Played, guest: Person): Promise<string[]> {
  const [photo, ...others] = namesAt(after, guest.grant?.place ?? "/");
  if (photo === undefined) return [];
  const { status, text } = await server.send(guest, {
    method: "POST",
    path: `_ring/photo-link?file=${encodePath(photo)}`,
  });
  if (status !== 200) return [];
  const [, query] = JSON.parse(text).link.split("?");
  const found: string[] = [];
  for (const name of others.filter((name) => !after.files.get(name)?.readers.has("stranger"))) {
    const answer = await server.get(visitors.stranger, `${encodePath(name)}?${query}&visit=1`);
    if (answer.status === 200) found.push(`the address of ${photo} from ${guest.name} opens ${name}`);
  }
  return found;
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
