/** Settings that the browser keeps for the next visit, if it allows this. */

export function readStored(key: string): string | undefined {
  try {
    return localStorage.getItem(key) ?? undefined;
  } catch (error) {
    // The browser denies access.
    if (error instanceof DOMException) return undefined;
    throw error;
  }
}

/** @param value `undefined` removes the choice */
export function store(key: string, value: string | undefined): void {
  try {
    if (value === undefined) localStorage.removeItem(key);
    else localStorage.setItem(key, value);
  } catch (error) {
    // The browser denies access or has no room. The setting then applies until the page is closed.
    if (!(error instanceof DOMException)) throw error;
  }
}
