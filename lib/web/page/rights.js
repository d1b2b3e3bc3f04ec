/** Rights of this user: people with a link or a key see only the controls that they can use. */
import { find, setText } from "./element.js";

/** @typedef {import("./ring.js").OwnStatus} OwnStatus */

/**
 * Whether this user can only add files, and sees none.
 *
 * @param {OwnStatus | undefined} status
 */
export function isAdder({ rights } = {}) {
  return rights !== undefined && rights.read.length === 0 && rights.add.length > 0;
}

/**
 * Whether this user has a key for some folders only, and so cannot undo commands or see the servers.
 *
 * @param {OwnStatus | undefined} status
 */
export function isGuest({ rights } = {}) {
  return rights !== undefined && !rights.write.includes("");
}

/**
 * Whether this user can change a file or a folder, at least after a login.
 *
 * @param {OwnStatus | undefined} status
 * @param {string} name
 */
export function mayChange({ rights } = {}, name = "") {
  return rights === undefined || rights.write.some((own) => name.startsWith(own));
}

/**
 * Shows the controls for a folder that this user can use.
 *
 * @param {import("./ring.js").Ring} ring
 * @param {{ folder: string, isPrivate: boolean }} shown
 */
export function showRights({ status, hasSecret }, { folder, isPrivate }) {
  const { rights, needsLogin } = status ?? {};
  const { classList } = document.body;
  classList.toggle("guest", isGuest(status));
  classList.toggle("reading", !mayChange(status, folder));
  classList.toggle("adding", isAdder(status));
  classList.toggle("owner", hasSecret === true && needsLogin !== true && rights === undefined);
  setText(find("access", HTMLElement), isPrivate || status?.isPrivate ? "private" : "public");
}
