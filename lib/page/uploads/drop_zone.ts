/** Accepts files that are dropped or pasted anywhere on the page, or chosen with one of two buttons. */
import { type NamedFile, readChoice, readDrop } from "./dropped.ts";
import { find } from "../shared/element.ts";
import { mayWrite } from "../login/log_in.ts";

export function startDropZone(onFiles: (files: NamedFile[]) => void): void {
  // The browser sends `dragenter` for a child before `dragleave` for its parent.
  let depth = 0;
  const show = (isOver: boolean) => document.body.classList.toggle("dropping", isOver);
  document.addEventListener("dragenter", (event) => {
    if (!hasFiles(event)) return;
    event.preventDefault();
    depth++;
    show(true);
  });
  document.addEventListener("dragover", (event) => {
    if (hasFiles(event)) event.preventDefault();
  });
  document.addEventListener("dragleave", () => {
    depth = Math.max(0, depth - 1);
    show(depth > 0);
  });
  document.addEventListener("drop", async (event) => {
    if (!hasFiles(event) || event.dataTransfer === null) return;
    event.preventDefault();
    depth = 0;
    show(false);
    onFiles(await readDrop(event.dataTransfer));
  });
  document.addEventListener("paste", ({ clipboardData, target }) => {
    const isInField = target instanceof Element && target.closest("input, dialog") !== null;
    if (!isInField && clipboardData?.files.length) onFiles(readChoice(clipboardData.files));
  });
  startPicker("choose-files", onFiles);
  startPicker("choose-folder", onFiles);
}

/** @param id of the button; its input is `${id}-input` */
function startPicker(id: string, onFiles: (files: NamedFile[]) => void): void {
  const input = find(`${id}-input`, HTMLInputElement);
  find(id, HTMLButtonElement).addEventListener("click", async () => {
    // Safari opens the dialog only during the click, so nothing is awaited unless the login has to come first.
    const isLoggedOut = !find("log-in", HTMLElement).hidden;
    if (!isLoggedOut || await mayWrite()) input.click();
  });
  const takeChoice = () => {
    if (input.files?.length) onFiles(readChoice(input.files));
    input.value = "";
  };
  input.addEventListener("change", takeChoice);
  // The page is shown before this script runs, so the event may have passed.
  takeChoice();
}

function hasFiles({ dataTransfer }: DragEvent): boolean {
  return dataTransfer?.types.includes("Files") ?? false;
}
