/** Lets screen readers read important sentences, one at a time. */
import { find } from "./element.js";

/** The shortest time between two sentences, in milliseconds. */
const pauseMs = 2000;

let announcedAt = 0;
/** @type {ReturnType<typeof setTimeout> | undefined} */
let announcing;

/** @param {string} text */
export function announce(text) {
  clearTimeout(announcing);
  const wait = Math.max(0, announcedAt + pauseMs - Date.now());
  announcing = setTimeout(() => {
    announcedAt = Date.now();
    find("announcer", HTMLElement).textContent = text;
  }, wait);
}
