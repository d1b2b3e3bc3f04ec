/**
 * The refusals of the server, in words for the web UI. The server has one text for all clients: a reason, and then
 * advice, often with a command. The web UI keeps the reason, and names its own buttons instead.
 */
import { sizeText } from "../runtime/counts.ts";

/** The first clause that names a command, and everything after it. */
const commandAdvice = /(?:^|[.;:] )(?:(?![.;:] ).)*?(?:`ring |(?:run|See) ring [a-z]| with --ip\b).*/s;

/** The advice for a user of the web UI, by a part of the advice for the terminal. The first match counts. */
const buttonAdvice = [
  ["ring publish ID", "First undo that in History, or press Make live in Deploys"],
  ["older build", "Deploy the older build again"],
  ["`ring restore`", "Press Look back to bring back the files of an earlier time"],
  ["ring private", "To make the folder private, open it and press Share"],
  ["ring public", "To make the folder public, open it and press Share"],
  ["ring delete", "It has no files: delete it first"],
  ["ring log", "See History"],
  ["ring status", "Try again, or see Servers"],
] as const;

/** @param isGuest whether the user lacks the tabs and buttons of the owner */
export function inPageWords(
  text: string,
  isGuest: boolean = globalThis.document?.body.classList.contains("guest"),
): string {
  return text.replace(commandAdvice, (advice, start) => {
    const [, button] = buttonAdvice.find(([part]) => advice.includes(part)) ?? [];
    return start === 0 ? advice : button === undefined || isGuest ? "" : `. ${button}`;
  })
    .replace(/\b(deploy|undo|restore|command) \d[\da-z]{9}\b/g, "$1")
    .replace(/(?<=writes of )\d[\da-z]{9}\b/, "this change")
    .replace(/(?<=than )(\d{4,}) bytes/, (_, bytes) => sizeText(Number(bytes)));
}
