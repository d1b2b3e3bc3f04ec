/** Settings that the browser keeps for the next visit, if it allows this. */

/** The stored choice to get notifications. */
export const notificationsKey = "ring-notifications";

/**
 * @param {string} key
 * @returns {string | undefined}
 */
export function readStored(key) {
  try {
    return localStorage.getItem(key) ?? undefined;
  } catch (error) {
    // The browser denies access.
    if (error instanceof DOMException) return undefined;
    throw error;
  }
}

/**
 * @param {string} key
 * @param {string | undefined} value `undefined` removes the choice
 */
export function store(key, value) {
  try {
    if (value === undefined) localStorage.removeItem(key);
    else localStorage.setItem(key, value);
  } catch (error) {
    // The browser denies access or has no room. The setting then applies until the page is closed.
    if (!(error instanceof DOMException)) throw error;
  }
}
