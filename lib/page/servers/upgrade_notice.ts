/** Offers a reload after an upgrade of the server: the scripts of an open tab belong to the release before. */
import { find } from "../shared/element.ts";

/** The release of the server when the page was opened. */
let first: string | undefined;

/** @param version the release in the last status of the server that the page came from */
export function showUpgrade(version: string | undefined): void {
  first ??= version;
  find("upgraded", HTMLElement).hidden = version === undefined || version === first;
  find("upgraded-reload", HTMLButtonElement).onclick = () => location.reload();
}
