/** The dialog in which a guest or a visitor gets an address for one photo. The owner makes a link in `sharing.ts`. */
import { linkLine } from "../../../page/controls/copy_line.ts";
import { showOnce } from "../../../page/controls/screen_dialog.ts";
import { button, element } from "../../../page/shared/element.ts";
import { home } from "../../../page/addresses.ts";
import { call } from "../../../page/command.ts";
import { lastPart } from "../../../page/files/names.ts";
import type { Photo } from "./thumbnail_urls.ts";

/** @param plainUrl the address of the file for people who may read it anyway */
export async function sendPhoto({ name, isPrivate }: Photo, plainUrl: string): Promise<void> {
  const dialog: HTMLDialogElement = element(
    "dialog",
    { class: "sending", "aria-labelledby": "sending-title" },
    element("h2", { id: "sending-title" }, "Send this photo"),
    ..."link" in document.body.dataset ? await askForLink(name) : describe(
      isPrivate ? "It is private: this address opens it only after a login." : "Everybody can open this address.",
      { url: plainUrl, name },
    ),
    element("div", { class: "buttons" }, button({ class: "quiet" }, () => dialog.close(), "Close")),
  );
  showOnce(dialog);
}

async function askForLink(name: string): Promise<HTMLElement[]> {
  const answer = await call("photo-link", { file: name });
  if ("error" in answer) return [element("p", {}, `There is no address now: ${answer.error}`)];
  const { href: url } = new URL(answer.json.link, home);
  return describe("This address opens only this photo, for as long as your link works.", { url, name });
}

function describe(text: string, { url, name }: { url: string; name: string }): HTMLElement[] {
  return [element("p", { class: "soft" }, text), linkLine(url, lastPart(name))];
}
