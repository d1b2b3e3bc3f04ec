/** Settings that the browser keeps for the next visit, if it allows this. */
import { ignoring } from "../../runtime/errors.ts";

export function readStored(key: string): string | undefined {
  // The browser may deny access.
  return ignoring([DOMException], () => localStorage.getItem(key)) ?? undefined;
}

/** @param value `undefined` removes the choice */
export function store(key: string, value: string | undefined): void {
  // The browser may deny access or have no room. The setting then applies until the page is closed.
  ignoring([DOMException], () => value === undefined ? localStorage.removeItem(key) : localStorage.setItem(key, value));
}
