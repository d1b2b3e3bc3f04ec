/** Dialogs that are made for one use. */

/** Shows a modal dialog, and removes it when it is closed. */
export function showOnce(dialog: HTMLDialogElement): void {
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
}

/** The same, and closes it when the user leaves the screen below it, as with the Back button. */
export function showOnScreen(dialog: HTMLDialogElement): void {
  const close = () => dialog.close();
  addEventListener("hashchange", close);
  dialog.addEventListener("close", () => removeEventListener("hashchange", close));
  showOnce(dialog);
}
