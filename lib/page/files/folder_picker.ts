/**
 * The folders below the field of a question. A click writes a folder into the field, and the list always shows the
 * folder that the field names.
 */
import { isFolder, isOfSystem, type Named } from "../../file_kinds/file_kind.ts";
import { folderAbove } from "../../protocol/records/name.ts";
import { icon } from "../controls/icon.ts";
import { button, element, find, setText } from "../shared/element.ts";
import { readNames } from "./folder_names.ts";
import { lastPart } from "./names.ts";

/** The most folders in the list. */
const foldersMax = 2000;

const collator = new Intl.Collator("en", { numeric: true });

/** The meaning of the field's text, and the folders to choose from. */
export interface Picking {
  readonly folderOf: (text: string) => string;
  /** The text of the field after a click on a folder. */
  readonly textFor: (folder: string, text: string) => string;
  readonly isOffered: (folder: string) => boolean;
  /** The label of the question's button, if it depends on the folder. */
  readonly confirmFor?: (folder: string) => string;
}

/** Shows the picker in `root` until `signal` is aborted. */
export function showFolderPicker(
  root: HTMLElement,
  { folderOf, textFor, isOffered, confirmFor, signal }: Picking & { signal: AbortSignal },
): void {
  const field = find("question-input", HTMLInputElement);
  let shown: string | undefined;

  async function show(): Promise<void> {
    const folder = folderOf(field.value.trim());
    if (confirmFor && !signal.aborted) setText(find("question-confirm", HTMLElement), confirmFor(folder));
    if (folder === shown || signal.aborted) return;
    shown = folder;
    const above = folderAbove(folder);
    const up = folder !== "" && isOffered(above)
      ? [buttonFor(above, { symbol: "back", label: `Up to ${lastPart(above).slice(0, -1) || "All files"}` })]
      : [];
    // The pressed button disappears. The focus avoids the field, which would open the keyboard of a phone.
    if (root.contains(document.activeElement)) root.focus();
    root.setAttribute("aria-label", `Folders in ${folder || "All files"}`);
    const waiting = note("Loading…");
    root.replaceChildren(...up, waiting);
    const listed = await readNames(folder);
    // Has no effect if the list shows another folder by now.
    waiting.replaceWith(...listed === undefined ? [note("This folder cannot be listed.")] : rowsOf(listed));
  }

  function rowsOf(listed: readonly Named[]): HTMLElement[] {
    const folders = listed.filter((entry) => isFolder(entry) && !isOfSystem(entry)).map(({ name }) => name)
      .filter(isOffered).sort(collator.compare);
    if (folders.length === 0) return [note("No folders in here.")];
    const rows = folders.slice(0, foldersMax)
      .map((folder) => buttonFor(folder, { symbol: "folder", label: lastPart(folder).slice(0, -1) }));
    return folders.length > foldersMax ? [...rows, note("There are more folders: type the name.")] : rows;
  }

  function buttonFor(folder: string, { symbol, label }: { symbol: string; label: string }): HTMLElement {
    const choose = () => {
      field.value = textFor(folder, field.value.trim());
      field.scrollLeft = field.scrollWidth;
      show();
    };
    const attributes = { class: "quiet", tabindex: -1, "data-folder": folder };
    return button(attributes, choose, icon(symbol), element("span", {}, label));
  }

  /** The arrow keys move through the folders, so that Tab leaves a long list in one step. */
  function handleKey(event: KeyboardEvent): void {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    const buttons = [...root.querySelectorAll("button")];
    const index = buttons.findIndex((button) => button === event.target) + step;
    (index < 0 ? field : buttons[index])?.focus();
  }

  root.tabIndex = 0;
  for (const part of [root, field]) part.addEventListener("keydown", handleKey, { signal });
  field.addEventListener("input", show, { signal });
  show();
}

function note(text: string): HTMLElement {
  return element("p", { class: "soft" }, text);
}
