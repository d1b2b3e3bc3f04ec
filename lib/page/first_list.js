/**
 * Requests the first entries of the folder in the address of the page. `page.js` imports this module first, so that the
 * server answers while the rest of the page starts.
 */
import { fetchFirstEntries } from "./folder.js";
import { parentOf } from "./names.js";
import { readRoute } from "./route.js";

/**
 * The first entries of a folder, which have already been requested.
 *
 * @typedef {object} FirstList
 * @property {string} name of the folder
 * @property {Promise<Response>} answer
 */

/** @type {FirstList | undefined} */
export const firstList = requestFirstList();

function requestFirstList() {
  const { part, rest } = readRoute();
  if (part !== "files") return undefined;
  const name = rest.endsWith("/") ? rest : parentOf(rest);
  const answer = fetchFirstEntries(name);
  // Avoids an unhandled rejection if the page shows another folder.
  answer.catch(() => {});
  return { name, answer };
}
