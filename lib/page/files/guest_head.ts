/**
 * The head of the page for a guest with a link: the name of the folder, who has shared it, and what it has. The server
 * fills it for the first paint, and adds empty tiles: the opening (`lib/web/auth/link_page.ts`).
 */
import { find, setText } from "../shared/element.ts";
import { lastPart } from "./names.ts";

/** The link of a guest. */
export interface Shared {
  /** The folder or file that it shows; absent if it only adds files. */
  readonly root: string | undefined;
  /** The name of the person who has shared it; empty if unknown. */
  readonly owner: string;
}

/** Whether the page still has the empty tiles of its first paint. */
export function hasOpeningTiles(): boolean {
  return document.querySelector("#opening i") !== null;
}

/** Shows the head of a folder, and ends the opening. */
export function showGuestHead(
  { root = "", owner }: Shared,
  { folder, summary }: { folder: string; summary: string },
): void {
  const title = lastPart(/[^/]$/.test(root) ? root : folder).replace(/\/$/, "") || "Shared files";
  setText(find("album-title", HTMLElement), document.body.dataset.title = title);
  setText(find("album-facts", HTMLElement), [owner && `From ${owner}`, summary].filter(Boolean).join(" · "));
  find("album", HTMLElement).hidden = find("bar", HTMLElement).inert = false;
  document.getElementById("opening")?.remove();
}
