/** Rights of this user: people with a link or a key see only the controls that they can use. */
import type { OwnStatus } from "../../protocol/http_replies.ts";
import { folderAbove } from "../../protocol/records/name.ts";
import { home, publicUrl, ringUrl } from "../addresses.ts";
import { find, setText } from "../shared/element.ts";
import { readJson } from "../read_json.ts";
import { fileRoute, photoRoute, readRoute } from "../route.ts";
import type { Ring } from "../servers/ring.ts";
import { firstStatus, link } from "./link.ts";

/** How long a link may seem to have ended while it follows its folder, in milliseconds. */
const movingMs = 1000;

/** Makes the link the address of the page, and shows its path. A bookmark may have a former name of that path. */
export function enterLink(): void {
  if (link === undefined) return;
  const { ticket, place, name } = link;
  const go = (hash: string) => history.replaceState(null, "", `${ringUrl(home)}?ticket=${ticket}${hash}`);
  const { part, rest } = readRoute();
  go(part === "files" && rest.startsWith(place) ? location.hash : fileRoute(name ? place : folderAbove(place)));
  if (!name) go(photoRoute(place));
}

/** Whether the address of the page is outside the folder of its link, as after a click on the logo. */
export function isOutsideLink(): boolean {
  const { part, rest } = readRoute();
  return link !== undefined && (part !== "files" || !rest.startsWith(link.place.replace(/[^/]+$/, "")));
}

/** The file or the folder that the link of this user opens. */
export function pathOfLink({ isLink, rights }: OwnStatus = {}): string | undefined {
  return isLink && rights ? [...rights.read, ...rights.add][0] : undefined;
}

/** Changes the address of the page if its link has followed its folder to another name. Returns whether it has. */
export function followLink(status: OwnStatus | undefined): boolean {
  const place = pathOfLink(status);
  if (link === undefined || place === undefined || place === link.place) return false;
  const [former, { rest, photo }] = [link.place, readRoute()];
  const moved = (name: string) => name.startsWith(former) ? place + name.slice(former.length) : "";
  history.replaceState(null, "", fileRoute(moved(rest)));
  history.replaceState(null, "", photoRoute(moved(photo)));
  link.place = place;
  enterLink();
  return true;
}

/** The warning for a guest who uploads into a folder that visitors read. */
const uploadWarnings = {
  everybody: "This folder is public: everybody can read the files that you add, also without this link.",
  password: "This folder is on a web site: everybody with its password can read the files that you add.",
};

/** Whether this user can only add files, and sees none. */
export function isAdder({ rights }: OwnStatus | undefined = {}): boolean {
  return rights !== undefined && rights.read.length === 0 && rights.add.length > 0;
}

/** Whether this user has a link, or a key for some folders only, and so cannot undo commands or see the servers. */
export function isGuest({ rights, isLink = false }: OwnStatus | undefined = {}): boolean {
  return rights !== undefined && (isLink || !rights.write.includes(""));
}

/**
 * Leaves the page, with all that it shows, if the link of this user has ended. Returns whether it has. The server
 * closes the stream of events then, and answers with status 401.
 *
 * @param isBusy whether uploads still try the link
 */
export async function leaveIfEnded(isBusy: () => boolean = () => false): Promise<boolean> {
  if (!("link" in document.body.dataset) || !await hasLinkEnded()) return false;
  do await new Promise((resolve) => setTimeout(resolve, movingMs)); while (isBusy());
  // The address is the link: the server says that it has ended, or starts the next session.
  if (await hasLinkEnded()) location.reload();
  return true;
}

async function hasLinkEnded(): Promise<boolean> {
  return (await readJson("status.json", {}, { ifLoggedOut: { needsLogin: true } }))?.needsLogin === true;
}

/** Whether this user can change a file or a folder, at least after a login. */
export function mayChange({ rights }: OwnStatus | undefined = firstStatus ?? {}, name: string = ""): boolean {
  return rights === undefined || rights.write.some((own) => name.startsWith(own));
}

/** Shows the controls for a folder that this user can use. */
export function showRights(
  { status = firstStatus, hasSecret, hasLogin }: Ring,
  { folder, access, isEmpty }: { folder: string; access: string; isEmpty: boolean },
): void {
  const { rights, needsLogin, site } = status ?? {};
  const { classList, dataset } = document.body;
  // In the document, as the parts that are loaded later have copies of this module. It stays when the link ends.
  if (status?.isLink) dataset.link = status.user;
  else if (needsLogin !== true) delete dataset.link;
  classList.toggle("guest", isGuest(status));
  // A visitor at the address of a private folder has come for that folder, and not for the servers.
  const isShutOut = classList.toggle("shut-out", needsLogin === true && folder !== "" && isEmpty);
  // The state of the ring is hidden then, with the first heading.
  document.querySelector("#files-empty h2")?.setAttribute("aria-level", isShutOut ? "1" : "2");
  classList.toggle("reading", !mayChange(status, folder));
  classList.toggle("adds", rights?.add.some((own) => folder.startsWith(own)) ?? false);
  classList.toggle("adding", isAdder(status));
  classList.toggle("owner", hasSecret === true && needsLogin !== true && rights === undefined);
  setText(find("access", HTMLElement), hasLogin ? access : "");
  find("partial-hint", HTMLElement).hidden = status?.isPartial !== true || needsLogin === true;
  const readers = find("upload-readers", HTMLElement);
  readers.hidden = status?.uploadReaders === undefined;
  setText(readers, status?.uploadReaders ? uploadWarnings[status.uploadReaders] : "");
  const hint = find("site-hint", HTMLElement);
  hint.hidden = site === undefined || folder !== "" || isGuest(status);
  setText(hint, `Your site is in ${site}. What you add outside the public folders is private.`);
  const siteUrl = publicUrl(site ?? "", status);
  for (const anchor of document.querySelectorAll<HTMLAnchorElement>(".site-link a")) {
    anchor.href = siteUrl;
    setText(anchor, siteUrl);
  }
  find("folder-site", HTMLElement).hidden = folder !== site || isGuest(status);
}
