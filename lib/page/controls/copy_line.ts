/** A line to copy: a command or an address, with a button that puts it on the clipboard. */
import { announce } from "./announcer.ts";
import { button, element, setText } from "../shared/element.ts";

/** How long the button shows "Copied", in milliseconds. */
const copiedMs = 1500;

export function copyLine(text: string): HTMLElement {
  const code = element("code", { title: text }, text);
  const copier = button({ class: "quiet" }, copy, "Copy");
  async function copy(): Promise<void> {
    try {
      await navigator.clipboard.writeText(text);
    } catch (error) {
      if (!(error instanceof TypeError || error instanceof DOMException)) throw error;
      // Browsers offer `navigator.clipboard` only over HTTPS; the older command works without it.
      getSelection()?.selectAllChildren(code);
      document.execCommand("copy");
    }
    setText(copier, "Copied");
    announce("Copied");
    setTimeout(() => setText(copier, "Copy"), copiedMs);
  }
  return element("div", { class: "line" }, code, copier);
}

/** The same for a link, with a button for the share sheet of a phone. Browsers offer that only over HTTPS. */
export function linkLine(url: string, title: string): HTMLElement {
  const line = copyLine(url);
  if (navigator.share === undefined) return line;
  const send = () =>
    navigator.share({ url, title }).catch((error) => {
      // The user has closed the sheet, or it is open already.
      if (!(error instanceof DOMException)) throw error;
    });
  line.append(button({ class: "primary" }, send, "Send"));
  return line;
}
